using Loom.Core.Diagnostics;
using Loom.Core.Model;
using Loom.Server.Configuration;
using Loom.Server.Hosting;
using Loom.Server.Tests.Cli;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;

namespace Loom.Server.Tests.Hosting;

/// <summary>Goal: a query that reads far more than it uses is named with its fix, without its values and without a flood.</summary>
[TestFixture]
internal sealed class SlowQueryTests
{
    private const int Records = 1200;

    [Test]
    [Category(Tier.Slow)]
    public async Task A_slow_query_of_a_client_reaches_both_logs_and_the_metrics_of_the_node()
    {
        DirectoryInfo directory = Directory.CreateTempSubdirectory("loom-slow-query-");
        try
        {
            SlowLines ofNode = new();
            SlowLines ofClient = new();
            LoomOptions options = new() { DataDirectory = directory.FullName, LoggerFactory = ofNode };
            await using LoomStore store = await LoomStore.OpenAsync(options);
            string url = $"http://127.0.0.1:{FreePorts.Take()}";
            ServeSettings settings = new() { ListenClientUrls = [url], Store = options };
            await using NodeServer server = await NodeServer.StartAsync(
                Task.FromResult<ILoomReplica>(store),
                settings,
                null
            );
            await FillAsync(store);
            await using LoomClient client = new(new LoomClientOptions { Endpoints = [url], LoggerFactory = ofClient });
            LoomMap<int, Customer> map = new(client, "customers");

            await map.Where(customer => customer.Email == "secret@x").ToListAsync();
            await client.CommitAsync(async t =>
                await t.Query(map.Where(customer => customer.Email == "other@x")).ToListAsync()
            );

            using HttpClient http = new();
            await Wait.UntilAsync(async () =>
                (await http.GetStringAsync(new Uri(url + "/metrics"))).Contains(
                    "\nloom_store_slow_queries_total{map=\"customers\"} 2\n",
                    StringComparison.Ordinal
                )
            );
            await Wait.UntilAsync(() => ofNode.Lines.Length > 0);
            string[] line =
            [
                "Warning: A query of the map customers has read 1200 records and used 0: Where(x.Email == ?). Advice: AddIndex(\"email\", x => x.Email);",
            ];
            Assert.That(ofClient.Lines, Is.EqualTo(line));
            Assert.That(ofNode.Lines, Is.EqualTo(line));
            Assert.That(
                (await store.Diagnostics.GetEventsAsync(DateTimeOffset.UnixEpoch)).Select(one => one.Name),
                Has.None.EqualTo("SlowQuery")
            );
        }
        finally
        {
            directory.Delete(recursive: true);
        }
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Only_a_query_that_wastes_its_reads_is_logged_and_without_its_values()
    {
        SlowLines log = new();
        await using LoomStore store = ImmediateNode.OpenStore(out _, new LoomOptions { LoggerFactory = log });
        LoomMap<int, Customer> map = await FillAsync(store);

        await map.OrderBy(customer => customer.Name).ToListAsync();
        await map.Where(customer => customer.City == "Oslo").CountAsync();
        await map.GroupBy(customer => customer.City).Select(city => city.Count()).ToListAsync();
        await map.Where((key, customer) => key < 1000 && customer.Name == "nobody").ToListAsync();
        await map.Where(customer => customer.Name == "nobody").ExplainAsync();
        Assert.That(log.Lines, Is.Empty);

        // The total uses every record, which must not hide that the page has read them all for 20.
        await map.OrderByDescending(customer => customer.Name).ToPageAsync(20, withTotal: true);
        await map.Where(customer => customer.Name.Contains("secret") || customer.Email.Length > 77).AnyAsync();
        Assert.That(
            log.Lines.Select(line => line.Split(": ", 3)[2]),
            Is.EqualTo([
                "OrderByDescending(x.Name).Take(?). Advice: AddIndex(\"name\", x => x.Name);",
                "Where((x.Name.Contains(?) || x.Email.Length() > ?)).Take(?). Advice: No index would help. Add a condition that an index can serve.",
            ])
        );
    }

    [Test]
    public void Each_form_is_logged_once_in_ten_minutes_and_the_forms_are_bounded()
    {
        SlowLines log = new();
        FakeTimeProvider time = new();
        SlowQueries slow = new(log, meter: null, time);
        for (int run = 0; run < 4 * SlowQueries.MaxForms; run++)
        {
            slow.Note("m", new SlowQuery($"form {run / 2}", 2000, 0));
        }

        Assert.That(log.Lines, Has.Length.EqualTo(SlowQueries.MaxForms));
        Assert.That(slow.List().Select(seen => seen.Runs), Has.All.EqualTo(2));

        time.Advance(TimeSpan.FromMinutes(10));
        slow.Note("m", new SlowQuery("form 0", 2000, 0));
        slow.Note("m", new SlowQuery("forged\nline".PadRight(1 << 20), 2000, 0));
        Assert.That(log.Lines, Has.Length.EqualTo(SlowQueries.MaxForms + 2));
        Assert.That(log.Lines[^1], Does.Contain("forged line").And.Length.LessThan(2 * SlowQuery.MaxChars));
        Assert.That(slow.List(), Has.Length.EqualTo(SlowQueries.MaxForms));
    }

    private static async Task<LoomMap<int, Customer>> FillAsync(LoomStore store)
    {
        LoomMap<int, Customer> map = new(store, "customers");
        await Task.WhenAll(Enumerable.Range(0, Records).Select(id => map.PutAsync(id, new($"n{id}", $"{id}@x"))));
        return map;
    }

    /// <summary>Keeps the lines about slow queries.</summary>
    private sealed class SlowLines : ILoggerFactory, ILogger
    {
        private readonly LinesLogger kept = new();

        public string[] Lines => kept.Lines;

        public void AddProvider(ILoggerProvider provider) { }

        public ILogger CreateLogger(string categoryName) => this;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel == LogLevel.Warning;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        )
        {
            if (eventId == StoreEvents.SlowQuery)
            {
                kept.Log(logLevel, eventId, state, exception, formatter);
            }
        }

        public void Dispose() { }
    }
}
