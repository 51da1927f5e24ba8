using System.Diagnostics;
using Loom.Bench.Cluster;
using static System.FormattableString;

namespace Loom.Bench.EfCore;

/// <summary>The CPU time of each call on Loom and on PostgreSQL, in interleaved rounds.</summary>
internal sealed class CpuRun(ShopOptions options, ShopCall[] calls, int rounds)
{
    public async Task<int> RunAsync(CancellationToken token)
    {
        await using PostgresShop postgres = new(options);
        await using LoomShop loom = new(options, options.HasReadLeases);
        await postgres.StartAsync(token);
        long began = Stopwatch.GetTimestamp();
        await loom.StartAsync(postgres, token);
        string loading = Invariant(
            $"Starting Loom and `CopyToAsync`, with its comparison, took {Stopwatch.GetElapsedTime(began).TotalSeconds:0} s."
        );
        Console.WriteLine(loading);
        await loom.WaitUntilIdleAsync(token);

        List<string> lines = [];
        foreach (ShopCall call in calls)
        {
            lines.Add(await MeasureAsync(call, loom, postgres, token));
            Console.WriteLine(lines[^1]);
        }

        await Report.WriteAsync(
            options.Output,
            $"""
            {options.Heading} {loading}

            Loom has three members in three processes, and the callers are in {(
                options.AtFollower ? "a follower" : "the leader"
            )}. {postgres.Title} has two standbys, of which one must flush a commit, and the callers have a fourth process. Each call takes a context from a pool. Both gave the same answers.

            CPU is that of all processes, for one call. Figures are medians of interleaved rounds. The ratio is Loom's CPU / PostgreSQL's in the same round: the median, and the least to the most.

            | name | call | rows | CPU ratio | Loom, CPU ms | PostgreSQL, CPU ms | Loom, ms | PostgreSQL, ms |
            |---|---|---|---|---|---|---|---|
            {string.Join('\n', lines)}

            """,
            token
        );
        return 0;
    }

    private static double CpuOf(ShopTurn turn) => 1000 * turn.CpuSeconds / turn.Calls;

    private static string Median(List<ShopTurn> turns, Func<ShopTurn, double> figure)
    {
        double median = turns.Select(figure).Order().ElementAt(turns.Count / 2);
        return median < 10 ? Invariant($"{median:0.000}") : Invariant($"{median:N0}");
    }

    /// <summary>Checks the answers of a call, measures it, and returns its row of the table.</summary>
    private async Task<string> MeasureAsync(
        ShopCall call,
        ShopSystem loom,
        ShopSystem postgres,
        CancellationToken token
    )
    {
        string rows = call.Writes ? "" : Invariant($"{await ShopSystem.CompareAsync(call, loom, postgres, token):N0}");
        Dictionary<ShopSystem, List<ShopTurn>> turns = new() { [loom] = [], [postgres] = [] };
        foreach (ShopSystem system in turns.Keys)
        {
            _ = await system.RunAsync(call, options.WarmUp, seed: 0, token);
            await system.WaitUntilIdleAsync(token);
        }

        for (int round = 1; round <= rounds; round++)
        {
            // Each goes first in turn, so that neither always inherits the other's caches.
            foreach (ShopSystem system in round % 2 == 0 ? turns.Keys : turns.Keys.Reverse())
            {
                turns[system].Add(await system.RunAsync(call, TimeSpan.FromSeconds(options.Seconds), round, token));
            }
        }

        if (call.Writes)
        {
            await loom.CheckSumAsync(token);
            await postgres.CheckSumAsync(token);
        }

        double[] ratios = [.. turns[loom].Zip(turns[postgres], (ours, theirs) => CpuOf(ours) / CpuOf(theirs)).Order()];
        string ratio = Invariant($"{ratios[rounds / 2]:0.00} ({ratios[0]:0.00} to {ratios[^1]:0.00})");
        return $"| {call.Name} | {call.Description} | {rows} | {ratio} | {Both(CpuOf)} | {Both(TimeOf)} |";

        string Both(Func<ShopTurn, double> figure) =>
            $"{Median(turns[loom], figure)} | {Median(turns[postgres], figure)}";
        double TimeOf(ShopTurn turn) => 1000 * turn.Seconds * call.Callers / turn.Calls;
    }
}
