using System.Runtime.CompilerServices;
using Loom.Testing;
using NUnit.Framework;

namespace Loom.Store.Tests.Testing;

#pragma warning disable CA1862 // The store evaluates these lambdas, and users write them this way.

/// <summary>Goal: a test with a few records finds each query that lacks an index, and the advised line fixes it.</summary>
internal sealed class RequiresIndexesTests
{
    [Test]
    public async Task The_sample_fails_with_the_line_that_its_page_shows()
    {
        // sample: requires-indexes
        await using LoomTestStore test = new() { RequiresIndexes = true };
        // end
        LoomMap<int, Order> orders = new(test.StartProcess().Store, "orders");

        Assert.That(
            () => orders.Where(order => order.Customer == "ann").ToListAsync(),
            Throws.InvalidOperationException.With.Message.EndsWith("AddIndex(\"customer\", x => x.Customer);")
        );
    }

    [Test]
    public async Task The_advised_line_makes_the_error_go()
    {
        await FollowAsync(
            orders =>
                orders.Where(o => o.Customer == "ann").OrderByDescending(o => o.Total).ToPageAsync(10, withTotal: true),
            map => map.AddIndex("customer-total", x => x.Customer, x => x.Total)
        );
        await FollowAsync(
            orders => orders.Where(o => o.Customer.ToLowerInvariant() == "ann").CountAsync(),
            map => map.AddIndex("customer", x => x.Customer.ToLowerInvariant())
        );
        await FollowAsync(orders => orders.MaxAsync(o => o.Total), map => map.AddIndex("total", x => x.Total));
        await FollowAsync(
            orders => orders.Where(o => o.Tags.Contains("gift")).ExecuteDeleteAsync(),
            map => map.AddListIndex("tags", x => x.Tags)
        );
    }

    [Test]
    public async Task A_query_that_no_index_would_shorten_runs_and_so_does_a_deliberate_scan()
    {
        await using LoomTestStore test = new() { RequiresIndexes = true };
        LoomMap<int, Order> orders = new(test.Store, "orders");
        await orders.PutAsync(1, new("ann", 5, []));

        Assert.That(await orders.OrderBy(o => o.Total).ToListAsync(), Has.Count.EqualTo(1));
        Assert.That(await orders.Where((key, _) => key > 0).Take(5).ToListAsync(), Has.Count.EqualTo(1));
        Assert.That(await orders.Where(o => o.Customer.Contains("nn")).CountAsync(), Is.EqualTo(1));
        Assert.That(await orders.SumAsync(o => o.Total), Is.EqualTo(5));
        Assert.That((await orders.Where(o => o.Total > 1).ExplainAsync()).Advice, Is.Not.Null);

        test.RequiresIndexes = false;
        Assert.That(await orders.Where(o => o.Total > 1).CountAsync(), Is.EqualTo(1));
    }

    /// <summary>Checks that a query fails with the very code of <paramref name="add"/>, and runs once that is added.</summary>
    private static async Task FollowAsync(
        Func<LoomMap<int, Order>, Task> query,
        Action<LoomMap<int, Order>> add,
        [CallerArgumentExpression(nameof(add))] string code = ""
    )
    {
        await using LoomTestStore test = new() { RequiresIndexes = true };
        LoomMap<int, Order> before = new(test.Store, "before");
        await before.PutAsync(1, new("ann", 5, ["gift"]));
        await Assert.ThatAsync(
            () => query(before),
            Throws.InvalidOperationException.With.Message.EndsWith($": {code["map => map.".Length..]};")
        );

        LoomMap<int, Order> after = new(test.Store, "after");
        add(after);
        await after.PutAsync(1, new("ann", 5, ["gift"]));
        await query(after);
    }

    private sealed record Order(string Customer, decimal Total, string[] Tags);
}
