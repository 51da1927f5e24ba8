using System.Security.Cryptography;
using Loom.Core.Model;

namespace Loom.Core.Records;

/// <summary>
/// Finds the records of a query for <c>UpdateInStepsAsync</c>, in the order of the map's keys. A record never moves in
/// that order, so the update meets it once. In an index it may move, or have several entries.
/// </summary>
/// <remarks>
/// An index only tells which records are worth reading. Whether a record matches is decided on the value that its step
/// reads. If the index has too many entries in the range to keep their keys in memory, all records are read.
/// </remarks>
internal sealed class UpdateTargets<TKey, TValue>(Selection<TKey, TValue> selection)
{
    private const int MaxListed = 50_000;

    /// <summary>The max number of listed records in a step. One request fetches them, and their size is not known before.</summary>
    private const int MaxListedInStep = 100;

    // The keys of the records that the index has named, in their order. It is null if a whole range is read.
    private List<ReadOnlyMemory<byte>>? listed;

    /// <summary>The index of the query, or null.</summary>
    public IndexLayout? Index => selection.Index;

    private MapKeys Keys => selection.Map.Indexes.Keys;

    /// <summary>
    /// Returns a hash of the query's index and range. It leaves out the definition of the index, which a later release
    /// may change.
    /// </summary>
    public string Hash()
    {
        int shared = KeyText.Bytes(selection.Prefix).Length - 1;
        byte[] parts = PackedParts.Write([
            KeyText.Bytes(Index?.Name ?? ""),
            selection.Range.Start[shared..].ToArray(),
            selection.Range.End[shared..].ToArray(),
        ]);
        return Convert.ToHexStringLower(SHA256.HashData(parts).AsSpan(0, 8));
    }

    /// <summary>Finds the records that the update has still to read.</summary>
    /// <param name="position">The id of the last record that it has passed, or null.</param>
    /// <param name="ct">Stops the reading.</param>
    /// <returns>A range of keys that holds these records, and their number.</returns>
    public async Task<(KeyRange Range, long Count)> FindAsync(byte[]? position, CancellationToken ct)
    {
        KeyRange range = Index is null ? selection.Range : Keys.Records;
        if (position is not null)
        {
            range = Scan.Behind(range, Keys.Record(position), isDescending: false);
        }

        listed = Index is null ? null : await TryListAsync(range, ct).ConfigureAwait(false);
        if (listed is not null)
        {
            return (range, listed.Count);
        }

        // The range ends with the record that is the last one now. Otherwise steady inserts could keep the update running.
        RangeQuery last = new(range)
        {
            KeysOnly = true,
            Limit = 1,
            SortOrder = SortOrder.Descend,
        };
        RangeResult read = await selection
            .Writer.Store.RangeAsync(last, ReadConsistency.Local, ct)
            .ConfigureAwait(false);
        return read.KeyValues is [var record]
            ? (range with { End = (byte[])[.. record.Key.Span, 0] }, read.TotalCount)
            : (range, 0);
    }

    /// <summary>Reads the first records in a part of the range that <see cref="FindAsync"/> has returned.</summary>
    /// <returns>The records, and the key behind which the next page starts. That key is null on the last page.</returns>
    public async ValueTask<(IReadOnlyList<KeyValue> Records, ReadOnlyMemory<byte>? Last)> ReadAsync(
        Reader reader,
        KeyRange rest,
        int limit,
        CancellationToken ct
    )
    {
        if (listed is null)
        {
            RangeResult page = await Scan.StepAsync(reader, new(rest) { Limit = limit }, ReadConsistency.Local, ct)
                .ConfigureAwait(false);
            return (page.KeyValues, page.HasMore ? page.KeyValues[^1].Key : default(ReadOnlyMemory<byte>?));
        }

        int found = listed.BinarySearch(rest.Start, ByteOrder.Instance);
        int first = found < 0 ? ~found : found;
        int end = Math.Min(listed.Count, first + Math.Min(limit, MaxListedInStep));
        KeyValue?[] records = await reader
            .GetManyAsync(listed[first..end].Select(key => key.ToArray()), default, ct)
            .ConfigureAwait(false);
        return ([.. records.OfType<KeyValue>()], end < listed.Count ? listed[end - 1] : default(ReadOnlyMemory<byte>?));
    }

    /// <summary>Deserializes a record if it matches the query, and returns whether it does.</summary>
    public bool TryMatch(string id, KeyValue record, out TValue value)
    {
        if (Index is { } index && !HasEntryInRange(index, record))
        {
            value = default!;
            return false;
        }

        value = selection.Map.ReadValue(id, record);
        return selection.Filter?.Invoke(value) != false;
    }

    /// <summary>Returns the keys in a range of records that the index names, or null if it has too many entries.</summary>
    private async Task<List<ReadOnlyMemory<byte>>?> TryListAsync(KeyRange records, CancellationToken ct)
    {
        // One request reads all entries at one revision, so it misses no record that moves within the index.
        RangeQuery query = new(selection.Range)
        {
            KeysOnly = true,
            Limit = MaxListed,
            Source = RangeSource.Index,
        };
        IndexView view = await IndexView
            .OpenAsync(new(selection.Writer.Store), selection.Map.Indexes, Index, query, ReadConsistency.Local, ct)
            .ConfigureAwait(false);
        if (view.First.HasMore)
        {
            return null;
        }

        IEnumerable<ReadOnlyMemory<byte>> keys = view
            .First.KeyValues.Select(entry => new ReadOnlyMemory<byte>(
                Keys.Record(Index!.Definition.Split(entry.Key).Id.Span)
            ))
            .Where(key => records.Contains(key.Span));
        return [.. new SortedSet<ReadOnlyMemory<byte>>(keys, ByteOrder.Instance)];
    }

    /// <exception cref="LoomException">IndexNotBuilt, if a query of the index could miss this record (rule X7).</exception>
    private bool HasEntryInRange(IndexLayout index, KeyValue record)
    {
        ReadOnlyMemory<byte> id = Keys.IdOf(record.Key);
        ReadOnlyMemory<byte>[] values = index.Definition.ValuesOf(id.Span, record.Value, out Exception? misfit);
        if (misfit is not null || new IndexValues(values).IsUnknown)
        {
            byte[] entry = Keys.Entry(index.Id, MapKeys.UnknownValue.Span, id.Span);
            throw IndexErrors.UnknownValue(selection.Map.Indexes, index, entry);
        }

        bool isInRange = Array.Exists(values, value =>
            selection.Range.Contains(Keys.Entry(index.Id, value.Span, id.Span))
        );
        if (isInRange && selection.Map.IsOlder(record.Value))
        {
            _ = index.ValuesOf(record);
        }

        return isInRange;
    }
}
