using System.Globalization;
using System.Text;
using Loom.Bench.Cluster;

namespace Loom.Bench.Wan;

/// <summary>
/// Latency of puts over held frames (<c>serve --test-peer-delay</c>), for clients in the leader's datacenter and in the
/// two others. The first is compared with the round trip to the nearest majority, the others with that to the leader.
/// </summary>
internal static class WanRun
{
    private static readonly int[] Clients = [1, 32, 256];

    public static async Task<int> RunAsync(
        int[] wan,
        string root,
        string output,
        string commandLine,
        CancellationToken token
    )
    {
        string writes = await WritesAsync(wan, root, commandLine, token);
        string reads = await WanReadsRun.MeasureAsync(new Links(wan), root, token);
        await Report.WriteAsync(output, $"{writes}\n## Reads\n\n{reads}", token);
        return 0;
    }

    private static async Task<string> WritesAsync(int[] wan, string root, string commandLine, CancellationToken token)
    {
        await using LoomNodePeer peer = new(root, wan);
        await peer.StartAsync(token);
        int leader = await peer.LeaderAsync();
        Links links = new(wan);
        int nearest = Enumerable.Range(0, 3).Where(i => i != leader).MinBy(i => links.Between(leader, i));
        int trip = links.Between(leader, nearest);
        StringBuilder text = new();
        text.AppendLine(CultureInfo.InvariantCulture, $"`{commandLine}`")
            .AppendLine()
            .AppendLine(
                CultureInfo.InvariantCulture,
                $"Commit {Report.Commit()}, {DateTime.UtcNow:yyyy-MM-dd HH:mm} UTC, {Report.Machine()}. Puts of 256 B; the nearest majority is {trip} ms away from the leader."
            )
            .AppendLine()
            .AppendLine("| clients enter at | round trip ms | clients | puts/s | p50 ms | p99 ms | p50 / round trip |")
            .AppendLine("|---|---|---|---|---|---|---|");
        int farthest = Enumerable.Range(0, 3).Single(i => i != leader && i != nearest);
        (string, int, int)[] entrances =
        [
            ("the leader", leader, trip),
            ("the nearest follower", nearest, trip),
            ("the farthest follower", farthest, links.Between(leader, farthest)),
        ];
        foreach ((string entrance, int member, int roundTrip) in entrances)
        {
            peer.Entrances = [member];
            foreach (int clients in Clients)
            {
                LoadResult result = await peer.RunAsync(new LoadSpec("put", clients, 5, 1, 256, 10_000), token);
                if (await peer.LeaderAsync() != leader)
                {
                    throw new InvalidOperationException(
                        "The leader has changed, so the ratios would be wrong. Run again."
                    );
                }

                string row = string.Create(
                    CultureInfo.InvariantCulture,
                    $"| {entrance} | {roundTrip} | {clients} | {result.OpsPerSecond:N0} | {result.P50Milliseconds:0.0} | {result.P99Milliseconds:0.0} | {result.P50Milliseconds / roundTrip:0.00} |"
                );
                text.AppendLine(row);
                Console.Error.WriteLine($"{row} {result.Errors} errors");
            }
        }

        return text.ToString();
    }
}
