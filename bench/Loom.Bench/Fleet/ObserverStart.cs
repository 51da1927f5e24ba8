using Loom.Bench.Cluster;
using static System.FormattableString;

namespace Loom.Bench.Fleet;

/// <summary>The time from the start of an observer's process until it is ready.</summary>
internal static class ObserverStart
{
    private const int Keys = 100_000;

    public static async Task<string[]> MeasureAsync(string root, CancellationToken token)
    {
        await using LoomNodePeer cluster = new(Path.Combine(root, "start"));
        await cluster.StartAsync(token);
        await cluster.LoadKeysAsync(Keys, 256, token);
        List<string> lines =
        [
            "## From the start to ready",
            "",
            Invariant(
                $"{Keys} keys of 256 bytes. All observers of a row start at once, and share the cores with their sources."
            ),
            "",
            "| observers | first ready, s | median, s | last, s | CPU of an observer, s | captures of the three sources |",
            "|---|---|---|---|---|---|",
        ];
        foreach (int count in (int[])[1, 1, 1, 50])
        {
            // The sources have freed the captures of the row before.
            await Task.Delay(TimeSpan.FromSeconds(6), token);
            int[] before = Captures(cluster);
            using ObserverFleet fleet = new(
                cluster,
                Path.Combine(root, "start", Invariant($"observers-{lines.Count}"))
            );
            double[] seconds = [.. (await fleet.AddAsync(count, token)).Order()];
            string captures = string.Join(" · ", Captures(cluster).Zip(before, (now, then) => now - then));
            lines.Add(
                Invariant(
                    $"| {count} | {seconds[0]:0.00} | {seconds[count / 2]:0.00} | {seconds[^1]:0.00} | {fleet.Nodes.Average(node => node.CpuSeconds()):0.00} | {captures} |"
                )
            );
        }

        return [.. lines];
    }

    private static int[] Captures(LoomNodePeer cluster) =>
        [
            .. Enumerable
                .Range(0, 3)
                .Select(i =>
                    cluster
                        .Nodes[i]
                        .Lines.Count(line => line.Contains("has captured its state", StringComparison.Ordinal))
                ),
        ];
}
