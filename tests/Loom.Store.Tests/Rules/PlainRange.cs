namespace Loom.Store.Tests.Rules;

/// <summary>
/// What a query answers, said plainly: all pairs of the range are there, and are filtered, sorted and cut.
/// <c>RangeRule</c> must agree, which reads only what it needs.
/// </summary>
internal static class PlainRange
{
    /// <param name="query">The query.</param>
    /// <param name="all">All pairs of its range at its revision, in key order.</param>
    public static (List<KeyValue> Pairs, bool More, long Count) Run(RangeQuery query, IReadOnlyList<KeyValue> all)
    {
        if (query.CountOnly)
        {
            return ([], false, all.Count);
        }

        bool isFiltered =
            (
                query.MinModRevision.Number
                | query.MaxModRevision.Number
                | query.MinCreateRevision.Number
                | query.MaxCreateRevision.Number
            ) != 0;
        bool fetchesAll = query.Limit <= 0 || query.SortOrder != SortOrder.None || isFiltered;
        IEnumerable<KeyValue> found = fetchesAll ? all : all.Take((int)query.Limit + 1);
        found = found.Where(pair =>
            (query.MinModRevision.Number == 0 || pair.ModRevision >= query.MinModRevision)
            && (query.MaxModRevision.Number == 0 || pair.ModRevision <= query.MaxModRevision)
            && (query.MinCreateRevision.Number == 0 || pair.CreateRevision >= query.MinCreateRevision)
            && (query.MaxCreateRevision.Number == 0 || pair.CreateRevision <= query.MaxCreateRevision)
        );
        SortOrder order =
            query.SortTarget != SortTarget.Key && query.SortOrder == SortOrder.None
                ? SortOrder.Ascend
                : query.SortOrder;
        int sign = order switch
        {
            SortOrder.Ascend => 1,
            SortOrder.Descend => -1,
            _ => 0,
        };

        // LINQ's order is stable: equals stay in key order.
        List<KeyValue> pairs =
        [
            .. found.OrderBy(pair => pair, Comparer<KeyValue>.Create((x, y) => sign * Compare(query.SortTarget, x, y))),
        ];
        bool more = query.Limit > 0 && pairs.Count > query.Limit;
        return (
            [
                .. pairs
                    .Take(more ? (int)query.Limit : pairs.Count)
                    .Select(pair => query.KeysOnly ? pair with { Value = default } : pair),
            ],
            more,
            all.Count
        );
    }

    private static int Compare(SortTarget target, KeyValue x, KeyValue y) =>
        target switch
        {
            SortTarget.Version => x.Version.CompareTo(y.Version),
            SortTarget.Create => x.CreateRevision.Number.CompareTo(y.CreateRevision.Number),
            SortTarget.Mod => x.ModRevision.Number.CompareTo(y.ModRevision.Number),
            SortTarget.Value => x.Value.Span.SequenceCompareTo(y.Value.Span),
            _ => x.Key.Span.SequenceCompareTo(y.Key.Span),
        };
}
