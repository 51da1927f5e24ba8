using Loom.Raft.Log;
using Loom.Raft.Model;
using Loom.Raft.Observers;

namespace Loom.Raft.Host;

/// <summary>
/// Gives the archive of backups the entries that a member has applied. It reads them from the memory that feeds
/// observers, and after a restart or an outage from the files of the log. It never holds up the member (rule B1).
/// </summary>
internal sealed class CommittedLog(FeedTail tail, Func<Lineage> lineage, Func<WantedEntries, LogCopies> find)
{
    private const long MaxStoredEntries = 16_384;

    // A storage that is down must not use up a small heap.
    private static readonly long MaxKeptBytes = Math.Min(
        FeedTail.FeedingBytes,
        GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 16
    );

    public long LastIndex => tail.LastIndex;

    public Lineage Lineage => lineage();

    /// <summary>Keeps the entries after this index in memory, as far as they fit.</summary>
    public void KeepAfter(long index)
    {
        tail.UnarchivedBytes = MaxKeptBytes;
        tail.ArchivedIndex = index;
    }

    /// <summary>Returns the next entries after an index, or null if the member no longer has them.</summary>
    /// <returns>A batch whose hash is 0 if it comes from the files, which have no hashes.</returns>
    public FeedBatch? ReadAfter(long index, long maxBytes)
    {
        if (tail.After(index, maxBytes, default) is not { } batch)
        {
            return ReadStoredAfter(index);
        }

        bool overlaps = batch.Entries is [var first, ..] && first.Index <= index;
        return overlaps ? new([.. batch.Entries.SkipWhile(entry => entry.Index <= index)], batch.Hash, default) : batch;
    }

    private FeedBatch? ReadStoredAfter(long index)
    {
        // The files may also hold entries that were never committed. The term tells them apart.
        if (Lineage.TermAt(index + 1) is not { } term)
        {
            return null;
        }

        // A search goes backwards through the files and has a size limit, so a long range may lack its start.
        long count = Math.Min(MaxStoredEntries, tail.BaseIndex - index);
        while (count > 0)
        {
            List<Entry> found = find(new WantedEntries([new EntryRun(index + 1, index + count, term)], [])).Entries;
            Entry[] run =
            [
                .. found.OrderBy(entry => entry.Index).TakeWhile((entry, i) => entry.Index == index + 1 + i),
            ];
            if (run.Length > 0)
            {
                return new FeedBatch(run, 0, default);
            }

            count = Math.Min(count / 2, found.Count);
        }

        return null;
    }
}
