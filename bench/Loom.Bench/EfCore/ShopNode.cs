using System.Diagnostics;
using System.Globalization;
using Loom.Bench.Cluster;
using Loom.Bench.Wan;
using Loom.Bench.Wide;
using Loom.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;

namespace Loom.Bench.EfCore;

/// <summary>The application's process, which answers <see cref="NodeCommands"/>. Each call takes a context from a pool.</summary>
internal sealed class ShopNode(DbContextOptions<Shop> options, int rows)
{
    public const string Role = "efcore-node";

    /// <summary>The rate of the pages whose time is measured. They do not wait for each other.</summary>
    public const int PagesPerSecond = 20;

    private static readonly ShopCall Page = ShopCall.Named("five");

    private readonly PooledDbContextFactory<Shop> contexts = new(options);

    // Only a process with callers needs the keys.
    private ShopData Data => field ??= new(rows);

    /// <summary>The arguments are <c>postgres ROWS CONNECTION</c>, or <c>member ROWS LEASES</c> and those of <see cref="LibraryNode"/>.</summary>
    public static async Task<int> RunAsync(string[] args)
    {
        if (args is ["postgres", string size, string connection])
        {
            return await NodeCommands.ServeAsync(
                member: null,
                new ShopNode(OnPostgres(connection), Number(size)).DoAsync
            );
        }

        await using ILoomReplica store = await LibraryNode.OpenAsync(args[3..], member =>
        {
            LoomSettings.Apply(member);
            member.ReadLeases = bool.Parse(args[2]);
        });

        // The parent process limits each wait.
        DbContextOptions<Shop> onLoom = new DbContextOptionsBuilder<Shop>()
            .UseLoom(store, loom => loom.CommandTimeout(0))
            .Options;
        return await NodeCommands.ServeAsync(store, new ShopNode(onLoom, Number(args[1])).DoAsync);
    }

    private static DbContextOptions<Shop> OnPostgres(string connection) =>
        new DbContextOptionsBuilder<Shop>().UseNpgsql(connection).Options;

    private static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);

    private static QueryFreshness FreshnessOf(string name) =>
        name switch
        {
            nameof(QueryFreshness.Latest) => QueryFreshness.Latest,
            nameof(QueryFreshness.OncePerContext) => QueryFreshness.OncePerContext,
            nameof(QueryFreshness.Bounded) => QueryFreshness.Bounded(FreshnessRun.MaxAge),
            nameof(QueryFreshness.Local) => QueryFreshness.Local,
            _ => throw new ArgumentException($"The freshness '{name}' is unknown.", nameof(name)),
        };

    private async Task<object> DoAsync(string line) =>
        line.Split(' ') switch
        {
            ["fill"] => await FillAsync(),
            ["copy", .. string[] connection] => await CopyAsync(string.Join(' ', connection)),
            ["answer"] => await AnswerAsync(),
            ["transfer", string milliseconds] => await TransferAsync(TimeSpan.FromMilliseconds(Number(milliseconds))),
            ["pages", string freshness, string seconds, string perSecond] => await TimePagesAsync(
                FreshnessOf(freshness),
                Number(seconds),
                Number(perSecond)
            ),
            _ => throw new InvalidOperationException($"The command '{line}' is unknown."),
        };

    private async Task<bool> FillAsync()
    {
        await using Shop db = new(options);
        await Data.FillAsync(db);
        return true;
    }

    private async Task<bool> CopyAsync(string connection)
    {
        await using Shop source = new(OnPostgres(connection));
        await using Shop target = new(options);
        await ShopData.CopyAsync(source, target);
        return true;
    }

    private async Task<IReadOnlyList<object>> CallAsync(ShopCall call, Random random, QueryFreshness? freshness = null)
    {
        await using Shop db = await contexts.CreateDbContextAsync();
        if (freshness is { } wanted)
        {
            db.Database.SetFreshness(wanted);
        }

        return await call.RunAsync(db, Data, random);
    }

    /// <summary>Reads the pages of 20 fixed orders.</summary>
    private async Task<Answer> AnswerAsync()
    {
        List<object> all = [];
        for (int seed = 0; seed < 20; seed++)
        {
            all.AddRange(await CallAsync(Page, new(seed)));
        }

        return await Answer.OfAsync(all, isOrdered: true, isThorough: true);
    }

    private async Task<bool> TransferAsync(TimeSpan duration)
    {
        ShopCall transfer = ShopCall.Named("transfer");
        for (Stopwatch clock = Stopwatch.StartNew(); clock.Elapsed < duration; )
        {
            _ = await CallAsync(transfer, Random.Shared);
        }

        return true;
    }

    private async Task<PageTimes> TimePagesAsync(QueryFreshness freshness, int seconds, int perSecond)
    {
        Samples times = await Samples.AtRateAsync<IReadOnlyList<object>>(perSecond, seconds, number =>
            new(CallAsync(Page, new(number), freshness))
        );
        return new(times.Quantile(0.5) / 1000, times.Quantile(0.99) / 1000);
    }
}

/// <summary>The times of pages, in ms.</summary>
internal sealed record PageTimes(double Median, double P99);
