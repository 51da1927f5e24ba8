using Loom.Raft.Options;

namespace Loom.Raft.Consensus;

/// <summary>
/// The identity, the timeouts and the limits of a <see cref="RaftCore"/>. All times are ns of the monotonic clock that
/// its steps are given (rule T1).
/// </summary>
internal sealed record RaftCoreOptions
{
    /// <summary>This member's id.</summary>
    public required MemberId Self { get; init; }

    /// <summary>
    /// A random number that is new at each start of the process. Requests for a read index carry it, so that a response
    /// to an earlier process is ignored (rule R1).
    /// </summary>
    public required ulong Incarnation { get; init; }

    /// <summary>The seed of all randomness in the core, so that the simulator can replay a run (rule T3).</summary>
    public required ulong Seed { get; init; }

    /// <summary>
    /// The body of the first entry of each term that this member leads. It holds a random number of this process, which
    /// tells this log from others that have the same terms, for example after a restore (rule H1).
    /// </summary>
    public ReadOnlyMemory<byte> LeaderNote { get; init; }

    /// <summary>The time between two periodic heartbeats.</summary>
    public long HeartbeatNanoseconds { get; init; } = RaftOptionTable.HeartbeatInterval.Default.Ticks * 100;

    /// <summary>
    /// The time that each voter in the ranking of the leader's successors gets to win the election before the next one
    /// campaigns, in addition to a round trip and a flush (rule E3). The default is one heartbeat interval.
    /// </summary>
    public long HeadStartNanoseconds
    {
        get => field < 0 ? HeartbeatNanoseconds : field;
        init;
    } = -1;

    /// <summary>
    /// Returns the longest recent round trip to a member, or <see cref="QuorumRoundTrip.Unknown"/>. It must not block.
    /// </summary>
    public Func<MemberId, long> RoundTripTo { get; init; } = static _ => QuorumRoundTrip.Unknown;

    /// <summary>
    /// The datacenters in which the next leader should be, best first. They apply only if the configuration names none.
    /// </summary>
    public IReadOnlyList<string> PreferredDatacenters { get; init; } = [];

    /// <summary>
    /// Turns the text of <see cref="Configuration.ReadLeaseScope"/> into a test of whether a command entry may change
    /// that scope (rule G9). By default there is no such function, and each entry waits for the holders of read leases.
    /// </summary>
    public Func<string, Predicate<Entry>>? LeaseScopeTest { get; init; }

    /// <summary>
    /// The election timeout, which is the longest silence of its leader or its quorum that a member tolerates. The
    /// protocol page calls it E.
    /// </summary>
    public long ElectionTimeoutNanoseconds { get; init; } = RaftOptionTable.ElectionTimeout.Default.Ticks * 100;

    /// <summary>The max number of unacknowledged appends to one peer (rule P5).</summary>
    public int InflightMessages { get; init; } = 256;

    /// <summary>The max bytes of entry bodies in the unacknowledged appends to one peer (rule P5).</summary>
    public long InflightBytes { get; init; } = 4L << 20;

    /// <summary>The max bytes of entry bodies in one append. A larger entry goes alone (rule P5).</summary>
    public long AppendBytes { get; init; } = 256L << 10;

    /// <summary>
    /// The max bytes that this leader may have appended and not committed, and also the max that it may have committed
    /// and not applied. Beyond either, it refuses proposals (rule P5).
    /// </summary>
    public long UncommittedBytes { get; init; } = 64L << 20;

    /// <summary>
    /// How long a leader keeps its log for a member that downloads a snapshot (rule S4). See
    /// <see cref="RaftCore.Pins"/>.
    /// </summary>
    public long SnapshotPinNanoseconds { get; init; } = 600_000_000_000;

    /// <summary>
    /// The shortest round trip from which a member of another datacenter counts as far. A far member may count commits
    /// itself (rule E9).
    /// </summary>
    public long FarRoundTripNanoseconds { get; init; } = 2_000_000;

    /// <summary>
    /// Whether a follower's request for a read index may count as its confirmation of the leader, which can save a
    /// round of heartbeats (rule R1). Only the simulator turns it off.
    /// </summary>
    public bool RequestsConfirmReads { get; init; } = true;

    /// <summary>
    /// Whether this member may vote and campaign from its start. It may not if the configuration has not recorded its
    /// data directory (rule E1). See <see cref="RaftCore.MayVote"/>.
    /// </summary>
    public bool MayVote { get; init; } = true;

    /// <summary>
    /// True if every other voter has said at this start that it knows no leader. The member then need not wait for one
    /// before it campaigns (rule E2).
    /// </summary>
    public bool FoundNoLeader { get; init; }
}
