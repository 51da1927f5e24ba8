using System.Globalization;

namespace Loom.Bench.Cluster;

/// <summary>The time to the page's first view, and what ten open pages cost the members, in turns with none.</summary>
internal static class PageRun
{
    private const int Pages = 10;
    private static readonly TimeSpan Rest = TimeSpan.FromSeconds(10);
    private static readonly LoadSpec Puts = new("put", 64, Seconds: 5, WarmupSeconds: 1, ValueSize: 256, Keys: 10_000);

    public static async Task<int> RunAsync(
        int rounds,
        string root,
        string output,
        string command,
        CancellationToken token
    )
    {
        await using LoomNodePeer peer = new(Path.Combine(root, "loom"));
        await peer.StartAsync(token);
        int leader = await peer.LeaderAsync();
        string endpoint = peer.Endpoints[leader];
        (double cold, long bytes) = await OpenPages.FirstViewAsync(endpoint);
        await peer.RunAsync(Puts, token);
        List<double> views = [];
        List<(Turn None, Turn Open)> turns = [];
        for (int round = 0; round < rounds; round++)
        {
            // Each goes first in every second round.
            Turn first = await TurnAsync(peer, leader, round % 2 == 0 ? Pages : 0, token);
            Turn second = await TurnAsync(peer, leader, round % 2 == 0 ? 0 : Pages, token);
            turns.Add(round % 2 == 0 ? (second, first) : (first, second));
            Console.Error.WriteLine(turns[^1]);

            // Long enough for the last frame to be too old for the next page.
            await Task.Delay(TimeSpan.FromSeconds(3), token);
            views.Add((await OpenPages.FirstViewAsync(endpoint)).Milliseconds);
        }

        string Row(string name, Func<Turn, double> of, string format) =>
            $"| {name} | {Spread(turns.Select(t => of(t.None)), format)} | {Spread(turns.Select(t => of(t.Open)), format)} |";
        string text = string.Create(
            CultureInfo.InvariantCulture,
            $"""
            # The page

            `{command}`

            {Report.Machine()}; commit {Report.Commit()}. Three members; the leader serves the pages. A program asks what a browser asks, so drawing is not counted.
            Each figure is the median of {rounds} rounds, with the least and the most.

            First view: {bytes:N0} bytes before compression, in {Spread(
                views,
                "0.0"
            )} ms. The very first took {cold:0.0} ms, with the start of the client.

            | | no page | {Pages} pages |
            |---|---|---|
            {Row("idle: CPU of the serving member, % of a core", turn => turn.ServingCpu, "0.00")}
            {Row("idle: CPU of all members, % of a core", turn => turn.AllCpu, "0.00")}
            {Row($"puts a second, {Puts.Clients} clients", turn => turn.Puts, "0")}

            Puts with {Pages} pages, in % of those with none in the same round: {Spread(
                turns.Select(t => 100 * t.Open.Puts / t.None.Puts),
                "0.0"
            )}.

            """
        );
        Directory.CreateDirectory(Path.GetDirectoryName(Path.GetFullPath(output))!);
        await File.WriteAllTextAsync(output + ".md", text, token);
        Console.WriteLine(text);
        return 0;
    }

    private static async Task<Turn> TurnAsync(LoomNodePeer peer, int leader, int pages, CancellationToken token)
    {
        await using OpenPages open = await OpenPages.OpenAsync(peer.Endpoints[leader], pages);

        // The checkpoint after the last load must not count as idle work.
        await Task.Delay(TimeSpan.FromSeconds(3), token);
        await using Meter meter = new(peer.Nodes, leader);
        await Task.Delay(Rest, token);
        ServerUse idle = await meter.StopAsync();
        LoadResult load = await peer.RunAsync(Puts, token);
        return new Turn(
            100 * idle.CpuSeconds[0] / idle.Seconds,
            100 * idle.CpuSeconds.Sum() / idle.Seconds,
            load.OpsPerSecond
        );
    }

    private static string Spread(IEnumerable<double> values, string format)
    {
        double[] sorted = [.. values.Order()];
        string Text(double value) => value.ToString(format, CultureInfo.InvariantCulture);
        double median = (sorted[sorted.Length / 2] + sorted[(sorted.Length - 1) / 2]) / 2;
        return $"{Text(median)} ({Text(sorted[0])} to {Text(sorted[^1])})";
    }

    private sealed record Turn(double ServingCpu, double AllCpu, double Puts);
}
