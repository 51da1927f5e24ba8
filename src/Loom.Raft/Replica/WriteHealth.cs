using Loom.Raft.Consensus;
using Loom.Raft.Model;
using Loom.Raft.Proposals;

namespace Loom.Raft.Replica;

/// <summary>Tells whether a write through this member would complete, for the member's readiness (rule N7).</summary>
/// <remarks>
/// Heartbeats cannot tell that, because they are small and need no disk. They pass a link that drops large packets, and
/// a member whose disk hangs responds to them. So this class watches the member's real flushes and real writes.
/// </remarks>
internal sealed class WriteHealth(ReplicaOptions options, RaftCore core, IReplicaLog log, Proposer proposer)
{
    private readonly ProgressTimer flushes = new(options.ElectionTimeout, 20 * options.ElectionTimeout);

    // A write may have to wait for an election, which should not send its caller elsewhere.
    private readonly ProgressTimer writes = new(2 * options.ElectionTimeout, 20 * options.ElectionTimeout);
    private StallCause lastCause = StallCause.Quorum;

    /// <summary>Updates the timers of the flushes and the writes. Call it after each step of the replica.</summary>
    public void Tick(long now)
    {
        flushes.Tick(now, log.DurableSequence < log.WriteSequence, log.DurableSequence);
        writes.Tick(now, proposer.Unsettled > 0, proposer.AppliedWrites);
    }

    /// <summary>
    /// Returns what this replica is waiting for, a flush of its log or one of its writes, whichever will be overdue
    /// first. Returns null if it waits for neither.
    /// </summary>
    public WriteStall? Capture()
    {
        if (proposer.Oldest is { } oldest)
        {
            lastCause = CauseOf(oldest);
        }

        WriteStall? flush = flushes.Stall(StallCause.Disk);
        WriteStall? write = writes.Stall(lastCause);
        return write is null || flush?.OverdueAt <= write.OverdueAt ? flush : write;
    }

    /// <summary>Returns the stage at which a write is stuck.</summary>
    private StallCause CauseOf(Pending write)
    {
        if (core.Leader.IsNone || write.State == PendingState.Backoff)
        {
            return StallCause.Quorum;
        }

        if (write.State != PendingState.Appended)
        {
            return StallCause.LinkToLeader;
        }

        if (write.Index > log.LastIndex)
        {
            return StallCause.LinkFromLeader;
        }

        if (write.Index > log.DurableIndex)
        {
            return StallCause.Disk;
        }

        return write.Index > core.Commit ? StallCause.Quorum : StallCause.Apply;
    }
}
