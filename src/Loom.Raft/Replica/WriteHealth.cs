using Loom.Raft.Consensus;
using Loom.Raft.Model;
using Loom.Raft.Proposals;

namespace Loom.Raft.Replica;

/// <summary>
/// Tells whether a write through this member would complete (N7). Heartbeats cannot tell that: they are small and need
/// no disk, so they pass a link that drops large packets, and a member whose disk hangs responds to them. This class
/// watches the member's real flushes and real writes instead.
/// </summary>
internal sealed class WriteHealth(ReplicaOptions options, RaftCore core, IReplicaLog log, Proposer proposer)
{
    private readonly ProgressTimer flushes = new(options.ElectionTimeout, 20 * options.ElectionTimeout);

    // A write may have to wait for an election, which should not send its caller elsewhere.
    private readonly ProgressTimer writes = new(2 * options.ElectionTimeout, 20 * options.ElectionTimeout);
    private StallCause lastCause = StallCause.Quorum;

    /// <summary>Call it after each step of the replica.</summary>
    public void Tick(long now)
    {
        flushes.Tick(now, log.DurableSequence < log.WriteSequence, log.DurableSequence);
        writes.Tick(now, proposer.Unsettled > 0, proposer.AppliedWrites);
    }

    /// <summary>Returns the wait that is overdue first, or null if nothing waits.</summary>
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

    private StallCause CauseOf(Pending write)
    {
        if (core.Leader.IsNone || write.State == PendingState.Backoff)
        {
            return StallCause.Quorum;
        }

        return write.State != PendingState.Appended ? StallCause.LinkToLeader
            : write.Index > log.LastIndex ? StallCause.LinkFromLeader
            : write.Index > log.DurableIndex ? StallCause.Disk
            : write.Index > core.Commit ? StallCause.Quorum
            : StallCause.Apply;
    }
}
