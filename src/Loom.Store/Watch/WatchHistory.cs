using System.Runtime.InteropServices;
using Loom.Core.Model;
using Loom.Store.Mvcc;
using Loom.Store.State;

namespace Loom.Store.Watch;

/// <summary>
/// Reads past events for a watch from the index and the records, which have every version above the compacted revision
/// (rule S2). It works in bounded steps on the reader's thread, while the applier goes on.
/// </summary>
/// <remarks>
/// There are two ways. If the range has few changes, the index finds them, however many keys the range has. For a busy
/// range or a short time it is faster to read the revisions one by one, because records are stored by revision.
/// </remarks>
internal static class WatchHistory
{
    // A step ends after the revision with which it reaches this many events or bytes. It also stops reading after this
    // many bytes of records, whether or not they are in the range.
    private const int MaxEvents = 1000;
    private const long MaxBytes = 1 << 20;

    // The max number of revisions that one step reads one by one. For a gap up to this size, the index is not searched.
    private const int Page = 256;

    // The number of records that are read together. It starts small, because their size is not known yet.
    private const int FirstReads = 8;
    private const int MaxReads = 64;

    // If a search of the index needs more than this, reading the revisions one by one is the better way. It is enough
    // for about 16,000 changes of neighbouring keys, or for about 2,000 that each lie in another leaf of the tree.
    private const int IndexBudget = 16_384 * KeyIndex.KeysPerChange;

    // The max number of changes of one revision that are read together, once it is known to have many.
    private const int SubPage = 256;

    /// <summary>
    /// Adds the events of whole revisions to <paramref name="found"/>, in order, starting at <paramref name="from"/>.
    /// </summary>
    /// <returns>The revision through which the events are complete, which is at most <paramref name="upTo"/>. It is 0
    /// if <paramref name="from"/> is compacted.</returns>
    public static long Read(StateGeneration state, WatchQuery query, long from, long upTo, List<PublishedEvent> found)
    {
        RecordKey? missed = null;
        while (true)
        {
            long compacted = state.CompactRevision;
            if (from < compacted)
            {
                return 0;
            }

            try
            {
                // Some changes of the compacted revision itself may be gone, and only the index knows which are left.
                long read =
                    from == compacted ? ReadCompacted(state, query, from, found)
                    : upTo - from >= Page && TryReadByKeys(state, query, from, upTo, found, out long through) ? through
                    : ReadByRevisions(state, query, from, Math.Min(upTo, from + Page - 1), found);

                // Compaction publishes its revision before it trims. So something can be missing only if that revision
                // has moved, and has reached our first revision.
                long now = state.CompactRevision;
                if (now == compacted || now < from)
                {
                    return read;
                }
            }
            catch (RecordGoneException gone)
            {
                // Trimming removes a change from the index before its record. So a record of the compacted revision can
                // be missed once, but twice is corruption.
                long now = state.CompactRevision;
                if (now < from || (now == compacted && gone.At == missed))
                {
                    throw Corruption(gone);
                }

                missed = gone.At;
            }

            found.Clear();
        }
    }

    /// <summary>
    /// Returns the key's pair before an event, or null if there was none, or if it is compacted or lost.
    /// </summary>
    public static KeyValue? Previous(Func<StateGeneration> current, PublishedEvent change)
    {
        long at = change.Plain.KeyValue.ModRevision.Number - 1;
        while (true)
        {
            StateGeneration state = current();
            if (state.IsAwaited)
            {
                // A placeholder has no keys, so it would say that there was no previous value (rule S13).
                throw Refusals.ToException(LoomErrorCode.NotInitialized);
            }

            if (at < state.CompactRevision)
            {
                return null;
            }

            try
            {
                KeyValue? pair = state.Index.TryFind(change.Key, at, out RecordKey record)
                    ? RecordReads.Read(state.Records, record, change.Key)
                    : null;
                if (at >= state.CompactRevision)
                {
                    return pair;
                }
            }
            catch (RecordGoneException gone)
            {
                if (at >= state.CompactRevision)
                {
                    throw Corruption(gone);
                }
            }
            catch (LoomException exception) when (exception.Code == LoomErrorCode.Corruption)
            {
                // The previous value is lost, and this event is the put or delete that fixes the key (rule S9). That
                // must not end a watch that also covers other keys.
                return null;
            }
            catch (LoomException exception) when (exception.Code == LoomErrorCode.Stopped && current() != state) { }
        }
    }

    private static long ReadCompacted(
        StateGeneration state,
        WatchQuery query,
        long revision,
        List<PublishedEvent> found
    )
    {
        List<RecordKey> keys = [];
        KeyRange rest = query.Range;

        // Each key has at most one change left in this revision, so the next page finds none twice.
        while (state.Index.FindChanges(rest, revision, revision, revision, IndexBudget, keys) is { } next)
        {
            rest = rest with { Start = next };
        }

        keys.Sort();
        ReadRecords(state.Records, query, CollectionsMarshal.AsSpan(keys), found);
        return revision;
    }

    /// <summary>
    /// Adds a bounded number of a watch's past events to <paramref name="found"/>, by finding the versions of its keys
    /// in the index. Returns false if there are too many versions for that. <paramref name="through"/> is the last
    /// revision that it has read.
    /// </summary>
    private static bool TryReadByKeys(
        StateGeneration state,
        WatchQuery query,
        long from,
        long upTo,
        List<PublishedEvent> found,
        out long through
    )
    {
        List<RecordKey> keys = [];
        through = upTo;
        if (state.Index.FindChanges(query.Range, from - 1, from, upTo, IndexBudget, keys) is not null)
        {
            return false;
        }

        keys.Sort();
        int count = Math.Min(keys.Count, MaxEvents);
        if (count < keys.Count)
        {
            // A step never splits a revision.
            through = keys[count - 1].Main;
            while (count < keys.Count && keys[count].Main == through)
            {
                count++;
            }
        }

        through = ReadRecords(state.Records, query, CollectionsMarshal.AsSpan(keys)[..count], found) ?? through;
        return true;
    }

    /// <summary>
    /// Adds a bounded number of a watch's past events to <paramref name="found"/>, by going through all changes of each
    /// revision from <paramref name="from"/> on. Returns the last revision that it has read.
    /// </summary>
    private static long ReadByRevisions(
        StateGeneration state,
        WatchQuery query,
        long from,
        long upTo,
        List<PublishedEvent> found
    )
    {
        // Revision 1 is that of the empty store, and has no changes.
        from = Math.Max(from, MachineState.Initial.Revision + 1);
        if (from > upTo)
        {
            return upTo;
        }

        ReadOnlyMemory<byte>[] first = new ReadOnlyMemory<byte>[MaxReads];
        ReadOnlyMemory<byte>[] second = new ReadOnlyMemory<byte>[MaxReads];
        long read = 0,
            bytes = 0;
        for (int page = FirstReads; from <= upTo && read < MaxBytes; page = Math.Min(page * 2, MaxReads))
        {
            int count = (int)Math.Min(page, upTo - from + 1);
            ReadSub(state.Records, from, 0, first.AsSpan(0, count));
            ReadSub(state.Records, from, 1, second.AsSpan(0, count));
            for (int i = 0; i < count; i++, from++)
            {
                int before = found.Count;
                Take(
                    query,
                    new(from, 0),
                    first[i].IsEmpty ? throw new RecordGoneException(new(from, 0)) : first[i],
                    found
                );
                read += first[i].Length + second[i].Length;
                bool hasMore = !second[i].IsEmpty;
                if (hasMore)
                {
                    Take(query, new(from, 1), second[i], found);
                    read += ReadRest(state.Records, query, from, found);
                }

                bytes += PublishedRevision.BytesOf(CollectionsMarshal.AsSpan(found)[before..]);
                if (found.Count >= MaxEvents || bytes >= MaxBytes || (hasMore && read >= MaxBytes))
                {
                    return from;
                }
            }
        }

        return from - 1;
    }

    private static void ReadSub(IRecordReads records, long from, int sub, Span<ReadOnlyMemory<byte>> results)
    {
        RecordKey[] keys = new RecordKey[results.Length];
        for (int i = 0; i < keys.Length; i++)
        {
            keys[i] = new(from + i, sub);
        }

        records.ReadMany(keys, results);
    }

    /// <summary>
    /// Reads the changes of a revision from the third on, adds those that the watch wants to <paramref name="found"/>,
    /// and returns the bytes read. Changes are numbered without gaps, so the first missing one marks the end.
    /// </summary>
    private static long ReadRest(IRecordReads records, WatchQuery query, long revision, List<PublishedEvent> found)
    {
        RecordKey[] keys = new RecordKey[SubPage];
        ReadOnlyMemory<byte>[] results = new ReadOnlyMemory<byte>[SubPage];
        long read = 0;
        for (int sub = 2, page = 8; ; page = Math.Min(page * 4, SubPage))
        {
            for (int i = 0; i < page; i++)
            {
                keys[i] = new(revision, sub + i);
            }

            records.ReadMany(keys.AsSpan(0, page), results.AsSpan(0, page));
            for (int i = 0; i < page; i++, sub++)
            {
                if (results[i].IsEmpty)
                {
                    RequireEnd(results.AsSpan(i, page - i), new(revision, sub));
                    return read;
                }

                Take(query, new(revision, sub), results[i], found);
                read += results[i].Length;
            }
        }
    }

    /// <summary>
    /// Throws if <paramref name="results"/> has a change of a revision after the one that is
    /// <paramref name="missing"/>. That one is then gone, and does not mark the end of the revision.
    /// </summary>
    private static void RequireEnd(ReadOnlySpan<ReadOnlyMemory<byte>> results, RecordKey missing)
    {
        foreach (ReadOnlyMemory<byte> result in results)
        {
            if (!result.IsEmpty)
            {
                throw new RecordGoneException(missing);
            }
        }
    }

    private static void Take(WatchQuery query, RecordKey at, ReadOnlyMemory<byte> record, List<PublishedEvent> found)
    {
        if (
            query.Range.Contains(RecordCodec.ReadHeader(at, record.Span).Key)
            && (RecordCodec.IsTombstone(record.Span) ? query.IncludeDeletes : query.IncludePuts)
        )
        {
            found.Add(PublishedEvent.Read(at, record));
        }
    }

    /// <summary>
    /// Reads the records at <paramref name="keys"/> as past events of a watch, and adds them to
    /// <paramref name="found"/> up to a limit of bytes. Returns the last revision that fitted, or null if all did.
    /// </summary>
    private static long? ReadRecords(
        IRecordReads records,
        WatchQuery query,
        ReadOnlySpan<RecordKey> keys,
        List<PublishedEvent> found
    )
    {
        ReadOnlyMemory<byte>[] results = new ReadOnlyMemory<byte>[Math.Min(keys.Length, MaxReads)];
        long bytes = 0,
            through = -1;
        for (int from = 0, page = FirstReads; from < keys.Length; page = Math.Min(page * 2, MaxReads))
        {
            ReadOnlySpan<RecordKey> part = keys.Slice(from, Math.Min(page, keys.Length - from));
            from += part.Length;
            if (bytes >= MaxBytes && part[0].Main != through)
            {
                return through;
            }

            records.ReadMany(part, results.AsSpan(0, part.Length));
            for (int i = 0; i < part.Length; i++)
            {
                if (bytes >= MaxBytes && part[i].Main != through)
                {
                    return through;
                }

                Take(query, part[i], results[i].IsEmpty ? throw new RecordGoneException(part[i]) : results[i], found);
                bytes += results[i].Length;
                through = part[i].Main;
            }
        }

        return null;
    }

    private static LoomException Corruption(RecordGoneException gone) => RecordCodec.Malformed(gone.At, "is gone");
}
