// A part of the native program of test_nuget.py. A query is an expression, which finds its members and operators by
// reflection. So these queries fail if the compiler has removed something that they need.
using System.Text.Json.Serialization;
using Loom;

/// <summary>Runs one query of each common kind on five invoices.</summary>
internal sealed class NativeQueries(ILoomStore store)
{
    private static readonly DateTime Start = new(2026, 1, 30, 12, 0, 0, DateTimeKind.Utc);

    private readonly LoomMap<int, Invoice> invoices = new(
        store,
        "invoices",
        LoomSerializer.Json(InvoiceJson.Default.Invoice)
    );

    private int wrong;

    /// <summary>Prints each wrong result, and then their number.</summary>
    public async Task RunAsync()
    {
        invoices.AddIndex("customer", invoice => invoice.Customer, invoice => invoice.At);
        string[] customers = ["ann", "bob", "ann", "cay", "ann"];
        foreach ((int key, string customer) in customers.Index())
        {
            await invoices.PutAsync(key, new(customer, 1.5m * key, Count: 2, Start.AddDays(key)));
        }

        await FilterAsync();
        await ProjectAsync();
        await PageAsync();
        Console.WriteLine($"queries: {wrong} wrong");
    }

    private async Task FilterAsync()
    {
        string[] wanted = ["bob", "cay"];
        await ExpectKeysAsync("a captured array", invoices.Where(one => wanted.Contains(one.Customer)), "1 3");

        decimal limit = 4m;
        await ExpectKeysAsync("decimals", invoices.Where(one => (one.Price * one.Count) - 1m > 2 * limit), "4");
        Expect("a sum", await invoices.SumAsync(one => one.Price * one.Count), 30m);

        await ExpectKeysAsync("a date", invoices.Where(one => one.At >= Start.AddDays(3)), "3 4");
        await ExpectKeysAsync("a part of a date", invoices.Where(one => one.At.Month == 1), "0 1");
        await ExpectKeysAsync("a duration", invoices.Where(one => one.At - Start > TimeSpan.FromDays(3)), "4");
    }

    // C# warns about each anonymous object in an expression. This shows that such a query works all the same.
    [System.Diagnostics.CodeAnalysis.UnconditionalSuppressMessage("Trimming", "IL2026")]
    private async Task ProjectAsync()
    {
        var last = await invoices.Select(one => new { one.Customer, Total = one.Price * one.Count }).LastAsync();
        Expect("an anonymous type", (last.Customer, last.Total), ("ann", 12m));

        LoomRecord<int, Invoice> record = await invoices.WithKeys().SingleAsync(one => one.Value.Customer == "cay");
        Expect("a record with its key", (record.Key, record.Value.Price), (3, 4.5m));

        var best = await invoices
            .GroupBy(one => one.Customer)
            .Select(group => new
            {
                group.Key,
                Count = group.Count(),
                Sum = group.Sum(one => one.Price),
            })
            .OrderByDescending(group => group.Sum)
            .FirstAsync();
        Expect("a group", (best.Key, best.Count, best.Sum), ("ann", 3, 9m));
    }

    private async Task PageAsync()
    {
        LoomQuery<int> newest = invoices
            .Where(one => one.Customer == "ann")
            .OrderByDescending(one => one.At)
            .Select((key, _) => key);
        Page<int> first = await newest.ToPageAsync(2, withTotal: true);
        Page<int> second = await newest.ToPageAsync(2, first.NextCursor);
        Expect("two pages", string.Join(' ', first.Items.Concat(second.Items)), "4 2 0");
        Expect("the total", first.TotalCount, 3);
        Expect("the index", (await newest.ExplainAsync()).IndexName, "customer");
    }

    private async Task ExpectKeysAsync(string what, LoomQuery<int, Invoice> query, string keys) =>
        Expect(what, string.Join(' ', await query.Select((key, _) => key).ToListAsync()), keys);

    private void Expect<T>(string what, T actual, T expected)
    {
        if (!EqualityComparer<T>.Default.Equals(actual, expected))
        {
            wrong++;
            Console.WriteLine($"{what}: {actual}, and not {expected}");
        }
    }
}

internal sealed record Invoice(string Customer, decimal Price, int Count, DateTime At);

[JsonSerializable(typeof(Invoice))]
internal sealed partial class InvoiceJson : JsonSerializerContext;
