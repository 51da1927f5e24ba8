using System.Linq.Expressions;
using Loom.Core.Model;
using Loom.Store.Rules;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Core.Tests.Queries;

/// <summary>Goal: where C# throws for an overflow or a division by zero, a query throws too, with any index (rule X7).</summary>
[OnEachStore]
internal sealed class ArithmeticTests
{
    private static readonly Sale Plain = new(Cents: 100, Count: 2, Price: 3m);

    /// <summary>Each is an index and a value for queries. The records of <see cref="Draw"/> make each fail now and then.</summary>
    private static readonly Expression<Func<Sale, decimal>>[] Values =
    [
        s => s.Cents / s.Count,
        s => s.Cents % s.Count,
        s => s.Price / s.Count,
        s => s.Count == 0 ? 0 : s.Cents / s.Count,
        s => (int)s.Price,
        s => (long)(s.Price * s.Price),
        s => checked(s.Cents * s.Count),
        s => checked(s.Cents - s.Count),
        s => checked(-s.Cents),
        s => checked((byte)s.Cents),
        s => checked((int)(s.Cents / (double)s.Count)),
        s => s.Cents * s.Count,
        s => Math.Abs(s.Cents),
        s => new DateTime(2000, 2, s.Count + 2).Day,
    ];

    [Test]
    public async Task A_total_that_overflows_or_divides_by_zero_throws_and_names_the_record()
    {
        LoomMap<int, Sale> sales = SuiteStore.Open().Map<int, Sale>("sales");
        await sales.FillAsync(Plain, new(50_000, 50_000, 1m), new(1, 0, 1m));

        await Assert.ThatAsync(
            () => sales.SumAsync(s => (long)checked(s.Cents * s.Count)),
            Throws.TypeOf<OverflowException>().With.Message.Contains("sales/r/").And.Message.Contains("01")
        );
        await Assert.ThatAsync(
            () => sales.AverageAsync(s => s.Cents / s.Count),
            Throws.TypeOf<DivideByZeroException>()
        );
        await Assert.ThatAsync(
            () => sales.GroupBy(s => s.Count).OrderBy(g => g.Count() / g.Key).Select(g => g.Key).ToListAsync(),
            Throws.TypeOf<DivideByZeroException>()
        );
        Assert.That(await sales.SumAsync(s => (long)s.Cents * s.Count), Is.EqualTo(2_500_000_200));
        Assert.That(await sales.Where(s => s.Count != 0).AverageAsync(s => s.Cents / s.Count), Is.EqualTo(25.5));
    }

    [Test]
    public async Task The_sum_of_a_list_in_a_record_never_wraps_around()
    {
        LoomMap<int, Basket> baskets = SuiteStore.Open().Map<int, Basket>("baskets");
        await baskets.FillAsync(new Basket([int.MaxValue, 1]), new Basket([1]));

        Assert.That(await baskets.CountAsync(b => b.Cents.Sum() > 1), Is.EqualTo(1));
        Assert.That(await baskets.SumAsync(b => (long)b.Cents.Sum()), Is.EqualTo(int.MaxValue + 2L));
        await Assert.ThatAsync(() => baskets.MaxAsync(b => b.Cents.Sum()), Throws.TypeOf<OverflowException>());
        await Assert.ThatAsync(
            () => baskets.Select(b => b.Cents.Sum()).ToListAsync(),
            Throws.TypeOf<OverflowException>()
        );
    }

    [Test]
    public async Task A_delete_and_an_update_whose_filter_fails_change_nothing()
    {
        LoomMap<int, Sale> sales = SuiteStore.Open().Map<int, Sale>("sales");
        await sales.FillAsync(Plain, new(1, 0, 1m));
        LoomQuery<int, Sale> odd = sales.Where(s => s.Cents / s.Count != 7);

        await Assert.ThatAsync(() => odd.ExecuteDeleteAsync(), Throws.TypeOf<DivideByZeroException>());
        await Assert.ThatAsync(() => odd.DeleteInStepsAsync(), Throws.TypeOf<DivideByZeroException>());
        await Assert.ThatAsync(
            () => odd.UpdateInStepsAsync(s => s with { Cents = 0 }, name: "clear"),
            Throws.TypeOf<DivideByZeroException>()
        );

        Assert.That(await sales.SumAsync(s => s.Cents), Is.EqualTo(101));
    }

    [Test]
    public async Task A_record_that_another_condition_rules_out_fails_nothing()
    {
        LoomMap<int, Sale> sales = SuiteStore.Open().Map<int, Sale>("sales");
        await sales.FillAsync(Plain, new(1, 0, 1m));

        Assert.That(await sales.CountAsync(s => s.Cents / s.Count > 1 && s.Count != 0), Is.EqualTo(1));
        Assert.That(await sales.CountAsync(s => s.Count == 0 || s.Cents / s.Count > 1), Is.EqualTo(2));
    }

    [Test]
    public async Task An_index_on_a_product_still_serves_its_sort_and_its_range()
    {
        LoomMap<int, Sale> sales = SuiteStore.Open().Map<int, Sale>("sales");
        sales.AddIndex("total", s => s.Price * s.Count);
        await sales.FillAsync(Enumerable.Range(0, 100).Select(i => Plain with { Count = i }));

        QueryExplanation sort = await sales.OrderByDescending(s => s.Price * s.Count).Take(3).ExplainAsync();
        QueryExplanation range = await sales.Where(s => s.Price * s.Count < 9).ExplainAsync();

        Assert.That(new[] { sort.RecordsRead, range.RecordsRead }, Is.All.AtMost(4));
    }

    [Test]
    [Needs(Need.TestStore)]
    public async Task A_server_that_does_not_check_arithmetic_leaves_it_to_the_caller()
    {
        ILoomStore store = SuiteStore.Open();
        await store.Map<int, Sale>("sales").FillAsync(Plain, new(1, 0, 1m));
        await using OlderServer older = new(store.Local());
        LoomMap<int, Sale> sales = older.Map<int, Sale>("sales");

        await Assert.ThatAsync(() => sales.SumAsync(s => s.Cents / s.Count), Throws.TypeOf<DivideByZeroException>());
        Assert.That(await sales.SumAsync(s => s.Price * s.Count), Is.EqualTo(6m));
    }

    [Test]
    public Task Random_queries_throw_where_LINQ_does() => CompareAsync(firstSeed: 0, rounds: Values.Length);

    [Test]
    [Category(Tier.Full)]
    [Needs(Need.TestStore)]
    public Task Many_more_random_queries_throw_where_LINQ_does() => CompareAsync(100, 300 * TestRun.Rounds);

    private static async Task CompareAsync(int firstSeed, int rounds)
    {
        ILoomStore store = SuiteStore.Open();
        HashSet<string> outcomes = [];
        for (int seed = firstSeed; seed < firstSeed + rounds; seed++)
        {
            Draws draw = new(seed);
            ScanStep.RecordsInStep.Value = draw.OneOf(1, 3, 1000);
            Expression<Func<Sale, decimal>> value = Values[seed % Values.Length];
            Sale[] records = [.. Enumerable.Range(0, 9).Select(_ => Draw(draw))];
            LoomMap<int, Sale> bare = store.Map<int, Sale>($"sales{seed}");
            LoomMap<int, Sale> indexed = store.Map<int, Sale>($"sales{seed}");
            indexed.AddIndex("value", value);
            indexed.AddIndex("cents", s => s.Cents);
            await indexed.FillAsync(records);
            foreach (Call call in CallsOf(value))
            {
                string expected = await OutcomeOfAsync(() => Task.FromResult(call.Linq(records)));
                string[] found =
                [
                    await OutcomeOfAsync(() => call.Loom(bare)),
                    await OutcomeOfAsync(() => call.Loom(indexed)),
                    await store.CommitAsync(t => OutcomeOfAsync(() => call.Loom(t.Query(indexed)))),
                ];
                Assert.That(found, Is.All.EqualTo(expected), $"Seed {seed}: {call.Name} of {value}");
                outcomes.Add(expected);
            }
        }

        Assert.That(
            outcomes,
            Does.Contain("throws").And.Count.GreaterThan(10),
            "Both kinds of outcome must take part."
        );
    }

    private static Sale Draw(Draws draw) =>
        draw.Chance(8)
            ? new(draw.OneOf(int.MinValue, int.MaxValue, 300), draw.OneOf(0, -1, -2, 40), draw.OneOf(1m, 9e14m))
            : new(draw.Next(200), 1 + draw.Next(4), draw.Next(30));

    /// <summary>Which of two failing records is met first may depend on the index, so all failures count as one outcome.</summary>
    private static async Task<string> OutcomeOfAsync(Func<Task<object>> call)
    {
        try
        {
            object result = await call();
            return result is IEnumerable<Sale> sales ? string.Join(' ', sales) : $"{result:0.####}";
        }
        catch (Exception error) when (error is ArithmeticException or ArgumentOutOfRangeException)
        {
            return "throws";
        }
    }

    private static Call[] CallsOf(Expression<Func<Sale, decimal>> value)
    {
        Expression<Func<Sale, bool>> filter = Expression.Lambda<Func<Sale, bool>>(
            Expression.GreaterThan(value.Body, Expression.Constant(3m)),
            value.Parameters
        );
        Func<Sale, decimal> of = value.Compile();
        Func<Sale, bool> holds = filter.Compile();
        return
        [
            new("Sum", async q => await q.SumAsync(value), all => all.Sum(of)),
            new("Average", async q => await q.AverageAsync(value), all => all.Average(of)),
            new("Min", async q => await q.MinAsync(value), all => all.Min(of)),
            new("Max", async q => await q.MaxAsync(value), all => all.Max(of)),
            new("Sum of some", async q => await q.Take(4).SumAsync(value), all => all.Take(4).Sum(of)),
            new("Groups", async q => await q.GroupBy(value).CountAsync(), all => all.GroupBy(of).Count()),
            new("Sort", async q => await q.OrderBy(value).Take(2).ToListAsync(), all => all.OrderBy(of).Take(2)),
            new(
                "Second sort key",
                async q => await q.OrderBy(s => s.Cents).ThenByDescending(value).Take(2).ToListAsync(),
                all => all.OrderBy(s => s.Cents).ThenByDescending(of).Take(2)
            ),
            new("Filter", async q => await q.Where(filter).ToListAsync(), all => all.Where(holds)),
            new("Count", async q => await q.CountAsync(filter), all => all.Count(holds)),
            new("Any", async q => await q.AnyAsync(filter), all => all.Any(holds)),
            new(
                "Slice",
                async q => await q.Where(filter).Skip(2).Take(2).ToListAsync(),
                all => all.Where(holds).Skip(2).Take(2)
            ),
        ];
    }

    private sealed record Sale(int Cents, int Count, decimal Price);

    private sealed record Basket(int[] Cents);

    private sealed record Call(string Name, Func<LoomQuery<int, Sale>, Task<object>> Loom, Func<Sale[], object> Linq);

    /// <summary>Responds to a step as a server of 0.9 does: it returns no failing record, and does not say that it checks.</summary>
    private sealed class OlderServer(ILoomReplica inner) : ForwardingStore(inner)
    {
        public override async ValueTask<RangeResult> RangeAsync(
            RangeQuery query,
            ReadConsistency consistency,
            CancellationToken cancellationToken = default
        )
        {
            RangeResult step = await base.RangeAsync(query, consistency, cancellationToken);
            return query.Scan is null
                ? step
                : step with
                {
                    KeyValues = (ScanResponse.Read(step) with { ChecksArithmetic = false }).ToPairs([]),
                };
        }
    }
}
