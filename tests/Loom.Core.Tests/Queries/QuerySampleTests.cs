using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Core.Tests.Queries.Samples;

#pragma warning disable IDE0008 // The page shows this code as its readers would write it.

// sample: query-order
public enum Status
{
    Open,
    Paid,
    Shipped,
}

public sealed record Order(string Customer, Status Status, decimal Total, DateTime PlacedAt, string? Invoice = null);

// end

// sample: index-declare
public sealed class Orders : LoomMap<long, Order>
{
    public Orders(ILoomStore store)
        : base(store, "orders")
    {
        AddIndex("customer-placed", order => order.Customer, order => order.PlacedAt);
        AddIndex("invoice", order => order.Invoice, unique: true);
    }
}

// end

/// <summary>Runs the samples of queries.md and indexes.md, and compares what they print with the pages.</summary>
[OnEachStore]
internal sealed class QuerySampleTests
{
    private const string Queries = "docs/embed/queries.md";
    private const string Indexes = "docs/embed/indexes.md";

    private readonly SampleConsole Console = new();

    [Test]
    public async Task A_query_filters_sorts_and_selects()
    {
        Orders orders = await FillAsync(SuiteStore.Open());

        // sample: query-first
        Status[] unshipped = [Status.Open, Status.Paid];
        List<Order> largest = await orders
            .Where(order => unshipped.Contains(order.Status) && order.Total > 10)
            .OrderByDescending(order => order.Total)
            .Take(2)
            .ToListAsync();
        largest.ForEach(order => Console.WriteLine($"{order.Customer}: {order.Total}"));
        // end
        Console.AssertPageShows(Queries, "query-first");

        string? search = "VRIES";
        decimal? minTotal = null;

        // sample: query-optional
        var query = orders.All();
        if (search is not null)
        {
            query = query.Where(order => order.Customer.Contains(search, StringComparison.OrdinalIgnoreCase));
        }

        int found = await query.CountAsync(order => minTotal == null || order.Total >= minTotal);
        // end
        Assert.That(found, Is.EqualTo(1));

        // sample: query-keys
        var rows = await orders
            .Where((id, order) => id > 2 && order.Status != Status.Shipped)
            .Select((id, order) => new { Id = id, order.Customer })
            .ToListAsync();
        rows.ForEach(row => Console.WriteLine($"order {row.Id} of {row.Customer}"));

        LoomRecord<long, Order> billed = await orders.WithKeys().SingleAsync(one => one.Value.Invoice == "2026-001");
        Console.WriteLine($"invoice 2026-001 belongs to order {billed.Key}");
        // end
        Console.AssertPageShows(Queries, "query-keys");
    }

    [Test]
    public async Task Pages_go_forwards_and_backwards()
    {
        Orders orders = await FillAsync(SuiteStore.Open());

        // sample: query-pages
        var newestFirst = orders.OrderByDescending(order => order.PlacedAt).Select(order => order.Customer);

        Page<string> first = await newestFirst.ToPageAsync(3, cursor: null, withTotal: true);
        Page<string> second = await newestFirst.ToPageAsync(3, first.NextCursor);
        Page<string> again = await newestFirst.ToPageAsync(3, second.PreviousCursor);

        Console.WriteLine($"{string.Join(", ", first.Items)} (3 of {first.TotalCount})");
        Console.WriteLine(string.Join(", ", second.Items));
        Console.WriteLine(string.Join(", ", again.Items));
        // end
        Console.AssertPageShows(Queries, "query-pages");
    }

    [Test]
    public async Task Groups_have_sums_and_two_maps_are_read_together()
    {
        ILoomStore store = SuiteStore.Open();
        Orders orders = await FillAsync(store);

        // sample: query-groups
        decimal due = await orders.Where(order => order.Status == Status.Open).SumAsync(order => order.Total);
        Console.WriteLine($"open: {due}");

        var months = await orders
            .GroupBy(order => order.PlacedAt.Month)
            .Select(month => new { Month = month.Key, Total = month.Sum(order => order.Total) })
            .OrderBy(row => row.Month)
            .ToListAsync();
        months.ForEach(row => Console.WriteLine($"month {row.Month}: {row.Total}"));
        // end
        Console.AssertPageShows(Queries, "query-groups");

        LoomMap<string, string> cities = store.Map<string, string>("cities");
        await cities.PutAsync("Ann", "Oslo");

        // sample: query-related
        List<Order> open = await orders.Where(order => order.Status == Status.Open).ToListAsync();
        IReadOnlyDictionary<string, string> cityOf = await cities.GetManyAsync(open.Select(order => order.Customer));
        // end
        Assert.That(cityOf.Values, Is.EqualTo(new[] { "Oslo" }));

        // sample: query-csharp
        List<Order> odd = await orders
            .Where(order => order.Status == Status.Open)
            .AsAsyncEnumerable()
            .Where(order => LooksOdd(order))
            .ToListAsync();
        // end
        Assert.That(odd, Has.Count.EqualTo(1));

        static bool LooksOdd(Order order) => order.Total > 100;
    }

    [Test]
    public async Task A_query_explains_itself()
    {
        Orders orders = await FillAsync(SuiteStore.Open());

        // sample: query-explain
        var shipped = orders.Where(order => order.Status == Status.Shipped).OrderBy(order => order.PlacedAt).Take(20);
        Console.WriteLine(await shipped.ExplainAsync());
        // end
        Console.AssertPageShows(Queries, "query-explain");

        // sample: index-first
        var newest = orders.Where(order => order.Customer == "Ann").OrderByDescending(order => order.PlacedAt).Take(20);
        Console.WriteLine(await newest.ExplainAsync());
        // end
        Console.AssertPageShows(Indexes, "index-first");
    }

    [Test]
    public async Task A_unique_index_refuses_a_duplicate()
    {
        Orders orders = await FillAsync(SuiteStore.Open());

        // sample: index-unique
        try
        {
            await orders.UpdateAsync(2, old => old! with { Invoice = "2026-001" });
        }
        catch (UniqueViolationException taken)
        {
            Console.WriteLine($"refused by the index {taken.IndexName}");
        }
        // end

        Console.AssertPageShows(Indexes, "index-unique");
    }

    private static async Task<Orders> FillAsync(ILoomStore store)
    {
        Orders orders = new(store);

        // sample: query-records
        await orders.InsertAsync(1, new("Ann", Status.Shipped, 12m, new DateTime(2026, 1, 5), "2026-001"));
        await orders.InsertAsync(2, new("Zimmer", Status.Paid, 40m, new DateTime(2026, 1, 9)));
        await orders.InsertAsync(3, new("Ann", Status.Open, 150m, new DateTime(2026, 2, 1)));
        await orders.InsertAsync(4, new("de Vries", Status.Open, 8m, new DateTime(2026, 2, 3)));
        // end
        return orders;
    }
}
