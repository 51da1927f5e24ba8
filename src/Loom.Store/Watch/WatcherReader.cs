using Loom.Core.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.Watch;

/// <summary>
/// Reads the next events of a watcher: from its queue, or from the recent revisions and the history while it is behind.
/// It runs on the thread of the watcher's reader.
/// </summary>
internal sealed class WatcherReader(WatchHub hub)
{
    private const int RecentPage = 256;

    /// <summary>
    /// The max bytes of previous pairs in one revision. Further events come without theirs. A delete costs the same
    /// whatever its values are, so those of one revision may be as large as the store, and a revision is never split.
    /// </summary>
    private static readonly long MaxPreviousBytes = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 64;

    // The events that were taken from a watcher, and did not fit into its batch because of the previous pairs.
    private (List<PublishedEvent> Events, CaughtUp Step, bool Rests)? remainder;

    /// <summary>True if the last read has kept events back. The next read must then be of the same watcher.</summary>
    public bool HasRemainder => remainder is not null;

    /// <summary>
    /// Reads a bounded number of a watcher's next events, which may need the disk. Only one thread at a time may call
    /// it for each watcher.
    /// </summary>
    /// <returns>The queued events, or the reason why the watch has ended. For a watcher that is behind, it is a part of
    /// what is missing, which may have no event in its range. If there is nothing to do, the result says that the
    /// watcher is idle.</returns>
    public WatchRead Read(Watcher watcher)
    {
        if (remainder is { } kept)
        {
            remainder = null;
            return watcher.End is { } why ? Ended(watcher, why) : Deliver(watcher, kept.Events, kept.Step, kept.Rests);
        }

        if (hub.State.IsAwaited && hub.TryPark(watcher))
        {
            return new(null, null, true);
        }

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

        return Deliver(watcher, found, step, rests);
    }

    private WatchRead Deliver(Watcher watcher, List<PublishedEvent> found, CaughtUp step, bool rests)
    {
        try
        {
            WatchEvent[] events = Shape(watcher, found);
            Revision through = new(step.Revision);
            if (events.Length < found.Count)
            {
                remainder = (found[events.Length..], step, rests);
                through = events[^1].KeyValue.ModRevision;
            }

            WatchBatch batch = new(through, events)
            {
                StoreRevision = new(step.Current),
                IsCatchingUp = step.IsHistory,
            };
            return new(batch, null, rests && !HasRemainder);
        }
        catch (LoomException exception)
        {
            // The events that were taken are lost with this error, so the watch must deliver nothing more.
            watcher.EndWith(exception);
            return Ended(watcher, exception);
        }
    }

    private WatchRead Ended(Watcher watcher, LoomException why)
    {
        hub.Forget(watcher);
        return new(null, why, true);
    }

    /// <summary>Returns the events of the first revisions, until their previous pairs fill a batch.</summary>
    private WatchEvent[] Shape(Watcher watcher, List<PublishedEvent> found)
    {
        WatchEvent[] events = new WatchEvent[found.Count];
        long previousBytes = 0;
        for (int i = 0; i < events.Length; i++)
        {
            if (
                previousBytes > Watcher.MaxTakenBytes
                && found[i].Plain.KeyValue.ModRevision != events[i - 1].KeyValue.ModRevision
            )
            {
                return events[..i];
            }

            bool hasRoom = previousBytes < Watcher.MaxTakenBytes + MaxPreviousBytes;
            events[i] = hasRoom ? Shape(watcher, found[i]) : found[i].Plain;
            previousBytes += events[i].Previous is { } pair ? pair.Key.Length + pair.Value.Length : 0;
        }

        return events;
    }

    /// <summary>
    /// Adds a bounded number of the events that a watcher has missed to <paramref name="found"/>. Its queue must be
    /// empty. If nothing is missing any more, the watcher gets new revisions directly from then on.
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
    /// Returns the event for a change as this watcher wants it. The key's previous value is read and included only if
    /// the watcher asks for it.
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

        // A previous pair that is cached with the event counts in no limit, so cache it only if it at most doubles the
        // event's size. A larger one is read again for each watch.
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

            // If the state was replaced, the error only means that the old one is closed, and the next step reads the
            // new one.
            if (hub.State == gap.State)
            {
                watcher.EndWith(exception);
            }
        }

        return false;
    }

    /// <summary>
    /// Adds the events that a watcher wants from these recent revisions to <paramref name="found"/>, as many as one
    /// message may hold. Returns the revision up to which they are complete.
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

/// <summary>The result of reading a watcher once: its next events, the reason why it has ended, or neither.</summary>
/// <param name="Batch">The events or the progress mark to deliver, or null.</param>
/// <param name="End">The reason why the watch has ended, or null.</param>
/// <param name="Rests">True if the watcher is idle, and its owner will be signalled when there is more. If false, read
/// again.</param>
internal readonly record struct WatchRead(WatchBatch? Batch, LoomException? End, bool Rests);
