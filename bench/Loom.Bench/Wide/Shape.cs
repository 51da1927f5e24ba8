using Loom.Bench.Wide.Records;
using Loom.Bench.Wide.Suites;

namespace Loom.Bench.Wide;

/// <summary>A kind of data, and the suite that measures it.</summary>
/// <param name="Name">Its name for <c>--shapes</c>.</param>
/// <param name="Description">What the report says about it.</param>
/// <param name="Sizes">The numbers of records in a default run. It is empty if the data has no size to choose.</param>
/// <param name="Open">Creates the suite for a number of records.</param>
internal sealed record Shape(string Name, string Description, int[] Sizes, Func<Connections, int, Suite> Open)
{
    /// <summary>The shape whose largest map gets all cases in a default run.</summary>
    public const string Main = "tickets";

    public static Shape[] All { get; } =
    [
        new("test", "the first test of an application, with ten flat records", [], (_, _) => new TestStoreSuite()),
        new("keys", "plain keys of 256 B, leases, locks and watches", [], (to, _) => new KeySuite(to)),
        new("cache", "entries of 1 kB in an `IDistributedCache`", [], (to, _) => new CacheSuite(to)),
        new("shop", "four tables of EF Core with foreign keys", [100_000], (to, rows) => new ShopSuite(to, rows)),
        Of<Note>("flat", "flat records of 170 B", 100_000),
        Of<Invoice>("invoices", "invoices with ten lines, of 1 kB", 50_000),
        Of<Article>("articles", "articles of 5 kB", 20_000),
        Of<Ticket>(Main, "tickets of 550 B", 10_000, 300_000),
    ];

    public static Shape Named(string name) => All.Single(shape => shape.Name == name);

    private static Shape Of<T>(string name, string description, params int[] sizes)
        where T : Item, new() => new(name, description, sizes, (to, records) => new RecordSuite<T>(to, name, records));
}
