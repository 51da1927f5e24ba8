using Loom.Platform;
using Loom.Raft.Options;
using Loom.Raft.Replica;

namespace Loom.Raft.Proposals;

/// <summary>The identity, the timeouts and the limits of a <see cref="ReplicaCore"/>. All times are in ns.</summary>
internal sealed record ReplicaOptions
{
    public required MemberId Id { get; init; }

    /// <summary>
    /// A random number that is new at each start of the process. It tells this process's session and read requests from
    /// those of an earlier one.
    /// </summary>
    public required ulong Incarnation { get; init; }

    /// <summary>The seed of all randomness in the replica, so that the simulator can replay a run (rule T3).</summary>
    public required ulong Seed { get; init; }

    public required ulong ClusterId { get; init; }

    /// <summary>
    /// Returns the newest feature level that a member has announced in its handshake, or 0 if the member is not
    /// connected.
    /// </summary>
    public Func<MemberId, int> LevelOf { get; init; } = static _ => 0;

    public long HeartbeatInterval { get; init; } = RaftOptionTable.HeartbeatInterval.Default.Ticks * 100;

    public long ElectionTimeout { get; init; } = RaftOptionTable.ElectionTimeout.Default.Ticks * 100;

    /// <summary>
    /// Whether the failure detector learns how long a silence is usual on each link. If false, a silent peer is
    /// suspected only after the election timeout. Only the simulator and tests turn it off.
    /// </summary>
    public bool MeasuresSilence { get; init; } = true;

    /// <summary>The max size of one proposal's payload.</summary>
    public int MaxProposalBytes { get; init; } = RaftOptionTable.MaxProposalBytes.Default;

    /// <summary>
    /// The max number of writes that wait for a sequence of the session. Further ones are refused as <c>Overloaded</c>
    /// (rules P1 and P5). A request with <see cref="ProposalRequest.IsReserved"/> may exceed it by an eighth.
    /// </summary>
    public int MaxWaitingProposals { get; init; } = 16 * 1024;

    /// <summary>
    /// The max payload bytes of this process's writes that wait or are in flight. Further writes are refused as
    /// <c>Overloaded</c> (rule P5).
    /// </summary>
    public long MaxProposalQueueBytes { get; init; } = 64 * 1024 * 1024;

    /// <summary>
    /// The max number of reads that wait for a read index or for the applier. Further ones are refused as
    /// <c>Overloaded</c>.
    /// </summary>
    public int MaxWaitingReads { get; init; } = 64 * 1024;

    /// <summary>
    /// How long a member keeps renewing its read lease after the last linearizable read, as a multiple of the lease
    /// duration.
    /// </summary>
    public int ReadLeaseIdleDurations { get; init; } = 30;

    /// <summary>
    /// The max number of committed entries that this replica may have yet to apply. Beyond that it refuses writes
    /// before it sends them, as etcd does (rule P4).
    /// </summary>
    public long MaxForwardLag { get; init; } = 5_000;

    /// <summary>
    /// How long a member must be unheard before a new member may take over its address (rule E15). By default that
    /// never happens.
    /// </summary>
    public long DeadAfter { get; init; } = long.MaxValue;

    /// <summary>
    /// How often a replica that applies nothing sends its hash to the others (rule S5). With the default of 0 it never
    /// does, which suits a test whose clock jumps by days.
    /// </summary>
    public long IdleReportInterval { get; init; }

    /// <summary>The version of Loom that this replica names beside its hashes.</summary>
    public string Version { get; init; } = NodeVersion.Text;

    /// <summary>The max number of entries in one <see cref="ApplyWork"/>.</summary>
    public int MaxApplyEntries { get; init; } = 1024;

    /// <summary>The max bytes of entry bodies in one <see cref="ApplyWork"/>. A larger entry goes alone.</summary>
    public long MaxApplyBytes { get; init; } = 4 * 1024 * 1024;

    /// <summary>
    /// The max number of batches that the applier has been given and has not finished. With two, it has its next batch
    /// while the loop handles the last result.
    /// </summary>
    public int MaxApplyWorks { get; init; } = 2;

    /// <summary>
    /// The number of applied entries that stay in the log, so that a member that is a little behind needs no snapshot.
    /// It is etcd's <c>--snapshot-catchup-entries</c>. See <see cref="LogRetention"/>.
    /// </summary>
    public long SnapshotCatchUpEntries { get; init; } = RaftOptionTable.SnapshotCatchUpEntries.Default;

    /// <summary>
    /// The max bytes of the <see cref="SnapshotCatchUpEntries"/>, so fewer stay if they are large. It is the space that
    /// an idle member's log takes beyond what its two checkpoints need.
    /// </summary>
    public long SnapshotCatchUpBytes { get; init; } = 64L << 20;

    /// <summary>
    /// The max bytes of log that are kept for a member that is behind or missing. A member that lacks more gets a
    /// snapshot.
    /// </summary>
    public long MaxRetainedBytes { get; init; } = 256L << 20;

    /// <summary>
    /// How long the log is kept for a missing member, so that it needs no snapshot after a reboot (rule L9). By default
    /// it is not kept.
    /// </summary>
    public long RebootTime { get; init; }

    /// <summary>The free disk space below which no log is kept for a missing member.</summary>
    public long SpareDiskBytes { get; init; }

    /// <summary>
    /// The max bytes of log that a leader keeps for a member that downloads a snapshot, or catches up after one (rule
    /// S4). Beyond that, the member may need another snapshot.
    /// </summary>
    public long MaxPinnedBytes { get; init; } = 4L << 30;

    /// <summary>
    /// The max bytes of proposals in one <see cref="ForwardProposals"/> message. A larger proposal goes alone (rule
    /// P5).
    /// </summary>
    public long MaxForwardBytes { get; init; } = 256 * 1024;

    /// <summary>
    /// The max bytes of forwarded proposals that have no receipt yet. Further ones wait on this member (rule P5).
    /// </summary>
    public long MaxForwardInFlightBytes { get; init; } = 4 * 1024 * 1024;

    /// <summary>Whether requests for a read index overlap far from the leader (rule R1). Only the simulator turns it off.</summary>
    public bool OverlapsReadRounds { get; init; } = true;
}
