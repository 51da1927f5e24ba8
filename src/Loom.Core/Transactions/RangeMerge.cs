namespace Loom.Store.Transactions;

/// <summary>One read of a function: what to fetch from the store, and the result with the function's own writes (X2).</summary>
/// <param name="query">With a limit, the read ends one key later, and the count includes no key behind that.</param>
/// <param name="writes">The earlier writes of the function to the range.</param>
internal readonly struct RangeMerge(RangeQuery query, Operation[] writes)
{
    public RangeQuery ToFetch()
    {
        // One key more than the limit tells whether there are more. Own deletes may hide some of those that are read.
        long limit = ReadSet.MaxConditions + 1;
        if (query is { CountOnly: false, Limit: > 0 } && OwnWrites.MostDeleted(writes) is { } deleted)
        {
            limit = Math.Min(limit, Math.Min(query.Limit, limit) + 1 + deleted);
        }

        return query with
        {
            Limit = limit,
            CountOnly = false,
            KeysOnly = query.KeysOnly || query.CountOnly,
        };
    }

    /// <summary>The part of the range that a read with a limit has seen.</summary>
    public KeyRange Seen(RangeResult stored) =>
        !stored.HasMore ? query.Range
        : query.SortOrder == SortOrder.Descend ? query.Range with { Start = stored.KeyValues[^1].Key }
        : query.Range with { End = (byte[])[.. stored.KeyValues[^1].Key.Span, 0] };

    public RangeResult ResultOf(RangeResult stored, long revision)
    {
        if (writes.Length == 0)
        {
            return Shape(query, stored.KeyValues, revision);
        }

        List<KeyValue> pairs = OwnWrites.Apply(writes, Seen(stored), stored.KeyValues);
        if (query.SortOrder == SortOrder.Descend)
        {
            pairs.Reverse();
        }

        return Shape(query, pairs, revision);
    }

    private static RangeResult Shape(RangeQuery query, IReadOnlyList<KeyValue> pairs, long revision)
    {
        bool more = !query.CountOnly && query.Limit > 0 && pairs.Count > query.Limit;
        long count = more ? query.Limit + 1 : pairs.Count;
        pairs =
            query.CountOnly ? []
            : more ? [.. pairs.Take((int)query.Limit)]
            : pairs;
        return new RangeResult
        {
            Revision = new Revision(revision),
            KeyValues = query.KeysOnly ? [.. pairs.Select(pair => pair with { Value = default })] : pairs,
            HasMore = more,
            TotalCount = count,
        };
    }
}
