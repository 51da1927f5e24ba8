using System.Text.Json;
using System.Text.Json.Nodes;
using Loom.Raft;
using Loom.Store.Inspection;

namespace Loom.AspNetCore.Dashboard;

/// <summary>
/// Holds one member's response to the request for its status that <see cref="DashboardSampler"/> sends each second.
/// </summary>
/// <param name="response">The member's response to <see cref="DoctorRpc.Report"/>.</param>
/// <param name="dueIndex">The commit index one round before the member was asked. A member that has not applied that
/// far is behind.</param>
internal sealed class MemberStats(MemberResponse response, long dueIndex)
{
    /// <summary>
    /// The fields of a report that are sent to every user's browser. Fields that the page does not show are left out,
    /// because a member may have no client port, and then no user could otherwise read its status.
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
        "autopilot",
        "activity",
    ];

    private static readonly string[] ShownFieldsOfMembers = ["id", "rtt_milliseconds", "match_index"];

    /// <summary>The member's report, or null if it sent none.</summary>
    public MemberReport? Report { get; } = ReportJson.Read(response);

    /// <summary>The reason why there is no <see cref="Report"/>.</summary>
    public string? Problem => response.Problem;

    /// <summary>How many of the entries that were committed a round ago the member has not applied.</summary>
    public long EntriesBehind => Math.Max(0, (dueIndex - Report?.AppliedIndex) ?? 0);

    /// <summary>
    /// Returns the fields of the member's status report that the browser gets, or null if the member sent no report.
    /// The field <c>members</c> lists the other members that this member hears.
    /// </summary>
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
