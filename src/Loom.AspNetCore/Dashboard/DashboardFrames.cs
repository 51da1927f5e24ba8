using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Loom.AspNetCore.Admin;
using Loom.AspNetCore.Calls;
using Loom.AspNetCore.Doctor;
using Loom.Raft;
using Loom.Store.Inspection;

namespace Loom.AspNetCore.Dashboard;

/// <summary>
/// One update that the dashboard sends to the browser, encoded as a server-sent event, once for root and once for other
/// users. There is one update each second.
/// </summary>
/// <param name="ForUsers">The event that every user may see.</param>
/// <param name="ForRoot">The event for root, which also says which workers run jobs.</param>
internal sealed record PageFrame(byte[] ForUsers, byte[] ForRoot);

/// <summary>
/// Builds the updates (<see cref="PageFrame"/>) that the dashboard sends to the browser each second, from this member's
/// status and the reports of all members. An update holds raw counts, and the browser does the arithmetic.
/// </summary>
internal sealed class DashboardFrames(ILoomReplica store, NodeAddresses addresses)
{
    public static JsonObject Describe(Member member) =>
        new()
        {
            ["id"] = member.Id.ToString(),
            ["name"] = member.Name,
            ["datacenter"] = member.Datacenter,
            ["role"] = member.Role.ToString().ToLowerInvariant(),
            ["change"] = ClusterMember.ChangeOf(member),
            ["peerUrls"] = DashboardCall.List(member.PeerUrls.Select(url => (JsonNode)url)),
        };

    /// <summary>
    /// Parses a member's response as a JSON object. Returns null if the member did not respond, or sent something else.
    /// </summary>
    public static JsonObject? Parse(MemberResponse? response)
    {
        try
        {
            return response is { Problem: null } ? JsonNode.Parse(response.Bytes.Span) as JsonObject : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    public PageFrame Of(IReadOnlyDictionary<MemberId, MemberStats> stats, JsonObject? workers)
    {
        JsonObject frame = Status(stats);
        byte[] forUsers = Event(frame);
        frame["root"] = true;
        frame["workers"] = workers;
        return new PageFrame(forUsers, Event(frame));
    }

    /// <summary>
    /// Returns an update for the browser, as a server-sent event, that lacks the reports of members. It has only what
    /// <c>loom status</c> tells of this member.
    /// </summary>
    public byte[] Bare() => Event(Status(new Dictionary<MemberId, MemberStats>()));

    // A server-sent event's data must be one line. It is, because the JSON writer escapes line breaks.
    private static byte[] Event(JsonObject frame) => Encoding.UTF8.GetBytes($"data: {frame.ToJsonString()}\n\n");

    private JsonObject Status(IReadOnlyDictionary<MemberId, MemberStats> stats)
    {
        LoomStatus status = store.Status;
        RaftNodeStatus raft = status.Raft;
        MemberReport own = MemberReports.Of(status, default, port: null);
        ClusterSummary summary = raft.IsObserver ? ClusterSummary.OfObserver(own) : Summarize(own, stats);
        return new JsonObject
        {
            ["severity"] = summary.Severity.ToString().ToLowerInvariant(),
            ["findings"] = DashboardCall.List(summary.Findings.Select(DashboardDoctor.Describe)),
            ["headline"] = raft.Failure is null
                ? summary.Headline
                : $"{(raft.IsObserver ? "This observer" : own.Name)} has failed.",
            ["canLoseVoters"] = summary.CanLoseVoters,
            ["self"] = raft.MemberId.ToString(),
            ["observer"] = raft.IsObserver,
            ["leader"] = own is { HasLeader: true, Failure: null } ? raft.Leader.ToString() : null,
            ["term"] = raft.Term,
            ["noQuorum"] = raft.NoQuorum,
            ["placement"] = summary.Placement,
            ["problem"] = raft.Failure ?? (raft.ClusterId == 0 || raft.IsObserver ? raft.Problem : null),
            ["revision"] = status.Revision.Number,
            ["compacted"] = status.CompactRevision.Number,
            ["cluster"] = raft.ClusterId == 0 ? null : $"{raft.ClusterId:x}",
            ["historySince"] = status.HistorySince?.ToUnixTimeMilliseconds(),
            ["archivedSince"] = own.ArchivedFrom?.ToUnixTimeMilliseconds(),
            ["copyOf"] = own.CopyOf,
            ["keys"] = status.KeyCount,
            ["size"] = status.SizeInUseBytes,
            ["quota"] = status.QuotaBytes,
            ["readLeases"] = status.Configuration.ReadLeaseDuration > TimeSpan.Zero,
            ["members"] = DashboardCall.List(
                status.Listed.Members.Select(member => Describe(member, raft, stats.GetValueOrDefault(member.Id)))
            ),
        };
    }

    /// <summary>Passes the members' reports to the doctor's rules. A member whose response is pending is not judged.</summary>
    internal static ClusterSummary Summarize(MemberReport own, IReadOnlyDictionary<MemberId, MemberStats> stats)
    {
        ClusterReport facts = ClusterReport.ListedBy(own);
        foreach (ExaminedMember member in facts.Members)
        {
            MemberStats? response = stats.GetValueOrDefault(member.MemberId);
            member.Facts = response?.Report ?? (member.MemberId.Value == own.MemberId ? own : null);
            member.Problem = response?.Problem;
            member.EntriesBehind = response?.EntriesBehind ?? 0;
        }

        return ClusterSummary.Of(own, facts);
    }

    private JsonObject Describe(Member member, RaftNodeStatus raft, MemberStats? response)
    {
        JsonObject described = Describe(member);
        described["clientUrls"] = DashboardCall.List(addresses.Of(member, raft).Select(url => (JsonNode)url));
        described["problem"] = response?.Problem;
        described["report"] = response?.Shown();
        return described;
    }
}
