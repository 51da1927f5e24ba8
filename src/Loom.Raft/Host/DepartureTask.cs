using System.Buffers.Binary;
using System.Text;
using Loom.Raft.Model;
using Loom.Raft.Topology;

namespace Loom.Raft.Host;

/// <summary>
/// The leader's side of <see cref="Leaving"/>: it moves the vote of a member that wants to stop (rule E14). That member
/// repeats its request. The loop decides with <see cref="Departures"/>, and the next request gets the decision.
/// <code>
/// request: u64 member id      response: u8 DepartureState | the reason, UTF-8
/// </code>
/// </summary>
internal sealed class DepartureTask
{
    public const string Topic = "loom.leave";

    /// <summary>
    /// The nanoseconds after a member's last request during which it is not given a vote. It still responds to
    /// heartbeats while it closes, so it would look healthy (rule N5).
    /// </summary>
    private const long Closing = 5_000_000_000;

    private static readonly (DepartureState, string) Undecided = (
        DepartureState.Waits,
        "the members or the leader are being changed"
    );

    private readonly SortedDictionary<MemberId, Request> requests = [];
    private readonly Func<long> now;

    /// <summary>
    /// Registers the handler for the requests of members that want to give their vote away before they stop. The
    /// handler stays for the life of the member.
    /// </summary>
    public DepartureTask(MemberRpc rpc, Func<long> now)
    {
        this.now = now;
        _ = rpc.Handle(Topic, (request, _) => ValueTask.FromResult(Respond(request.Span)));
    }

    /// <summary>
    /// Decides the requests of members that want to give their vote away before they stop, and returns the change of
    /// the configuration to propose now, or null. The loop calls it.
    /// </summary>
    /// <param name="settled">The configuration in force, or null if this member does not lead or a change is in
    /// progress.</param>
    /// <param name="members">The health of the members as the leader sees it.</param>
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

            // While votes are being moved, each voter must stay, because the joint configuration may need it.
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
            request.LastAt = now();
            request.IsOver = state != DepartureState.Waits;
            return [(byte)state, .. Encoding.UTF8.GetBytes(reason)];
        }
    }

    private sealed class Request(long firstAt)
    {
        public long FirstAt { get; } = firstAt;

        public long LastAt { get; set; }

        /// <summary>
        /// True once the member was told that it may stop. If it starts again, this old request must not move its vote.
        /// </summary>
        public bool IsOver { get; set; }

        public (DepartureState State, string Reason) Decision { get; set; } = Undecided;
    }
}
