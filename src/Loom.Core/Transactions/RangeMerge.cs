namespace Loom.Core.Transactions;

/// <summary>
/// Plans one range read of a transaction's function: what to fetch from the store, and how to merge the response with
/// the function's own writes (rule X2).
/// </summary>
/// <param name="query">What the function asked for. With a limit, the read ends one key after the limit, and the count
/// includes no key beyond that one.</param>
/// <param name="writes">The earlier writes of the function to the range.</param>
internal readonly struct RangeMerge(RangeQuery query, Operation[] writes)
{
    /// <summary>
    /// Whether the query only counts keys and the transaction has not written to its range, so that the store can count
    /// and no key needs to be fetched.
    /// </summary>
    private bool OnlyCounts => query is { CountOnly: true, Range.IsSingle: false } && writes.Length == 0;

    /// <summary>
    /// Returns the query to send to the store for a transaction's range read. Its limit leaves room for the keys that
    /// the transaction has deleted.
    /// </summary>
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

    /// <summary>Returns the number of stored keys in the range that <see cref="Seen"/> returns.</summary>
    public long CountSeen(RangeResult stored) => OnlyCounts ? stored.TotalCount : stored.KeyValues.Count;

    /// <summary>
    /// Returns the part of the queried range that the store's response covers. A limit may have ended the response
    /// early.
    /// </summary>
    public KeyRange Seen(RangeResult stored)
    {
        if (!stored.HasMore)
        {
            return query.Range;
        }

        ReadOnlyMemory<byte> last = stored.KeyValues[^1].Key;
        return query.SortOrder == SortOrder.Descend
            ? query.Range with
            {
                Start = last,
            }
            : query.Range with
            {
                End = (byte[])[.. last.Span, 0],
            };
    }

    /// <summary>
    /// Returns the result of a range read as the transaction sees it: the keys in <paramref name="stored"/>, with the
    /// transaction's own writes applied.
    /// </summary>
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
        if (query.CountOnly)
        {
            pairs = [];
        }
        else if (more)
        {
            pairs = [.. pairs.Take((int)query.Limit)];
        }

        return new RangeResult
        {
            Revision = new Revision(revision),
            KeyValues = query.KeysOnly ? [.. pairs.Select(pair => pair with { Value = default })] : pairs,
            HasMore = more,
            TotalCount = count,
        };
    }
}
