using System.Diagnostics;
using Loom.Bench.Cluster;
using static System.FormattableString;

namespace Loom.Bench.Fleet;

/// <summary>
/// A burst of updates through one client, beside as many pairs of a get and a put. Both need two round trips for a key.
/// A call that blocked its thread would show as a high ratio, and as a thread pool that grows.
/// </summary>
internal static class ClientBurst
{
    private const int Rounds = 5;

    /// <summary>These rounds wait for the just-in-time compiler. Their times do not count, but their threads do.</summary>
    private const int Warm = 2;

    public static async Task<string[]> MeasureAsync(string root, CancellationToken token)
    {
        await using LoomNodePeer cluster = new(Path.Combine(root, "burst"));
        await cluster.StartAsync(token);
        await using LoomClient client = new(new() { Endpoints = [.. cluster.Endpoints] });
        List<string> lines =
        [
            "## A burst through one client",
            "",
            Invariant(
                $"Each call has its own key of one map, and begins on the thread pool. Medians of {Rounds} interleaved rounds. A ratio below 1 means that the updates end sooner."
            ),
            "",
            "| calls at once | `UpdateAsync`, ms | get, then put, ms | ratio (least to most) | pool threads before | at the peak |",
            "|---|---|---|---|---|---|",
        ];
        foreach (int calls in (int[])[200, 2000])
        {
            lines.Add(await CompareAsync(client.Map<int, int>(Invariant($"burst-{calls}")), calls, token));
        }

        return [.. lines];
    }

    private static async Task<string> CompareAsync(LoomMap<int, int> map, int calls, CancellationToken token)
    {
        using PoolThreads threads = new();
        List<(double Updates, double Pairs)> rounds = [];
        while (rounds.Count < Warm + Rounds)
        {
            // So that neither always comes first.
            if (rounds.Count % 2 == 0)
            {
                rounds.Add((await BurstAsync(calls, UpdateAsync), await BurstAsync(calls, GetThenPutAsync)));
            }
            else
            {
                double pairs = await BurstAsync(calls, GetThenPutAsync);
                rounds.Add((await BurstAsync(calls, UpdateAsync), pairs));
            }
        }

        int peak = threads.Peak;
        await BurstAsync(calls, CheckAsync);
        double[] ratios = Sorted(round => round.Updates / round.Pairs);
        return Invariant(
            $"| {calls:N0} | {Sorted(r => r.Updates)[Rounds / 2]:N0} | {Sorted(r => r.Pairs)[Rounds / 2]:N0} | {ratios[Rounds / 2]:0.00} ({ratios[0]:0.00} to {ratios[^1]:0.00}) | {threads.Before} | {peak} |"
        );

        async Task UpdateAsync(int key) => await map.UpdateAsync(key, old => old + 1, token);

        async Task GetThenPutAsync(int key) => await map.PutAsync(key, await map.GetAsync(key, token) + 1, token);

        async Task CheckAsync(int key)
        {
            int value = await map.GetAsync(key, token);
            if (value != 2 * rounds.Count)
            {
                throw new InvalidOperationException($"Key {key} is {value} after {2 * rounds.Count} increments.");
            }
        }

        double[] Sorted(Func<(double Updates, double Pairs), double> of) => [.. rounds.Skip(Warm).Select(of).Order()];
    }

    /// <summary>Returns the milliseconds until the last call has ended.</summary>
    private static async Task<double> BurstAsync(int calls, Func<int, Task> call)
    {
        long began = Stopwatch.GetTimestamp();
        await Task.WhenAll(Enumerable.Range(0, calls).Select(key => Task.Run(() => call(key))));
        return Stopwatch.GetElapsedTime(began).TotalMilliseconds;
    }
}
