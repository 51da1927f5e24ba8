using Loom.Store.Model;

namespace Loom.Store.Records;

/// <summary>
/// Corrects, for one query, the stored index entries that are outdated because their records were written without the
/// index, or by the query's own transaction (rule X7).
/// </summary>
/// <remarks>
/// Two kinds of records may have outdated entries: pending records, which were written without this index, and records
/// that the query's own transaction has written, because the store changes entries only at the commit. The overlay
/// hides their stored entries, and merges the right ones into each step of the query.
/// </remarks>
/// <param name="keys">The map.</param>
/// <param name="index">The index.</param>
/// <param name="idParts">How many parts the keys of the map have.</param>
/// <param name="query">The query, of which only the range and the direction are used.</param>
internal sealed class IndexOverlay(MapKeys keys, IndexLayout index, int idParts, RangeQuery query)
{
    // The right values of each record whose stored entries are hidden, by the record's key. A null means that the
    // record must still be read.
    private readonly Dictionary<KeyRange, IndexValues?> replaced = [];
    private readonly List<KeyRange> deletedRanges = [];
    private Queue<KeyValue> added = [];

    /// <summary>
    /// Computes the right index entries for the records whose stored ones may be outdated: those that
    /// <paramref name="marks"/> names as written without this index, and those that the transaction has written.
    /// </summary>
    /// <returns>Whether any entry needs a correction.</returns>
    public async ValueTask<bool> ReadAsync(
        Reader reader,
        IReadOnlyList<KeyValue> marks,
        Revision at,
        CancellationToken ct
    )
    {
        Operation[] writes = reader.OwnWritesAt(keys.Records, at);
        if (marks.Count + writes.Length == 0)
        {
            return false;
        }

        int markLength = keys.Pending(index.Id, []).Length;
        foreach (KeyValue mark in marks)
        {
            replaced[KeyRange.Single(keys.Record(mark.Key.Span[markLength..]))] = null;
        }

        Array.ForEach(writes, Apply);
        await ReadUnknownAsync(reader, at, ct).ConfigureAwait(false);
        added = new(Sorted(replaced.SelectMany(one => EntriesOf(keys.IdOf(one.Key.Start), one.Value!))));
        return true;
    }

    /// <summary>
    /// Returns one page of stored index entries, with the outdated ones replaced by the right ones. Call it once for
    /// each page, in their order.
    /// </summary>
    public IReadOnlyList<KeyValue> Correct(RangeResult step)
    {
        List<KeyValue> entries =
        [
            .. step.KeyValues.Where(entry => !IsReplaced(keys.Record(MapKeys.IdInEntry(entry.Key.Span, idParts)))),
        ];
        while (added.TryPeek(out KeyValue? next) && !(step.HasMore && Order(next, step.KeyValues[^1]) > 0))
        {
            entries.Add(added.Dequeue());
        }

        return Sorted(entries);
    }

    private bool IsReplaced(byte[] record) =>
        replaced.ContainsKey(KeyRange.Single(record)) || deletedRanges.Exists(range => range.Contains(record));

    private void Apply(Operation write)
    {
        if (write is PutOperation put)
        {
            replaced[KeyRange.Single(put.Key)] = IndexedValues.Read(put.IndexedValues)?.Indexes.Find(index.Id);
        }
        else if (write is DeleteOperation { Range: { IsSingle: true } key })
        {
            replaced[key] = new(index.Id, []);
        }
        else if (write is DeleteOperation { Range: var range })
        {
            deletedRanges.Add(range);
            replaced.Keys.Where(key => range.Contains(key.Start.Span)).ToList().ForEach(key => replaced.Remove(key));
        }
    }

    private async ValueTask ReadUnknownAsync(Reader reader, Revision at, CancellationToken ct)
    {
        foreach (KeyRange[] some in replaced.Where(one => one.Value is null).Select(one => one.Key).ToList().Chunk(100))
        {
            KeyValue?[] records = await reader
                .GetManyAsync(some.Select(key => key.Start.ToArray()), at, ct)
                .ConfigureAwait(false);
            for (int i = 0; i < some.Length; i++)
            {
                try
                {
                    replaced[some[i]] = records[i] is { } record ? index.ValuesOf(record) : new(index.Id, []);
                }
                catch (LoomException error) when (IndexLayout.HasNoValues(error))
                {
                    // The record has no value that a query could ask for, so its old entries stay. A query that reaches
                    // them reports the error, and other queries go on.
                    replaced.Remove(some[i]);
                }
            }
        }
    }

    private IEnumerable<KeyValue> EntriesOf(ReadOnlyMemory<byte> id, IndexValues values) =>
        values
            .Values.Select(value => keys.Entry(index.Id, value.Span, id.Span))
            .Where(key => query.Range.Contains(key))
            .Select(key => new KeyValue(key, default, default, default, 0, LeaseId.None));

    private List<KeyValue> Sorted(IEnumerable<KeyValue> entries) =>
        [.. entries.Order(Comparer<KeyValue>.Create(Order))];

    private int Order(KeyValue one, KeyValue other) =>
        one.Key.Span.SequenceCompareTo(other.Key.Span) * (query.SortOrder == SortOrder.Descend ? -1 : 1);
}
