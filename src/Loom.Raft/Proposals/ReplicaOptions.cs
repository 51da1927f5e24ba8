using Loom.Raft.Options;
using Loom.Raft.Replica;

namespace Loom.Raft.Proposals;

/// <summary>What a <see cref="ReplicaCore"/> must know, and its bounds. All times in ns.</summary>
internal sealed record ReplicaOptions
{
    public required MemberId Id { get; init; }

    /// <summary>
    /// Random number of this process's life: names its session's opening entry and its read contexts.
    /// </summary>
    public required ulong Incarnation { get; init; }

    /// <summary>Seed of everything random in here (T3).</summary>
    public required ulong Seed { get; init; }

    public required ulong ClusterId { get; init; }

    /// <summary>The newest feature level that a member speaks, by its hello; 0: it is not connected.</summary>
    public Func<MemberId, int> LevelOf { get; init; } = static _ => 0;

    public long HeartbeatInterval { get; init; } = RaftOptionTable.HeartbeatInterval.Default.Ticks * 100;

    public long ElectionTimeout { get; init; } = RaftOptionTable.ElectionTimeout.Default.Ticks * 100;

    /// <summary>False: a silent peer is suspected only after the election timeout. For the simulator, and for tests.</summary>
    public bool MeasuresSilence { get; init; } = true;

    /// <summary>Largest payload of one proposal.</summary>
    public int MaxProposalBytes { get; init; } = RaftOptionTable.MaxProposalBytes.Default;

    /// <summary>
    /// Proposals waiting for a place in the session's window (P1, P5): beyond → NotApplied(Overloaded). A reserve of an
    /// eighth on top is kept for <see cref="ProposalRequest.IsReserved"/>.
    /// </summary>
    public int MaxWaitingProposals { get; init; } = 16 * 1024;

    /// <summary>
    /// Bytes of payloads waiting or in flight from this process (P5): beyond → NotApplied(Overloaded).
    /// </summary>
    public long MaxProposalQueueBytes { get; init; } = 64 * 1024 * 1024;

    /// <summary>Reads waiting for their round or for apply: beyond → Overloaded.</summary>
    public int MaxWaitingReads { get; init; } = 64 * 1024;

    /// <summary>A member keeps its read lease for so many of its durations after the last linearizable read.</summary>
    public int ReadLeaseIdleDurations { get; init; } = 30;

    /// <summary>
    /// Committed entries not yet applied here, beyond which writes are refused before sending (P4), as etcd.
    /// </summary>
    public long MaxForwardLag { get; init; } = 5_000;

    /// <summary>A member that is unheard for so long gives its address to a new one (E15), ns. By default none does.</summary>
    public long DeadAfter { get; init; } = long.MaxValue;

    /// <summary>Bounds of one <see cref="ApplyWork"/>.</summary>
    public int MaxApplyEntries { get; init; } = 1024;

    /// <summary>Bounds of one <see cref="ApplyWork"/>, in bytes of bodies (one larger entry goes alone).</summary>
    public long MaxApplyBytes { get; init; } = 4 * 1024 * 1024;

    /// <summary>Works handed out and not yet applied: two keep the applier busy while the loop turns.</summary>
    public int MaxApplyWorks { get; init; } = 2;

    /// <summary>
    /// Applied entries that stay in the log for members that are a little behind, as etcd's
    /// <c>--snapshot-catchup-entries</c>; see <see cref="LogRetention"/>.
    /// </summary>
    public long SnapshotCatchUpEntries { get; init; } = RaftOptionTable.SnapshotCatchUpEntries.Default;

    /// <summary>
    /// Bytes of log that these entries may take: of large ones fewer stay. It is what an idle member's log costs beyond
    /// two checkpoints.
    /// </summary>
    public long SnapshotCatchUpBytes { get; init; } = 64L << 20;

    /// <summary>
    /// Bytes of log that a leader keeps for members which it hears and which are behind; who lacks more gets a
    /// snapshot.
    /// </summary>
    public long MaxRetainedBytes { get; init; } = 256L << 20;

    /// <summary>
    /// Bytes of log that a leader keeps for a member which collects a snapshot, or catches up behind it (S4). Beyond
    /// that, the member may have to collect another one.
    /// </summary>
    public long MaxPinnedBytes { get; init; } = 4L << 30;

    /// <summary>Bytes of bodies in one ForwardProposals (P5); one larger proposal goes alone.</summary>
    public long MaxForwardBytes { get; init; } = 256 * 1024;

    /// <summary>Bytes of forwarded proposals sent and without a receipt (P5); more waits here.</summary>
    public long MaxForwardInFlightBytes { get; init; } = 4 * 1024 * 1024;
}
