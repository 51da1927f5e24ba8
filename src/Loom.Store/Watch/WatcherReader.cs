using Loom.Store.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.Watch;

/// <summary>
/// Reads for a watcher what is queued for it, or what it lacks while it is behind. On the thread of the watcher's
/// reader.
/// </summary>
internal sealed class WatcherReader(WatchHub hub)
{
    private const int RecentPage = 256;

    /// <summary>
    /// A step of the reader of a watcher: what is queued; or why it has ended; or a part of what it lacks, if it is
    /// behind, and perhaps nothing of that is its own; or nothing, and it rests.
    /// Bounded, on the reader's thread: it may read from a disk. One thread at a time for each watcher.
    /// </summary>
    public WatchRead Read(Watcher watcher)
    {
        List<PublishedEvent> found = [];
        long taken = watcher.Take(found, out bool rests);
        CaughtUp step = new(taken, taken, false);
        if (taken == 0)
        {
            if (rests)
            {
                return new(null, null, true);
            }

            if (watcher.End is { } end)
            {
                return Ended(watcher, end);
            }

            step = Catch(watcher, found);
            if (found.Count == 0)
            {
                return default;
            }
        }

        try
        {
            return new(Batch(watcher, found, step), null, rests);
        }
        catch (LoomException exception)
        {
            // What was taken is lost with it, so nothing may follow.
            watcher.EndWith(exception);
            return Ended(watcher, exception);
        }
    }

    private WatchRead Ended(Watcher watcher, LoomException why)
    {
        hub.Forget(watcher);
        return new(null, why, true);
    }

    private WatchBatch Batch(Watcher watcher, List<PublishedEvent> found, CaughtUp step)
    {
        WatchEvent[] events = new WatchEvent[found.Count];
        for (int i = 0; i < events.Length; i++)
        {
            events[i] = Shape(watcher, found[i]);
        }

        return new WatchBatch(new Revision(step.Revision), events)
        {
            StoreRevision = new Revision(step.Current),
            IsCatchingUp = step.IsHistory,
        };
    }

    /// <summary>
    /// The queue is empty, and the watcher is behind: it gets a part of what it lacks, and stands behind that then; or
    /// it lacks nothing more, and is live.
    /// </summary>
    private CaughtUp Catch(Watcher watcher, List<PublishedEvent> found)
    {
        if (hub.GapOf(watcher) is not { } gap)
        {
            return default;
        }

        long upTo = gap.UpTo;
        KeptRevision[] copies = new KeptRevision[Math.Min(RecentPage, upTo - gap.From + 1)];
        if (hub.Recent.TryCopy(gap.From, copies, out int count))
        {
            upTo = Math.Min(upTo, gap.From + count - 1);
            upTo = Select(watcher, copies.AsSpan(0, (int)(upTo - gap.From + 1)), found);
        }
        else if (!TryReadHistory(watcher, gap, found, out upTo))
        {
            return default;
        }

        return new(upTo, hub.Advance(watcher, upTo), watcher.ReadsHistory);
    }

    /// <summary>
    /// The event as this watcher wants it. The previous pair is read only if the watcher asks for it.
    /// </summary>
    private WatchEvent Shape(Watcher watcher, PublishedEvent change)
    {
        if (!watcher.Query.IncludePrevious)
        {
            return change.Plain;
        }

        if (change.WithPrevious is { } known)
        {
            return known;
        }

        WatchEvent shaped = change.Plain with { Previous = WatchHistory.Previous(() => hub.State, change) };

        // Kept with the event, it is counted nowhere: so only what at most doubles that. A larger one is read again for
        // each watch.
        if (shaped.Previous is not { } previous || previous.Key.Length + previous.Value.Length <= change.Bytes)
        {
            change.WithPrevious = shaped;
        }

        return shaped;
    }

    private bool TryReadHistory(Watcher watcher, in WatchGap gap, List<PublishedEvent> found, out long upTo)
    {
        upTo = 0;
        try
        {
            upTo = WatchHistory.Read(gap.State, watcher.Query, gap.From, gap.UpTo, found);
            if (upTo >= gap.From)
            {
                return true;
            }

            watcher.EndWith(WatchEnds.Compacted(gap.From, gap.State.CompactRevision));
        }
        catch (LoomException exception)
        {
            found.Clear();

            // A state that was replaced is closed: the next step reads in the new one.
            if (hub.State == gap.State)
            {
                watcher.EndWith(exception);
            }
        }

        return false;
    }

    /// <summary>
    /// What a watcher wants of some revisions, as much as one batch may hold. Returns the revision through which that
    /// is complete.
    /// </summary>
    private static long Select(Watcher watcher, ReadOnlySpan<KeptRevision> revisions, List<PublishedEvent> found)
    {
        long bytes = 0;
        foreach (KeptRevision revision in revisions)
        {
            int before = found.Count;
            for (int at = 0; revision.TryNext(ref at, out ReadOnlyMemory<byte> record); )
            {
                if (watcher.Range.Contains(RecordCodec.Key(record.Span)) && watcher.Wants(record.Span))
                {
                    found.Add(revision.EventOf(record));
                    bytes += found[^1].Bytes;
                }
            }

            if (before > 0 && (found.Count > Watcher.MaxTaken || bytes > Watcher.MaxTakenBytes) && found.Count > before)
            {
                found.RemoveRange(before, found.Count - before);
                return revision.Revision - 1;
            }
        }

        return revisions[^1].Revision;
    }

    private readonly record struct CaughtUp(long Revision, long Current, bool IsHistory);
}

/// <summary>What a step of a reader gave.</summary>
/// <param name="Batch">Something to deliver, or null.</param>
/// <param name="End">The watch has ended, or null.</param>
/// <param name="Rests">Its owner is told when there is more; false: go on.</param>
internal readonly record struct WatchRead(WatchBatch? Batch, LoomException? End, bool Rests);
