using System.Text.Json.Serialization;
using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Diagnosis;

internal sealed record StatusOutput(
    string ClusterId,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? Leader,
    string SeenBy,
    bool Quorum,
    bool Healthy,
    string Headline,
    string Placement,
    string PlacementGoal,
    int FurtherVotersThatMayBeLost,
    bool CanLoseDatacenter,
    long SizeInUseBytes,
    long QuotaBytes,
    long FeatureLevel,
    long ReadLeaseMilliseconds,
    int Observers,
    IEnumerable<AlarmOutput> Alarms,
    IEnumerable<MemberStatusOutput> Members,
    string? Autopilot
) : IJsonOutput;

internal sealed record AlarmOutput(
    string Kind,
    string MemberId,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? Member
) : IJsonOutput;

/// <summary>A member that was not reached lacks what only the member itself knows.</summary>
internal sealed record MemberStatusOutput(
    string Id,
    string Name,
    string Datacenter,
    string Role,
    bool Reachable,
    bool HeardByPeers,
    string State,
    long? Term,
    long? LastIndex,
    long? CommitIndex,
    long? AppliedIndex,
    long? Lag,
    long? Revision,
    long? Epoch,
    string? ApplyHash,
    string? Failure,
    long? DiskFreeBytes,
    string? SpaceRefusal,
    string? Version,
    IEnumerable<string>? Warnings,
    bool HoldsReadLease,
    long? LocalReadsLastMinute,
    long? LeaderReadsLastMinute,
    int? Observers,
    double? RttMilliseconds,
    int? ProtocolVersion,
    NamedValues? NoConnectionWith,
    IEnumerable<string> ClientUrls
);
