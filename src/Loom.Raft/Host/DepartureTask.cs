using System.Buffers.Binary;
using System.Text;
using Loom.Raft.Model;
using Loom.Raft.Topology;

namespace Loom.Raft.Host;

/// <summary>
/// The leader's side of <see cref="Leaving"/> (E14). Members that stop ask again and again. The loop decides by
/// <see cref="Departures"/>, and the next request gets that decision.
/// <code>request: u64 member id. response: u8 DepartureState | the reason, UTF-8</code>
/// </summary>
internal sealed class DepartureTask
{
    public const string Topic = "loom.leave";

    /// <summary>A member responds to heartbeats while it closes (N5). It gets no vote for so long after its last request.</summary>
    private const long Closing = 5_000_000_000;

    private static readonly (DepartureState, string) Undecided = (
        DepartureState.Waits,
        "the members or the leader are being changed"
    );

    private readonly SortedDictionary<MemberId, Request> requests = [];
    private readonly Func<long> now;

    /// <summary>It serves the topic for as long as the member lives.</summary>
    public DepartureTask(MemberRpc rpc, Func<long> now)
    {
        this.now = now;
        _ = rpc.Handle(Topic, (request, _) => ValueTask.FromResult(Respond(request.Span)));
    }

    /// <summary>On the loop. What to propose now, or null.</summary>
    /// <param name="settled">The configuration in force. Null: this member does not lead, or a change is under way.</param>
    /// <param name="members">What the leader sees of the members.</param>
    public ProposedChange? Tick(ConfigurationAt? settled, MemberHealth members)
    {
        lock (requests)
        {
            foreach (MemberId gone in requests.Keys.Where(id => now() - requests[id].LastAt > Closing).ToArray())
            {
                _ = requests.Remove(gone);
            }

            Departures? departures = settled is { } at ? new(at, members, requests.Keys) : null;
            ProposedChange? move = departures?.Next(
                requests.Where(one => !one.Value.IsOver).Select(one => (one.Key, one.Value.FirstAt))
            );

            // While votes move, each voter stays: the joint configuration may need it.
            foreach ((MemberId id, Request request) in requests)
            {
                request.Decision =
                    move is null && departures is not null ? departures.Of(id, request.FirstAt) : Undecided;
            }

            return move;
        }
    }

    private byte[] Respond(ReadOnlySpan<byte> bytes)
    {
        MemberId id = new(BinaryPrimitives.ReadUInt64LittleEndian(bytes));
        lock (requests)
        {
            if (requests.GetValueOrDefault(id) is not { IsOver: false } request)
            {
                request = new Request(now());
                if (requests.Count < 2 * ConfigurationLimits.MaxMembers)
                {
                    requests[id] = request;
                }
            }

            (DepartureState state, string reason) = request.Decision;
            (request.LastAt, request.IsOver) = (now(), state != DepartureState.Waits);
            return [(byte)state, .. Encoding.UTF8.GetBytes(reason)];
        }
    }

    private sealed class Request(long firstAt)
    {
        public long FirstAt { get; } = firstAt;

        public long LastAt { get; set; }

        /// <summary>The member was told to stop. If it starts again, this request moves no vote of it.</summary>
        public bool IsOver { get; set; }

        public (DepartureState State, string Reason) Decision { get; set; } = Undecided;
    }
}
