using Loom.Core.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>Runs a range query as late versions of etcd 3.5 do, including their quirks.</summary>
/// <remarks>
/// <list type="bullet">
/// <item>The count ignores the limit and the filters.</item>
/// <item>A filter, or a sort by anything but the key, looks at all keys before the limit is applied.</item>
/// <item>A sort target without an order sorts ascending, but only those keys that the limit has let through in key
/// order.</item>
/// </list>
/// </remarks>
internal static class RangeRule
{
    /// <summary>
    /// Returns FutureRevision or Compacted if a query cannot read this revision, or else 0. For a query inside a
    /// transaction, <see cref="TransactionRule"/> checks that.
    /// </summary>
    public static LoomErrorCode CheckRevision(long revision, IReadState state)
    {
        if (revision > state.Revision)
        {
            return LoomErrorCode.FutureRevision;
        }

        long at = revision <= 0 ? state.Revision : revision;
        return at < state.CompactRevision ? LoomErrorCode.Compacted : 0;
    }

    /// <summary>Runs a query whose revision was checked.</summary>
    public static RangeResult Run<TState>(RangeQuery query, TState state)
        where TState : IReadState
    {
        if (query.Source != RangeSource.Keys)
        {
            return query.Source switch
            {
                RangeSource.Catalog => CatalogReads.Indexes(query.Range, state),
                RangeSource.Shapes => CatalogReads.Shapes(query.Range, state),
                _ => IndexReads.Run(query, state),
            };
        }

        Revision revision = new(state.Revision);
        if (query.CountOnly)
        {
            return new RangeResult
            {
                Revision = revision,
                TotalCount = state.Count(query.Range, query.Revision.Number),
            };
        }

        if (FirstByRevision.CanRun(query) && state is ReadView published)
        {
            return new FirstByRevision(query, published).Run();
        }

        if (IsChosen(query))
        {
            return RunChosen(query, OrderOf(query), query.IsFiltered, state);
        }

        if (IsGet(query))
        {
            return ResultOfGet(state.Find(query.Range.Start, query.Revision.Number), state.Revision);
        }

        List<KeyValue> pairs = [];
        bool isAll = RangeReads.InKeyOrder(query, state, pairs);
        long count = isAll || query.SkipsCount ? pairs.Count : state.Count(query.Range, query.Revision.Number);
        return new RangeResult
        {
            Revision = revision,
            KeyValues = pairs,
            HasMore = query.SkipsCount ? !isAll : count > pairs.Count,
            TotalCount = count,
        };
    }

    /// <summary>
    /// Returns whether a query must filter or sort the keys of its range, and cannot simply take them in key order.
    /// </summary>
    public static bool IsChosen(RangeQuery query) =>
        query.SortTarget != SortTarget.Key
        || query.SortOrder is not (SortOrder.None or SortOrder.Ascend or SortOrder.Descend)
        || query.IsFiltered;

    /// <summary>Returns whether a query asks for one key with its value, and nothing else.</summary>
    public static bool IsGet(RangeQuery query) =>
        query is { Range.IsSingle: true, KeysOnly: false, CountOnly: false } && !IsChosen(query);

    public static RangeResult ResultOfGet(KeyValue? pair, long revision) =>
        new()
        {
            Revision = new Revision(revision),
            KeyValues = pair is null ? [] : [pair],
            TotalCount = pair is null ? 0 : 1,
        };

    private static SortOrder OrderOf(RangeQuery query) =>
        query.SortTarget != SortTarget.Key && query.SortOrder == SortOrder.None ? SortOrder.Ascend : query.SortOrder;

    /// <summary>
    /// Filters, sorts and limits the keys by what the index knows, and then reads only the records that are left.
    /// </summary>
    private static RangeResult RunChosen<TState>(RangeQuery query, SortOrder order, bool isFiltered, TState state)
        where TState : IReadState
    {
        bool fetchesAll = query.Limit <= 0 || query.SortOrder != SortOrder.None || isFiltered;

        // Fetching one key more than the limit shows whether there are more. A limit of long.MaxValue would overflow.
        long limit =
            fetchesAll ? 0
            : query.Limit == long.MaxValue ? query.Limit
            : query.Limit + 1;
        bool isByValue = query.SortTarget == SortTarget.Value && order != SortOrder.None;
        RangeQuery reading = isByValue ? query with { KeysOnly = false } : query;
        (List<ChosenKey> chosen, long visited) = RangeReads.Choose(reading, limit, state);
        long count = limit > 0 && visited >= limit ? state.Count(query.Range, query.Revision.Number) : visited;
        if (isFiltered)
        {
            chosen.RemoveAll(key => !Passes(query, key.Head));
        }

        List<KeyValue> pairs = [];
        bool more = query.Limit > 0 && chosen.Count > query.Limit;
        if (isByValue)
        {
            // Only the values themselves give this order, so all of them must be read and held.
            RangeReads.Read(reading, chosen, state, pairs);
            SortByValue(order, pairs);
            Cut(query, pairs);
            RangeReads.StripIf(query.KeysOnly, pairs);
        }
        else
        {
            IEnumerable<ChosenKey> sorted = Sort(query.SortTarget, order, chosen);
            RangeReads.Read(
                reading,
                query.Limit > 0 ? sorted.Take((int)Math.Min(query.Limit, chosen.Count)) : sorted,
                state,
                pairs
            );
        }

        return new RangeResult
        {
            Revision = new Revision(state.Revision),
            KeyValues = pairs,
            HasMore = more,
            TotalCount = count,
        };
    }

    private static bool Passes(RangeQuery query, in KeyHead head) =>
        (query.MinModRevision.Number == 0 || head.At.Main >= query.MinModRevision.Number)
        && (query.MaxModRevision.Number == 0 || head.At.Main <= query.MaxModRevision.Number)
        && (query.MinCreateRevision.Number == 0 || head.Create >= query.MinCreateRevision.Number)
        && (query.MaxCreateRevision.Number == 0 || head.Create <= query.MaxCreateRevision.Number);

    private static void Cut(RangeQuery query, List<KeyValue> found)
    {
        if (query.Limit > 0 && found.Count > query.Limit)
        {
            found.RemoveRange((int)query.Limit, found.Count - (int)query.Limit);
        }
    }

    // etcd's sort is unstable, so any order of ties is right. We break ties by key, so that every replica returns the
    // same.
    private static IEnumerable<ChosenKey> Sort(SortTarget target, SortOrder order, List<ChosenKey> chosen)
    {
        if (
            order is not (SortOrder.Ascend or SortOrder.Descend)
            || (target == SortTarget.Key && order == SortOrder.Ascend)
        )
        {
            return chosen;
        }

        // Sort the numbers and not the chosen keys, which are expensive to move.
        int sign = order == SortOrder.Ascend ? 1 : -1;
        (long Number, int Place)[] places = new (long Number, int Place)[chosen.Count];
        for (int i = 0; i < places.Length; i++)
        {
            places[i] = (sign * NumberOf(target, chosen[i].Head, i), i);
        }

        Array.Sort(places);
        return places.Select(key => chosen[key.Place]);
    }

    private static void SortByValue(SortOrder order, List<KeyValue> pairs)
    {
        if (order is SortOrder.Ascend or SortOrder.Descend)
        {
            int sign = order == SortOrder.Ascend ? 1 : -1;
            pairs.Sort(
                (x, y) =>
                {
                    int by = sign * x.Value.Span.SequenceCompareTo(y.Value.Span);
                    return by != 0 ? by : x.Key.Span.SequenceCompareTo(y.Key.Span);
                }
            );
        }
    }

    private static long NumberOf(SortTarget target, in KeyHead head, int place) =>
        target switch
        {
            SortTarget.Version => head.Version,
            SortTarget.Create => head.Create,
            SortTarget.Mod => head.At.Main,
            _ => place,
        };
}
