using System.Diagnostics;
using System.Globalization;
using Loom.Store;

namespace Loom.Bench.Cluster;

/// <summary>
/// A protected transaction of one read and one write against <c>UpdateAsync</c>, on a cluster of one. The two take turns
/// in short slices, so that other load on the machine hits both alike. Many callers share a flush, and so show the CPU.
/// </summary>
internal static class CommitRun
{
    private static readonly TimeSpan Slice = TimeSpan.FromMilliseconds(100);

    public static async Task<int> RunAsync(
        int rounds,
        string root,
        string output,
        string commandLine,
        CancellationToken token
    )
    {
        await using LoomStore store = await LoomStore.OpenAsync(
            new LoomOptions { DataDirectory = Path.Combine(root, "data") },
            token
        );
        Func<string, Task>[] ways =
        [
            async key => await store.UpdateAsync<long>(key, old => old + 1, token),
            async key => await store.CommitAsync(async t => t.Put(key, await t.GetAsync<long>(key) + 1), token),
        ];
        string text =
            $"`{commandLine}`\n\nCommit {Report.Commit()}, {DateTime.UtcNow:yyyy-MM-dd HH:mm} UTC, {Report.Machine()}. One member. Medians of {rounds} rounds of 100 ms for each call.\n\n"
            + "| callers | keys | UpdateAsync, 1/s | CommitAsync, 1/s | ratio | quartiles of the ratio |\n|---|---|---|---|---|---|\n";
        foreach ((int callers, int keys) in ((int, int)[])[(1, 1), (32, 1), (32, 32), (256, 256)])
        {
            // The first rounds are dropped: the process still compiles.
            List<double[]> rates = [];
            for (int round = -rounds / 4; round < rounds; round++)
            {
                double[] pair = new double[2];
                pair[round & 1] = await RateAsync(ways[round & 1], callers, keys);
                pair[~round & 1] = await RateAsync(ways[~round & 1], callers, keys);
                rates.Add(pair);
            }

            double Quartile(int which, Func<double[], double> of) =>
                rates.TakeLast(rounds).Select(of).Order().ElementAt(rounds * which / 4);
            static double Ratio(double[] pair) => pair[1] / pair[0];
            text += string.Create(
                CultureInfo.InvariantCulture,
                $"| {callers} | {keys} | {Quartile(2, pair => pair[0]):N0} | {Quartile(2, pair => pair[1]):N0} | {Quartile(2, Ratio):0.00} | {Quartile(1, Ratio):0.00} to {Quartile(3, Ratio):0.00} |\n"
            );
        }

        await File.WriteAllTextAsync(output + ".md", text, token);
        Console.WriteLine(text);
        return 0;
    }

    private static async Task<double> RateAsync(Func<string, Task> increment, int callers, int keys)
    {
        long began = Stopwatch.GetTimestamp();
        int[] counts = await Task.WhenAll(
            Enumerable
                .Range(0, callers)
                .Select(async caller =>
                {
                    (string key, int count) = ($"counter/{caller % keys}", 0);
                    for (; Stopwatch.GetElapsedTime(began) < Slice; count++)
                    {
                        await increment(key);
                    }

                    return count;
                })
        );
        return counts.Sum() / Stopwatch.GetElapsedTime(began).TotalSeconds;
    }
}
