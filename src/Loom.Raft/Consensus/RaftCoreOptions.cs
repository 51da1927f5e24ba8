using Loom.Raft.Options;

namespace Loom.Raft.Consensus;

/// <summary>
/// Settings of a <see cref="RaftCore"/>. Times are nanoseconds of the monotonic clock that Step is given (T1).
/// </summary>
internal sealed record RaftCoreOptions
{
    /// <summary>This member.</summary>
    public required MemberId Self { get; init; }

    /// <summary>Random number of this process' life: with a counter it names a read request (R1).</summary>
    public required ulong Incarnation { get; init; }

    /// <summary>Seed of the only source of randomness (T3).</summary>
    public required ulong Seed { get; init; }

    /// <summary>The body of the first entry of each term that this member leads (H1).</summary>
    public ReadOnlyMemory<byte> LeaderNote { get; init; }

    /// <summary>Time between heartbeats.</summary>
    public long HeartbeatNanoseconds { get; init; } = RaftOptionTable.HeartbeatInterval.Default.Ticks * 100;

    /// <summary>The time that a successor gets before the next one campaigns, beside a round trip and a flush (E3).</summary>
    public long HeadStartNanoseconds
    {
        get => field < 0 ? HeartbeatNanoseconds : field;
        init;
    } = -1;

    /// <summary>The longest recent round trip to a member, or <see cref="QuorumRoundTrip.Unknown"/>. It must not block.</summary>
    public Func<MemberId, long> RoundTripTo { get; init; } = static _ => QuorumRoundTrip.Unknown;

    /// <summary>Where successors should stand, unless the configuration says it. The best datacenter comes first.</summary>
    public IReadOnlyList<string> PreferredDatacenters { get; init; } = [];

    /// <summary>
    /// Turns the text of <see cref="Configuration.ReadLeaseScope"/> into a test of whether a command entry may change that
    /// scope (G9). By default there is no such function, and each entry waits for the holders of read leases.
    /// </summary>
    public Func<string, Predicate<Entry>>? LeaseScopeTest { get; init; }

    /// <summary>Election timeout E: the longest silence that a member waits for.</summary>
    public long ElectionTimeoutNanoseconds { get; init; } = RaftOptionTable.ElectionTimeout.Default.Ticks * 100;

    /// <summary>Appends in flight per peer, in messages and in bytes of bodies (P5).</summary>
    public int InflightMessages { get; init; } = 256;

    /// <inheritdoc cref="InflightMessages"/>
    public long InflightBytes { get; init; } = 4L << 20;

    /// <summary>Bytes of bodies in one append; one larger entry may go alone (P5).</summary>
    public long AppendBytes { get; init; } = 256L << 10;

    /// <summary>
    /// Bytes that this leader appended and that are not committed, or committed and not applied here; beyond either,
    /// proposals are refused (P5).
    /// </summary>
    public long UncommittedBytes { get; init; } = 64L << 20;

    /// <summary>
    /// How long a leader keeps its log for a member that is collecting a snapshot (S4), see
    /// <see cref="RaftCore.Pins"/>.
    /// </summary>
    public long SnapshotPinNanoseconds { get; init; } = 600_000_000_000;

    /// <summary>A member of another datacenter is far if no round trip to it is shorter than this (E9).</summary>
    public long FarRoundTripNanoseconds { get; init; } = 2_000_000;

    /// <summary>False: every read waits for a round (R1). For the simulator.</summary>
    public bool RequestsConfirmReads { get; init; } = true;

    /// <summary>
    /// False: this member neither votes nor campaigns (E1: an incarnation the configuration does not pin). See
    /// <see cref="RaftCore.MayVote"/>.
    /// </summary>
    public bool MayVote { get; init; } = true;

    /// <summary>At this start every other voter said that it knows no leader, so there is none to wait for (E2).</summary>
    public bool FoundNoLeader { get; init; }
}
