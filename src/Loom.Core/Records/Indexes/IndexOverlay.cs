using Loom.Core.Model;
using Loom.Core.Transactions;

namespace Loom.Core.Records;

/// <summary>
/// Corrects, for one query, the stored index entries of the records that its transaction has written (rule X7).
/// </summary>
/// <remarks>
/// The store changes entries only at the commit. The overlay hides the stored entries of those records, and merges the
/// right ones into each step of the query.
/// </remarks>
/// <param name="map">The map.</param>
/// <param name="index">The index, or null for a count in the order of the keys.</param>
/// <param name="written">The right entries of those records.</param>
internal sealed class IndexOverlay(MapIndexes map, IndexLayout? index, WrittenEntries written)
{
    /// <summary>Computes the index entries of the records that the transaction has written.</summary>
    /// <returns>The overlay, or null if no entry needs a correction.</returns>
    public static async ValueTask<IndexOverlay?> ReadAsync(
        Reader reader,
        MapIndexes map,
        IndexLayout index,
        Revision at,
        CancellationToken ct
    )
    {
        WrittenEntries written = reader.AddOwnWrites(new(map.Keys, index.Id, index.Definition), at);
        if (written.IsEmpty)
        {
            return null;
        }

        foreach (KeyRange[] some in written.Unindexed.Chunk(100))
        {
            KeyValue?[] records = await reader
                .GetManyAsync(some.Select(key => key.Start.ToArray()), at, ct)
                .ConfigureAwait(false);
            for (int i = 0; i < some.Length; i++)
            {
                written = written.With(
                    some[i],
                    records[i] is { } record ? written.EntriesOf(record.Key, record.Value) : []
                );
            }
        }

        ReadOnlyMemory<byte> unknown = written.Added.In(map.Keys.Unknown(index.Id)).FirstOrDefault();
        return unknown.IsEmpty ? new(map, index, written) : throw IndexErrors.UnknownValue(map, index, unknown);
    }

    /// <summary>Returns the number of right entries in a range.</summary>
    /// <param name="reader">The reader of the query. It has counted the range, which protects the entries in it.</param>
    /// <param name="query">The first page of the range, at the revision of that count.</param>
    /// <param name="stored">The number of stored entries in the range.</param>
    /// <param name="ct">Stops the reading.</param>
    public async ValueTask<long> CountAsync(Reader reader, RangeQuery query, long stored, CancellationToken ct)
    {
        long outdated = stored == 0 ? 0 : await CountOutdatedAsync(reader, query, stored, ct).ConfigureAwait(false);
        return stored - outdated + written.Added.CountIn(query.Range);
    }

    /// <summary>
    /// Returns the page of stored index entries that <paramref name="query"/> has read, with the outdated ones replaced
    /// by the right ones. The result is lazy, because a caller may want only the first of a thousand new entries.
    /// </summary>
    public IEnumerable<KeyValue> Correct(RangeQuery query, RangeResult step)
    {
        bool isDescending = query.SortOrder == SortOrder.Descend;
        int direction = isDescending ? -1 : 1;
        Queue<KeyValue> stored = new(step.KeyValues.Where(entry => !IsOutdated(entry)));
        foreach (ReadOnlyMemory<byte> added in written.Added.In(new RangeMerge(query, []).Seen(step), isDescending))
        {
            while (stored.TryPeek(out KeyValue? next) && direction * ByteOrder.Instance.Compare(next.Key, added) < 0)
            {
                yield return stored.Dequeue();
            }

            yield return new KeyValue(added, default, default, default, 0, LeaseId.None);
        }

        foreach (KeyValue entry in stored)
        {
            yield return entry;
        }
    }

    /// <summary>
    /// Counts the outdated entries of a range. It reads the replaced records or the range, whichever has fewer keys.
    /// </summary>
    private async ValueTask<long> CountOutdatedAsync(Reader reader, RangeQuery query, long stored, CancellationToken ct)
    {
        bool readsRecords = written.Unread.Count < stored;
        if (readsRecords && await OldEntries.TryReadAsync(reader, written, ct).ConfigureAwait(false) is { } known)
        {
            reader.Keep(known);
            return known.Removed.CountIn(query.Range);
        }

        return await Scan.PairsAsync(reader.Unprotected(), query with { KeysOnly = true }, ct)
            .LongCountAsync(IsOutdated, ct)
            .ConfigureAwait(false);
    }

    private bool IsOutdated(KeyValue entry)
    {
        ReadOnlyMemory<byte> record = index is null
            ? entry.Key
            : map.Keys.Record(index.Definition.Split(entry.Key).Id.Span);
        return written.Replaces(KeyRange.Single(record));
    }
}
