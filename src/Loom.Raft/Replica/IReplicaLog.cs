using Loom.Raft.Consensus;

namespace Loom.Raft.Replica;

/// <summary>
/// The log as a replica sees it. Beyond what the core needs, it numbers its writes to the disk, and says which of them
/// are flushed. Log/DurableLog implements it.
/// </summary>
internal interface IReplicaLog : IRaftLog
{
    /// <summary>
    /// The number of the write that completes all that the log has been given so far. A message that waits for a flush
    /// may leave when <see cref="DurableSequence"/> reaches this number (rule L8).
    /// </summary>
    long WriteSequence { get; }

    /// <summary>The number of the newest write that is flushed. All earlier writes are flushed too.</summary>
    long DurableSequence { get; }

    /// <summary>True if a batch waits for the log writer to take it.</summary>
    bool HasWork { get; }

    /// <summary>The size of the log on disk, for the status.</summary>
    long SizeBytes { get; }

    /// <summary>
    /// The index of an entry that a read has found damaged and that has no copy yet, or 0 if there is none (rule L11).
    /// </summary>
    long DamagedIndex { get; }

    /// <summary>
    /// True while the log replaces its files. It then keeps no entries for members that may fall behind (rule L12).
    /// </summary>
    bool IsRenewing => false;

    /// <summary>Takes copies of damaged entries. It ignores those that the log does not hold any more.</summary>
    void Patch(IReadOnlyList<Entry> copies);

    /// <summary>Returns roughly how many bytes the entries after an index take on disk.</summary>
    long BytesAbove(long index);

    /// <summary>
    /// Reports that the log writer has flushed the batch with this sequence, or has failed with an error (rule L1).
    /// </summary>
    void Completed(long sequence, Exception? error);

    /// <summary>Reports that the entries up to an index are applied, so the log may drop them from memory.</summary>
    void AdvanceApplied(long index);
}
