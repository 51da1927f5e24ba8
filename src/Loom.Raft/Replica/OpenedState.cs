using Loom.Raft.Consensus;

namespace Loom.Raft.Replica;

/// <summary>
/// The position of the state that the applier has opened or installed. All values are 0 for an empty state.
/// </summary>
/// <param name="Index">The index of the last entry that the state contains.</param>
/// <param name="Term">The term of that entry.</param>
/// <param name="ClusterTime">The cluster time in that entry, in ns (rule T5).</param>
/// <param name="ApplyHash">The rolling hash up to that entry (rule S5).</param>
/// <param name="CheckpointIndex">The index of the newest durable checkpoint, or 0 if there is none.</param>
/// <param name="PreviousCheckpointIndex">The index of the checkpoint before it, or 0 if there is none.</param>
internal readonly record struct OpenedState(
    long Index,
    long Term,
    long ClusterTime,
    UInt128 ApplyHash,
    long CheckpointIndex,
    long PreviousCheckpointIndex
)
{
    /// <summary>
    /// Verifies at a start that the log continues from this state (rule L9). If the state is ahead of the log, or the
    /// log has another term at its index, the log has lost entries that it had flushed.
    /// </summary>
    /// <exception cref="CorruptionException">The log has lost entries, so this member is damaged.</exception>
    /// <exception cref="SnapshotNeededException">The log starts after the end of the state.</exception>
    public void Check(IRaftLog log)
    {
        if (Index > log.LastIndex)
        {
            throw Damaged($"the log ends at entry {log.LastIndex}, but the state holds entry {Index}");
        }

        if (Index < log.BaseIndex)
        {
            throw new SnapshotNeededException(
                log.BaseIndex,
                $"the state ends at entry {Index}, and the log begins after entry {log.BaseIndex}"
            );
        }

        if (Index > 0 && log.TermAt(Index) != Term)
        {
            throw Damaged($"entry {Index} is of term {log.TermAt(Index)} in the log and of term {Term} in the state");
        }
    }

    private static CorruptionException Damaged(string what) =>
        new(
            "raft",
            0,
            $"the log of this member has lost its tail: {what}",
            "Move the data directory away and start this member again: it rejoins as a new member and takes everything from the others"
        );
}
