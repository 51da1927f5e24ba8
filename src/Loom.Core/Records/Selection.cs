namespace Loom.Store.Records;

/// <summary>What a query reads: a range of the records of a map, or of the entries of one of its indexes.</summary>
/// <param name="Writer">Where a delete of these records goes.</param>
/// <param name="Map">The map.</param>
/// <param name="Index">The index, or null for the order of the keys.</param>
internal sealed record Selection<TKey, TValue>(Writer Writer, MapLayout<TKey, TValue> Map, IndexLayout? Index)
{
    public Reader Reader { get; init; } = new(Writer.Store);

    public string Prefix => Index is null ? Map.RecordPrefix : $"{Map.Name}/i/{Index.Id}/";

    public KeyRange Range { get; init; }

    public bool IsDescending { get; init; }

    /// <summary>Which of the range's records count. Null takes all.</summary>
    public Func<TValue, bool>? Filter { get; init; }

    public ReadConsistency Consistency { get; init; } = ReadConsistency.Linearizable;

    /// <summary>The revision to read; 0: the newest that the consistency gives.</summary>
    public Revision At { get; init; }

    /// <summary>A read by a lease waits only for its own keys (G7), and the revision must be as fresh for all later steps.</summary>
    public ReadConsistency FirstStepConsistency =>
        At.Number > 0 ? ReadConsistency.AtLeast(At)
        : Consistency.IsLinearizable ? Consistency with { Scope = Scope }
        : Consistency;

    /// <summary>All keys that the query may read. A record may change while its entry of the index stays.</summary>
    private KeyRange[] Scope =>
        Index is null ? [Range] : [Range, Map.Indexes.Keys.Records, Map.Indexes.Keys.IndexStates];

    /// <summary>The query of the first step.</summary>
    public RangeQuery Query(int keys) =>
        new(Range)
        {
            Revision = At,
            Limit = keys,

            // The key of an entry has the id of its record, so no entry is read from disk.
            KeysOnly = Index is not null,
            SortOrder = IsDescending ? SortOrder.Descend : SortOrder.None,
        };
}
