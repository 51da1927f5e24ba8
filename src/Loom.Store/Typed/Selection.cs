namespace Loom.Store.Typed;

/// <summary>What a query reads: a range of the records of a map, or of the entries of one of its indexes.</summary>
internal sealed record Selection<TKey, TValue>(Reader Reader, MapLayout<TKey, TValue> Map, IndexLayout<TValue>? Index)
{
    public string Prefix => Index?.Prefix ?? Map.RecordPrefix;

    public KeyRange Range { get; init; }

    public bool IsDescending { get; init; }

    public ReadConsistency Consistency { get; init; } = ReadConsistency.Linearizable;

    /// <summary>The revision to read; 0: the newest that the consistency gives.</summary>
    public Revision At { get; init; }

    /// <summary>All keys that the query may read. A record may change while its entry of the index stays.</summary>
    private KeyRange[] Scope =>
        Index is null ? [Range] : [Range, KeyRange.Prefix(Map.RecordPrefix), KeyRange.Single(Map.DefinitionKey)];

    /// <summary>Waits until this replica may respond, and returns the revision to read.</summary>
    public async ValueTask<Revision> PinAsync(CancellationToken ct)
    {
        ReadConsistency consistency =
            At.Number > 0
                ? ReadConsistency.AtLeast(At)
                : await Reader.CoverAsync(Consistency, Scope, ct).ConfigureAwait(false);
        RangeResult now = await Reader
            .RangeAsync(new RangeQuery(KeyRange.Single(Range.Start)) { CountOnly = true }, consistency, ct)
            .ConfigureAwait(false);
        Revision at = At.Number > 0 ? At : now.Revision;
        if (Index is not null)
        {
            IndexCheck.Require(Map, Index, Reader, at.Number, ct);
        }

        return at;
    }

    public IEnumerable<KeyValue> Pairs(Revision at, int expected) =>
        Scan.Pairs(Reader, Range, at.Number, IsDescending, expected);

    /// <summary>The record of a pair of the range. Null: the pair is a stale entry of an index.</summary>
    /// <param name="pair">A record, or an entry of the index.</param>
    /// <param name="at">The revision of the pair.</param>
    /// <param name="bytes">About the size of the value.</param>
    public LoomRecord<TKey, TValue>? Read(KeyValue pair, Revision at, out int bytes)
    {
        string id = Index is null ? Map.IdOf(pair) : KeyText.Of(pair.Value);
        KeyValue? record = Index is null ? pair : Reader.GetAt(Map.KeyOf(id), at.Number);
        bytes = record is null ? 0 : Chunks.LengthOf(record.Value);
        if (record is null)
        {
            return null;
        }

        // A write over an unreadable record leaves its entries behind. They must not give wrong records.
        TValue value = Map.ReadValue(Reader, id, record, at.Number);
        return Index is null || Index.EntriesOfStored(id, value).Contains(KeyText.Of(pair.Key))
            ? new LoomRecord<TKey, TValue>(Map.ReadKey(id), value, record.ModRevision)
            : null;
    }
}
