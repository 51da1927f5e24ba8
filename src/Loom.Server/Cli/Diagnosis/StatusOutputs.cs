using System.Text.Json;
using System.Text.Json.Serialization;
using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Diagnosis;

/// <summary>The JSON output of <c>loom status</c>.</summary>
internal sealed record StatusOutput(
    string ClusterId,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? Leader,
    string SeenBy,
    bool Quorum,
    bool Healthy,
    string Headline,
    IEnumerable<FindingOutput> Findings,
    string Placement,
    string PlacementGoal,
    int FurtherVotersThatMayBeLost,
    bool CanLoseDatacenter,
    long SizeInUseBytes,
    long QuotaBytes,
    DateTimeOffset? HistorySince,
    DateTimeOffset? ArchivedSince,
    string? CopyOf,
    long FeatureLevel,
    long ReadLeaseMilliseconds,
    int Observers,
    IEnumerable<AlarmOutput> Alarms,
    IEnumerable<StatusRowOutput> Members,
    string? Autopilot,
    string? Successor,
    long? FailoverMilliseconds
) : IJsonOutput;

/// <summary>One alarm in JSON output, with the member that it belongs to.</summary>
internal sealed record AlarmOutput(
    string Kind,
    string MemberId,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? Member
) : IJsonOutput;

/// <summary>
/// One member in the JSON output of <c>loom status</c>: what all reports together say about it, and its own report if
/// it was reached.
/// </summary>
internal sealed record StatusRowOutput(
    string Id,
    string Name,
    string Datacenter,
    string Role,
    string? Change,
    bool Reachable,
    bool HeardByPeers,
    string State,
    long? Lag,
    bool HoldsReadLease,
    double? RttMilliseconds,
    int? ProtocolVersion,
    IEnumerable<string> ClientUrls,
    JsonElement? Report
);
