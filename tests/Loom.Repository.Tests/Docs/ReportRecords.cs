namespace Loom.Repository.Tests.Docs;

/// <summary>The records of docs/operate/reports.md. Only the library makes shapes, so no command can add them.</summary>
internal static class ReportRecords
{
    public static async Task AddAsync(string dataDirectory)
    {
        await using LoomStore store = await LoomStore.OpenAsync(
            new LoomOptions { Name = "default", DataDirectory = dataDirectory }
        );
        await store.Map<long, OldCustomer>("customers").PutAsync(7, new("Ann"));
        await store.Map<long, Customer>("customers").PutAsync(42, new("Zoë", "FR"));

        DateTimeOffset january = new(2026, 1, 15, 12, 0, 0, TimeSpan.Zero);
        LoomMap<(string, long), Order> orders = store.Map<(string, long), Order>("orders");
        await orders.PutAsync(("oslo", 1), new(7, january.AddMonths(-1), [new("saw", 25m, 1)]));
        await orders.PutAsync(("oslo", 2), new(7, january, [new("nail", 0.10m, 3), new("hammer", 20m, 1)]));
        await orders.PutAsync(("web", 1), new(42, january, [new("paint", 19.99m, 3)]));
        await orders.PutAsync(("web", 2), new(7, january, [new("ladder", 80m, 1)]));
    }

    public sealed record OldCustomer(string Name);

    // sample: report-types
    public sealed record Customer(string Name, string Country = "NO");

    public sealed record Order(long CustomerId, DateTimeOffset PlacedAt, List<OrderLine> Lines);

    public sealed record OrderLine(string Item, decimal Price, int Count);
    // end
}
