namespace Loom.Store.Transactions;

/// <summary>One read of a function: what to fetch from the store, and the result with the function's own writes (X2).</summary>
/// <param name="query">With a limit, the read ends one key later, and the count includes no key behind that.</param>
/// <param name="writes">The earlier writes of the function to the range.</param>
internal readonly struct RangeMerge(RangeQuery query, Operation[] writes)
{
    /// <summary>The store can count the range by itself, so no key is fetched.</summary>
    private bool OnlyCounts => query is { CountOnly: true, Range.IsSingle: false } && writes.Length == 0;

    public RangeQuery ToFetch()
    {
        if (OnlyCounts)
        {
            return query with { Limit = 0 };
        }

        // One key more than the limit tells whether there are more. Own deletes may hide some of those that are read.
        long limit = 0;
        if (
            query is { CountOnly: false, Limit: > 0 and < int.MaxValue }
            && OwnWrites.MostDeleted(writes) is { } deleted
        )
        {
            limit = query.Limit + 1 + deleted;
        }

        return query with
        {
            Limit = limit,
            CountOnly = false,
            SkipsCount = true,
            KeysOnly = query.KeysOnly || query.CountOnly,
        };
    }

    /// <summary>How many stored keys the part of the range has that the read has seen.</summary>
    public long CountSeen(RangeResult stored) => OnlyCounts ? stored.TotalCount : stored.KeyValues.Count;

    /// <summary>The part of the range that a read with a limit has seen.</summary>
    public KeyRange Seen(RangeResult stored) =>
        !stored.HasMore ? query.Range
        : query.SortOrder == SortOrder.Descend ? query.Range with { Start = stored.KeyValues[^1].Key }
        : query.Range with { End = (byte[])[.. stored.KeyValues[^1].Key.Span, 0] };

    public RangeResult ResultOf(RangeResult stored, long revision)
    {
        if (OnlyCounts)
        {
            return stored with { Revision = new Revision(revision) };
        }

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
