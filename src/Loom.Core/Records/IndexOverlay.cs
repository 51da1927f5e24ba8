using Loom.Store.Model;

namespace Loom.Store.Records;

/// <summary>
/// Corrects the stored entries of an index for one query. Two kinds of records have entries that may be outdated: those that
/// are pending, and those that the query's transaction has written, because the store changes entries only at the commit.
/// Their stored entries are hidden, and the right ones are put in their place.
/// </summary>
/// <param name="keys">The map.</param>
/// <param name="index">The index.</param>
/// <param name="idParts">How many parts the keys of the map have.</param>
/// <param name="query">Its range and its direction count.</param>
internal sealed class IndexOverlay(MapKeys keys, IndexLayout index, int idParts, RangeQuery query)
{
    // By the key of the record. Null: the record must be read to know its values.
    private readonly Dictionary<KeyRange, IndexValues?> replaced = [];
    private readonly List<KeyRange> deletedRanges = [];
    private Queue<KeyValue> added = [];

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

    /// <summary>The right entries for one step of the range. Call it for each step, in their order.</summary>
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
                    // It has no value that a query could ask for. One that reaches its old entries reports it, and the others go on.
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
