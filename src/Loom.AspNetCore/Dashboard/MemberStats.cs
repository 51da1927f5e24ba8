using System.Text.Json;
using System.Text.Json.Nodes;
using Loom.Raft;
using Loom.Store.Inspection;

namespace Loom.AspNetCore.Dashboard;

/// <summary>The response of one member in one round of the dashboard.</summary>
/// <param name="response">To <see cref="DoctorRpc.Report"/>.</param>
/// <param name="dueIndex">What was committed a round before the member was asked.</param>
internal sealed class MemberStats(MemberResponse response, long dueIndex)
{
    /// <summary>
    /// The fields of a report that each user's browser gets. A member may have no client port, and then no user can call its
    /// status. So a field that the page does not show stays here.
    /// </summary>
    private static readonly string[] ShownFields =
    [
        "role",
        "commit_index",
        "applied_index",
        "disk_free_bytes",
        "holds_read_lease",
        "observers",
        "copy",
        "failure",
        "stall",
        "has_lost_values",
        "space_refusal",
        "warnings",
        "autopilot",
        "activity",
    ];

    private static readonly string[] ShownFieldsOfMembers = ["id", "rtt_milliseconds", "match_index"];

    /// <summary>Null: the member sent none.</summary>
    public MemberReport? Report { get; } = ReportJson.Read(response);

    /// <summary>Why there is no <see cref="Report"/>.</summary>
    public string? Problem => response.Problem;

    public bool IsBehind => Report is { Copy.EstimatedBytes: > 0 } || Report?.AppliedIndex < dueIndex;

    public bool IsInTrouble =>
        (Report?.Failure ?? Report?.Activity?.Pause ?? Report?.SpaceRefusal) is not null
        || Report is { HasLostValues: true } or { Stall: not null, HasLeader: true };

    public bool Hears(MemberId other) => Peers.Any(peer => peer.Id == other.Value);

    /// <summary>The report for the browser. Its members are the others that this member hears.</summary>
    public JsonObject? Shown()
    {
        if (Report is null)
        {
            return null;
        }

        JsonNode all = JsonSerializer.SerializeToNode(
            Report with
            {
                Members = [.. Peers],
            },
            ReportJson.Default.MemberReport
        )!;
        JsonObject shown = Pick(all, ShownFields);
        shown["version"] = Report.Version.Split('+')[0];
        shown["members"] = DashboardCall.List(
            all["members"]!.AsArray().Select(one => Pick(one!, ShownFieldsOfMembers))
        );
        return shown;
    }

    private IEnumerable<ClusterMember> Peers =>
        Report?.Members.Where(member => member.IsHeard && member.Id != Report.MemberId) ?? [];

    private static JsonObject Pick(JsonNode from, string[] fields) =>
        new(fields.Select(name => KeyValuePair.Create(name, from[name]?.DeepClone())));
}
