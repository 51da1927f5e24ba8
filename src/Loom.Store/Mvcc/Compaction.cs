namespace Loom.Store.Mvcc;

/// <summary>
/// Does the physical work of a compaction. Logically a compaction is complete once its revision is published. Trimming
/// the index and removing the records follow in small steps, so that no step stops the applier for long.
/// </summary>
/// <remarks>
/// A newer compaction continues where the older one stands, and then goes round all keys once more. If it started from
/// the first key, frequent compactions would never reach the last ones. None of this is replicated, so replicas may be
/// at different steps.
/// </remarks>
/// <param name="index">The index to trim.</param>
/// <param name="records">The store from which the dropped records are removed.</param>
/// <param name="trimmed">The revision of a compaction that is already fully trimmed, or -1.</param>
internal sealed class Compaction(KeyIndex index, IRecordStore records, long trimmed = -1)
{
    private readonly List<RecordKey> removed = [];
    private bool isInRound;
    private long newest = trimmed;
    private long round = trimmed;
    private long done = trimmed;

    /// <summary>
    /// The revision of the last compaction whose dropped versions have all been removed from the key index. Any thread
    /// may read it.
    /// </summary>
    public long Done => Volatile.Read(ref done);

    public void Begin(long compactTo) => newest = compactTo;

    /// <summary>
    /// Removes the compacted versions of up to <paramref name="budget"/> keys from the key index and the record store.
    /// Returns whether there is more to do.
    /// </summary>
    public bool Step(int budget)
    {
        if (Done == newest)
        {
            return false;
        }

        // At the end of a round, all keys are trimmed at least to the revision with which the round started.
        round = isInRound ? round : newest;
        removed.Clear();

        // Each round starts with the index entries. They are trimmed only to its own revision, so that the keys get their
        // turn although compactions keep coming.
        isInRound = !index.Secondary.Trim(round, budget) || !index.Compact(newest, budget, removed);
        foreach (RecordKey key in removed)
        {
            records.Remove(key);
        }

        if (!isInRound)
        {
            Volatile.Write(ref done, round);
        }

        return Done != newest;
    }
}
