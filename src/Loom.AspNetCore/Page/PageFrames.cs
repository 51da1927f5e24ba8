using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Loom.Raft;
using Loom.Server.Etcd;
using Loom.Store;

namespace Loom.AspNetCore.Page;

/// <summary>One second of the stream, as events that are ready to send.</summary>
/// <param name="ForUsers">What every user may see.</param>
/// <param name="ForRoot">The same, and which workers run jobs.</param>
internal sealed record PageFrame(byte[] ForUsers, byte[] ForRoot);

/// <summary>Puts this member's status and the pulses of all members into an event. The browser does the arithmetic.</summary>
internal sealed class PageFrames(ILoomStore store, NodeAddresses addresses)
{
    public static JsonObject Describe(Member member) =>
        new()
        {
            ["id"] = member.Id.ToString(),
            ["name"] = member.Name,
            ["datacenter"] = member.Datacenter,
            ["role"] = member.Role.ToString().ToLowerInvariant(),
            ["peerUrls"] = PageCall.List(member.PeerUrls.Select(url => (JsonNode)url)),
        };

    /// <summary>Null: the member did not answer, or not with a JSON object.</summary>
    public static JsonObject? Parse(MemberAnswer? answer)
    {
        try
        {
            return answer is { Problem: null } ? JsonNode.Parse(answer.Bytes.Span) as JsonObject : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    public PageFrame Of(IReadOnlyDictionary<MemberId, MemberAnswer> pulses, JsonObject? workers)
    {
        JsonObject frame = Status(pulses);
        byte[] forUsers = Event(frame);
        frame["root"] = true;
        frame["workers"] = workers;
        return new PageFrame(forUsers, Event(frame));
    }

    /// <summary>Only what <c>loom status</c> tells of this member.</summary>
    public byte[] Bare() => Event(Status(new Dictionary<MemberId, MemberAnswer>()));

    // The writer escapes line breaks, so the text is one line.
    private static byte[] Event(JsonObject frame) => Encoding.UTF8.GetBytes($"data: {frame.ToJsonString()}\n\n");

    private JsonObject Status(IReadOnlyDictionary<MemberId, MemberAnswer> pulses)
    {
        LoomStatus status = store.Status;
        RaftNodeStatus raft = status.Raft;
        return new JsonObject
        {
            ["self"] = raft.MemberId.ToString(),
            ["leader"] = raft.Leader.IsNone || raft.NoQuorum ? null : raft.Leader.ToString(),
            ["term"] = raft.Term,
            ["noQuorum"] = raft.NoQuorum,
            ["placement"] = status.Placement,
            ["problem"] = raft.Failure ?? (raft.ClusterId == 0 ? raft.Problem : null),
            ["revision"] = status.Revision.Number,
            ["compacted"] = status.CompactRevision,
            ["keys"] = status.Keys,
            ["size"] = status.SizeInUseBytes,
            ["quota"] = status.QuotaBytes,
            ["alarms"] = PageCall.List(
                status.Alarms.Select(alarm => new JsonObject
                {
                    ["kind"] = alarm.Kind.ToString().ToUpperInvariant(),
                    ["member"] = new MemberId(alarm.Member).ToString(),
                })
            ),
            ["members"] = PageCall.List(
                status.Configuration.Members.Select(member =>
                    Describe(member, raft, pulses.GetValueOrDefault(member.Id))
                )
            ),
        };
    }

    private JsonObject Describe(Member member, RaftNodeStatus raft, MemberAnswer? pulse)
    {
        JsonObject described = Describe(member);
        described["clientUrls"] = PageCall.List(addresses.Of(member, raft).Select(url => (JsonNode)url));
        described["connected"] =
            member.Id == raft.MemberId || raft.Peers.Any(peer => peer.Id == member.Id && peer.Connected);
        described["missing"] = raft.MissingVoters.Contains(member.Id);
        described["problem"] = pulse?.Problem;
        described["pulse"] = Parse(pulse);
        return described;
    }
}
