using Loom.Bench.Cluster;
using Loom.Bench.Wan;
using Loom.EntityFrameworkCore;
using static System.FormattableString;

namespace Loom.Bench.EfCore;

/// <summary>The time of a page of five queries at a distant follower for each freshness, and at PostgreSQL's distant primary.</summary>
internal sealed class FreshnessRun(ShopOptions options, Links links)
{
    public static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(1);

    private const string Latest = nameof(QueryFreshness.Latest);
    private const string Local = nameof(QueryFreshness.Local);

    /// <summary>A page must run often before .NET has optimized its code.</summary>
    private const int WarmUpPagesPerSecond = 100;

    public async Task<int> RunAsync(CancellationToken token)
    {
        await using PostgresShop postgres = new(options, links);
        await using LoomShop plain = new(options, hasLeases: false, links);
        await using LoomShop leased = new(options, hasLeases: true, links);
        await postgres.StartAsync(token);
        int warmUp = Math.Max(1, (int)options.WarmUp.TotalSeconds);
        foreach (LoomShop loom in (LoomShop[])[plain, leased])
        {
            await loom.StartAsync(postgres, token);
            await ShopSystem.CompareAsync(loom, postgres, token);
            _ = await TimeAsync(loom, Local, warmUp, WarmUpPagesPerSecond, token);
            await loom.TransferAtLeaderAsync(TimeSpan.FromSeconds(1), token);
        }

        // This also fills Npgsql's pool, because a new connection takes several round trips.
        _ = await TimeAsync(postgres, Latest, warmUp, 2 * ShopNode.PagesPerSecond, token);
        PageTimes baseline = await TimeAsync(postgres, Latest, token);
        List<string> lines = [$"| {postgres.Title}, the primary | {Cells(baseline)} | | | |"];
        (string Name, LoomShop Loom, string Freshness)[] cases =
        [
            ("Loom, the default", plain, Latest),
            ("Loom, the default with read leases", leased, Latest),
            ("Loom, one barrier for each context", plain, nameof(QueryFreshness.OncePerContext)),
            (Invariant($"Loom, an age of at most {MaxAge.TotalSeconds} s"), plain, nameof(QueryFreshness.Bounded)),
            ("Loom, local", plain, Local),
        ];
        foreach ((string name, LoomShop loom, string freshness) in cases)
        {
            PageTimes quiet = await TimeAsync(loom, freshness, token);
            Task writer = loom.TransferAtLeaderAsync(TimeSpan.FromSeconds(options.Seconds), token);
            Task<PageTimes> busy = TimeAsync(loom, freshness, token);
            await Task.WhenAll(writer, busy);
            lines.Add($"| {name} | {Cells(quiet)} | {Cells(await busy)} |");
            Console.WriteLine(lines[^1]);
        }

        await Report.WriteAsync(
            options.Output,
            Invariant(
                $"""
                {options.Heading}

                The application is {links.Between(
                    LoomShop.Follower,
                    Links.Leader
                )} ms from Loom's leader and from PostgreSQL's primary, as a round trip. With Loom it embeds a follower. It starts {ShopNode.PagesPerSecond} pages a second, each with five queries on one context. The ratio is a median / PostgreSQL's median. In the last three columns, a caller at the leader makes one transfer after another, in a table that the page reads.

                | database and freshness | median ms | p99 ms | ratio | with writes: median ms | p99 ms | ratio |
                |---|---|---|---|---|---|---|
                {string.Join('\n', lines)}

                """
            ),
            token
        );
        return 0;

        string Cells(PageTimes times) =>
            Invariant($"{times.Median:0.0} | {times.P99:0.0} | {times.Median / baseline.Median:0.000}");
    }

    private static Task<PageTimes> TimeAsync(
        ShopSystem system,
        string freshness,
        int seconds,
        int perSecond,
        CancellationToken token
    ) => system.AskAsync<PageTimes>(Invariant($"pages {freshness} {seconds} {perSecond}"), token);

    private Task<PageTimes> TimeAsync(ShopSystem system, string freshness, CancellationToken token) =>
        TimeAsync(system, freshness, options.Seconds, ShopNode.PagesPerSecond, token);
}
