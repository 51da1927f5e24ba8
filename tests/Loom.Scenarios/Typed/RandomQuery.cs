using System.Linq.Expressions;

namespace Loom.Scenarios.Typed;

/// <summary>
/// A query over the rows of <see cref="RandomTransactions"/>. It is drawn from a seed, so a step need only carry that
/// seed. The store runs it in the application, and LINQ to Objects runs it in the checker.
/// </summary>
internal sealed class RandomQuery
{
    private static readonly Expression<Func<int, Row, int>>[] Numbers =
    [
        (key, row) => key,
        (key, row) => row.Group,
        (key, row) => (key % 4) - row.Group,
    ];

    private readonly Expression<Func<int, Row, bool>>[] filters;
    private readonly Expression<Func<int, Row, int>> sortKey;
    private readonly Expression<Func<int, Row, int>> summand;
    private readonly bool isDescending;
    private readonly int skip;
    private readonly int take;
    private readonly Result result;

    public RandomQuery(int seed)
    {
        Random random = new(seed);
        filters = [.. Enumerable.Range(0, random.Next(3)).Select(_ => DrawFilter(random))];
        sortKey = Numbers[random.Next(Numbers.Length)];
        summand = Numbers[random.Next(Numbers.Length)];
        isDescending = random.Next(2) == 0;
        result = random.GetItems(Enum.GetValues<Result>(), 1)[0];
        skip = result == Result.List ? random.Next(3) : 0;
        take = random.Next(1, RandomTransactions.Keys);
    }

    private enum Result
    {
        List,
        Page,
        Count,
        Sum,
    }

    /// <summary>Runs the query in the caller's transaction, or at the revision that <paramref name="rows"/> names.</summary>
    public async Task<string[]> RunAsync(LoomQuery<int, Row> rows) =>
        result switch
        {
            Result.Count => [$"{await Filter(rows).CountAsync()}"],
            Result.Sum => [$"{await Filter(rows).Select(summand).SumAsync()}"],
            Result.Page => [.. (await Sort(rows).ToPageAsync(take)).Items],
            _ => await Sort(rows).Skip(skip).Take(take).ToArrayAsync(),
        };

    /// <summary>Runs the query outside a transaction, and returns its result with the revision that it has read.</summary>
    public async Task<(string[] Seen, Revision At)> RunAloneAsync(LoomMap<int, Row> rows)
    {
        // Only a page tells its revision.
        if (result == Result.Page)
        {
            Page<string> page = await Sort(rows).ToPageAsync(take);
            return ([.. page.Items], page.Revision);
        }

        Revision at = await rows.Store.ReadBarrierAsync();
        return (await RunAsync(rows.AtRevision(at)), at);
    }

    /// <summary>Returns what the query must find among these rows, which are in the order of their keys.</summary>
    public string[] Expect(IEnumerable<KeyValuePair<int, Row>> rows)
    {
        foreach (Expression<Func<int, Row, bool>> filter in filters)
        {
            rows = rows.Where(Compile(filter));
        }

        // These sorts are stable, so ties stay in the order of their keys.
        IEnumerable<KeyValuePair<int, Row>> sorted = isDescending
            ? rows.OrderByDescending(Compile(sortKey))
            : rows.OrderBy(Compile(sortKey));
        return result switch
        {
            Result.Count => [$"{rows.Count()}"],
            Result.Sum => [$"{rows.Sum(Compile(summand))}"],
            _ => [.. sorted.Skip(skip).Take(take).Select(row => $"{row.Key}={row.Value.Stamp}")],
        };
    }

    private static Expression<Func<int, Row, bool>> DrawFilter(Random random)
    {
        int group = random.Next(RandomTransactions.Groups);
        List<int> groups = [group, random.Next(RandomTransactions.Groups)];
        int bound = random.Next(RandomTransactions.Keys);
        List<int> keys = [bound, random.Next(RandomTransactions.Keys), random.Next(2)];
        string digits = $"{random.Next(10)}";
        Expression<Func<int, Row, bool>>[] all =
        [
            (key, row) => row.Group == group,
            (key, row) => row.Group != group,
            (key, row) => row.Group >= group,
            (key, row) => groups.Contains(row.Group),
            (key, row) => key >= bound,
            (key, row) => key < bound,
            (key, row) => keys.Contains(key),
            (key, row) => key < bound || row.Group == group,
            (key, row) => !row.Stamp.EndsWith(digits, StringComparison.Ordinal),
        ];
        return all[random.Next(all.Length)];
    }

    private static Func<KeyValuePair<int, Row>, T> Compile<T>(Expression<Func<int, Row, T>> lambda)
    {
        Func<int, Row, T> compiled = lambda.Compile(preferInterpretation: true);
        return row => compiled(row.Key, row.Value);
    }

    private LoomQuery<int, Row> Filter(LoomQuery<int, Row> rows) =>
        filters.Aggregate(rows, (query, filter) => query.Where(filter));

    private LoomQuery<string> Sort(LoomQuery<int, Row> rows)
    {
        LoomQuery<int, Row> sorted = isDescending
            ? Filter(rows).OrderByDescending(sortKey)
            : Filter(rows).OrderBy(sortKey);
        return sorted.Select((key, row) => $"{key}={row.Stamp}");
    }
}
