using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Loom.AspNetCore.Etcd;
using Loom.AspNetCore.Health;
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
        ClusterObservation seen = Observe(status, stats);
        ClusterSummary summary = raft.IsObserver
            ? ClusterSummary.OfObserver(seen, raft.Source)
            : ClusterSummary.Of(seen);
        return new JsonObject
        {
            ["condition"] = summary.Condition.ToString(),
            ["headline"] = raft.Failure is null ? summary.Headline : $"{seen.Viewer} has failed.",
            ["canLoseVoters"] = summary.CanLoseVoters,
            ["self"] = raft.MemberId.ToString(),
            ["observer"] = raft.IsObserver,
            ["leader"] = seen.HasLeader ? raft.Leader.ToString() : null,
            ["term"] = raft.Term,
            ["noQuorum"] = raft.NoQuorum,
            ["placement"] = raft.IsObserver || seen.IsStateAtRisk ? "" : status.FaultTolerance,
            ["problem"] = raft.Failure ?? (raft.ClusterId == 0 || raft.IsObserver ? raft.Problem : null),
            ["revision"] = status.Revision.Number,
            ["compacted"] = status.CompactRevision.Number,
            ["keys"] = status.KeyCount,
            ["size"] = status.SizeInUseBytes,
            ["quota"] = status.QuotaBytes,
            ["readLeases"] = status.Configuration.ReadLeaseDuration > TimeSpan.Zero,
            ["alarms"] = DashboardCall.List(
                status.Alarms.Select(alarm => new JsonObject
                {
                    ["kind"] = alarm.Kind.ToString().ToUpperInvariant(),
                    ["member"] = alarm.MemberId.ToString(),
                })
            ),
            ["members"] = DashboardCall.List(
                status.Configuration.Members.Select(member =>
                    Describe(member, raft, seen.Conditions[member.Id], stats.GetValueOrDefault(member.Id))
                )
            ),
        };
    }

    private static ClusterObservation Observe(LoomStatus status, IReadOnlyDictionary<MemberId, MemberStats> responses)
    {
        RaftNodeStatus raft = status.Raft;
        return new ClusterObservation
        {
            Viewer = raft.IsObserver
                ? "This observer"
                : status.Configuration.Find(raft.MemberId)?.Name ?? "This member",
            Configuration = status.Configuration,
            Conditions = status.Configuration.Members.ToDictionary(
                member => member.Id,
                member => raft.IsObserver ? MemberCondition.NotAsked : ConditionOf(member.Id, raft, responses)
            ),
            IsFormed = raft.ClusterId != 0,
            HasLeader = raft is { Leader.IsNone: false, NoQuorum: false, Failure: null },
            MissingVoters = raft.MissingVoters,
            Cuts = raft.CutLinks,
            WithoutState = [.. responses.Where(one => one.Value.Report is { LacksState: true }).Select(one => one.Key)],
            Alarms = [.. status.Alarms.Select(alarm => alarm.Kind.ToString().ToUpperInvariant())],
            Warned =
            [
                .. responses
                    .Where(response => response.Value.Report is { Warnings.Count: > 0 })
                    .Select(response => response.Key),
            ],
            Placement = status.FaultTolerance,
        };
    }

    private static MemberCondition ConditionOf(
        MemberId member,
        RaftNodeStatus raft,
        IReadOnlyDictionary<MemberId, MemberStats> responses
    )
    {
        MemberStats? response = responses.GetValueOrDefault(member);
        if (response?.Report is null && member != raft.MemberId && !DoctorRpc.Hears(raft, member))
        {
            return responses.Values.Any(other => other.Hears(member))
                ? MemberCondition.CutOff
                : MemberCondition.Unheard;
        }

        return response?.IsInTrouble == true ? MemberCondition.Trouble
            : response?.Problem is not null ? MemberCondition.Silent
            : response?.IsBehind == true || raft.MissingVoters.Contains(member) ? MemberCondition.Behind
            : MemberCondition.Up;
    }

    private JsonObject Describe(Member member, RaftNodeStatus raft, MemberCondition condition, MemberStats? response)
    {
        JsonObject described = Describe(member);
        described["clientUrls"] = DashboardCall.List(addresses.Of(member, raft).Select(url => (JsonNode)url));
        described["condition"] = condition.ToString();
        described["problem"] = response?.Problem;
        described["report"] = response?.Shown();
        return described;
    }
}
