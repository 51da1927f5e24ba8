using Loom.Core.Model;

namespace Loom.Store.Mvcc;

/// <summary>The published state at one revision, for readers on any thread.</summary>
/// <remarks>
/// A view costs nothing to create and holds nothing open, so compaction may overtake it. The reader must therefore
/// check afterwards whether the compacted revision has passed the revision that it read, and if so discard its result,
/// as <c>LocalReads</c> does. Compaction publishes its revision before it trims, so a trimmed result is always noticed.
/// </remarks>
internal readonly struct ReadView(
    KeyIndex index,
    IRecordReads records,
    long revision,
    long compactRevision,
    ResponseBound? bound = null,
    WorkMeter? meter = null
) : IReadState
{
    public long Revision => revision;

    public long CompactRevision => compactRevision;

    public WorkMeter? Meter => meter;

    public Catalog Catalog => index.Secondary.Published;

    public bool TryGetHead(ReadOnlyMemory<byte> key, out KeyHead head)
    {
        if (!index.TryFindHead(key.Span, revision, out head))
        {
            return false;
        }

        if (!head.IsKnown)
        {
            // The key was deleted after this view's revision: only the record still has its numbers.
            KeyValue pair = RecordReads.Read(records, head.At, key.Span);
            head = head with { Create = pair.CreateRevision.Number, Version = pair.Version };
        }

        return true;
    }

    /// <summary>Returns the same view with limits for one read.</summary>
    /// <param name="work">Is charged for all that is done through the view, or null.</param>
    /// <param name="maxResponseBytes">The memory that the response may hold, or 0 for no limit.</param>
    public ReadView Within(WorkMeter? work, long maxResponseBytes = 0) =>
        new(index, records, revision, compactRevision, maxResponseBytes > 0 ? new(maxResponseBytes) : null, work);

    public void Visit<TVisitor>(KeyRange range, long at, ref TVisitor visitor, bool isDescending = false)
        where TVisitor : struct, IKeyVisitor
    {
        long read = RevisionToRead(at);
        if (meter is null)
        {
            Visit(index, range, read, ref visitor, isDescending);
            return;
        }

        meter.ChargeSeek(range);
        MeteredVisitor<TVisitor> metered = new(visitor, meter);
        Visit(index, range, read, ref metered, isDescending, meter);
        visitor = metered.Visitor;
    }

    /// <summary>
    /// Walks the recently written keys of a range (see <see cref="KeyIndex.VisitRecent(KeyRange, long,
    /// IRecentKeyVisitor, WorkMeter?)"/>).
    /// </summary>
    public void VisitRecent(KeyRange range, long at, IRecentKeyVisitor visitor)
    {
        meter?.ChargeSeek(range);
        index.VisitRecent(range, RevisionToRead(at), visitor, meter);
    }

    public bool TryGetLease(ReadOnlySpan<byte> key, in KeyHead head, out long lease)
    {
        lease = 0;
        return head.Mark is { Bytes: > 0, HasLease: false };
    }

    public void Read(ReadOnlySpan<RecordKey> places, List<KeyValue> pairs)
    {
        RecordReads.ReadMany(records, places, pairs);
        meter?.ChargeReads(pairs, places.Length);
    }

    /// <inheritdoc cref="KeyIndex.PrefetchKeys"/>
    public void PrefetchKeys(ReadOnlySpan<ulong> hashes) => index.PrefetchKeys(hashes);

    /// <summary>Finds where the record of a key lies at a revision, without reading it.</summary>
    public bool TryFindPlace(ReadOnlySpan<byte> key, long at, out RecordKey place) =>
        index.TryFind(key, RevisionToRead(at), out place);

    /// <inheritdoc cref="IRecordReads.ReadEach"/>
    /// <exception cref="RecordGoneException">A record does not exist.</exception>
    public bool ReadEach(ReadOnlySpan<RecordKey> keys, byte[] buffer, Func<int, ReadOnlyMemory<byte>, bool> take)
    {
        WorkMeter? work = meter;
        int gone = -1;
        return records.ReadEach(keys, buffer, Take) || (gone >= 0 ? throw new RecordGoneException(keys[gone]) : false);

        bool Take(int i, ReadOnlyMemory<byte> record)
        {
            work?.Charge(WorkMeter.RecordBytes + record.Length);
            gone = record.IsEmpty ? i : gone;
            return !record.IsEmpty && take(i, record);
        }
    }

    public KeyValue? Find(ReadOnlyMemory<byte> key, long at)
    {
        if (!index.TryFindHead(key.Span, RevisionToRead(at), out KeyHead head))
        {
            return null;
        }

        bound?.Hold(ResponseBound.PairBytes + head.Mark.Bytes);
        KeyValue pair = RecordReads.Read(records, head.At, key.Span);
        meter?.ChargeRead(pair);
        if (head.Mark.Bytes == 0)
        {
            bound?.Hold(ResponseBound.BytesOf(pair));
        }

        return pair;
    }

    /// <summary>Finds the value of a key, which may then lie in <paramref name="buffer"/>.</summary>
    /// <returns>The key's mod revision, or 0 if the key does not exist.</returns>
    public long FindValue(ReadOnlySpan<byte> key, byte[] buffer, out ReadOnlySpan<byte> value)
    {
        bool found = index.TryFind(key, revision, out RecordKey at);
        value = found ? RecordReads.ReadValue(records, at, key, buffer) : default;
        return found ? at.Main : 0;
    }

    public long Count(KeyRange range, long at) => Count(index, range, RevisionToRead(at), meter);

    public bool HasKeyNewerThan(KeyRange range, long seen)
    {
        meter?.ChargeSeek(range);
        return index.HasKeyNewerThan(range, seen, revision, meter);
    }

    public bool TryFindNewer(KeyRange range, long seen, int limit, List<RecordKey> found)
    {
        meter?.ChargeSeek(range);
        return index.TryFindNewer(range, seen, revision, limit, found);
    }

    public void Hold(long bytes) => bound?.Hold(bytes);

    public void Hold(KeyRange range, long at, long limit, long bytesOfEach)
    {
        if (bound is not null)
        {
            long keys = Count(range, at);
            bound.Hold((limit > 0 ? Math.Min(limit, keys) : keys) * bytesOfEach);
        }
    }

    /// <summary>
    /// Walks the live keys of a range in an index. The applier uses it too, for its walks of the history.
    /// </summary>
    internal static void Visit<TVisitor>(
        KeyIndex index,
        KeyRange range,
        long at,
        ref TVisitor visitor,
        bool isDescending = false,
        WorkMeter? skips = null
    )
        where TVisitor : struct, IKeyVisitor
    {
        if (range.IsSingle)
        {
            if (index.TryFindHead(range.Start.Span, at, out KeyHead head))
            {
                _ = visitor.Visit(range.Start.Span, head);
            }
        }
        else if (!range.IsEmpty())
        {
            index.Visit(
                range.Start.Span,
                range.IsOpenEnded() ? default : range.End.Span,
                at,
                ref visitor,
                isDescending,
                skips
            );
        }
    }

    internal static long Count(KeyIndex index, KeyRange range, long at, WorkMeter? walks = null) =>
        range.IsSingle ? (index.TryFind(range.Start.Span, at, out _) ? 1 : 0)
        : range.IsEmpty() ? 0
        : index.Count(range.Start.Span, range.IsOpenEnded() ? default : range.End.Span, at, walks);

    /// <summary>
    /// Returns the revision to ask the index for. It is never above this view's, because a caller may name any number,
    /// and the index keeps the highest one for the walks of its writer.
    /// </summary>
    private long RevisionToRead(long at) => at <= 0 ? revision : Math.Min(at, revision);
}
