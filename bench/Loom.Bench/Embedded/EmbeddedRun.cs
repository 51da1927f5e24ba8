using System.CommandLine;
using System.Globalization;
using System.Text;
using Loom.Bench.Cluster;

namespace Loom.Bench.Embedded;

/// <summary>What the library costs an application.</summary>
internal sealed class EmbeddedRun(TimeSpan cell)
{
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(9);
    private static readonly int[] All = [0, 1, 2];

    private readonly OrderedDictionary<string, List<double>> rows = [];

    public static Command Create(string commandLine, Option<string> output, Option<string> root)
    {
        Option<int> rounds = new("--rounds") { DefaultValueFactory = _ => 5 };
        Option<double> seconds = new("--seconds") { DefaultValueFactory = _ => 1.5 };
        Command command = new("embedded", "puts, local gets, garbage and memory of three applications with the library")
        {
            rounds,
            seconds,
            output,
            root,
        };
        command.SetAction((parsed, token) => Program.WithRootAsync(parsed.GetValue(root)!, async directory =>
                {
                    EmbeddedRun run = new(TimeSpan.FromSeconds(parsed.GetValue(seconds)));
                    string table = await run.RunAsync(parsed.GetValue(rounds), directory, token);
                    string page = string.Create(
                        CultureInfo.InvariantCulture,
                        $"`{commandLine}`\n\nCommit {Report.Commit()}, {DateTime.UtcNow:yyyy-MM-dd HH:mm} UTC, {Report.Machine()}. Three processes, {EmbeddedNode.Keys:N0} keys, values of {EmbeddedNode.ValueBytes} B. Medians of the rounds.\n\n{table}"
                    );
                    await Report.WriteAsync(Program.Output(parsed.GetValue(output)!, "embedded"), page, token);
                    return 0;
                }));
        return command;
    }

    private async Task<string> RunAsync(int rounds, string root, CancellationToken token)
    {
        await using EmbeddedPeer peer = new(root);
        await peer.StartAsync(token);
        await Task.Delay(TimeSpan.FromSeconds(2), token);
        Add("what an empty store adds to a process, MiB", await peer.NumberAsync(0, "added") / (1 << 20));
        await peer.NumberAsync(await peer.LeaderAsync(), "fill");

        // Gets come first: later, most records would be history.
        for (int round = 0; round < rounds; round++)
        {
            Add("a local get, µs", await peer.NumberAsync(0, "get"));
        }

        // The just-in-time compiler is busy for the first seconds of each load.
        await peer.PutAsync(All, 24, 100, WarmUp / 3);
        await peer.PutAsync(All, 256, 1, WarmUp);
        for (int round = 0; round < rounds; round++)
        {
            await PutAsync(peer);
        }

        return Table();
    }

    private async Task PutAsync(EmbeddedPeer peer)
    {
        foreach (
            (string what, int callers, int batch) in ((string, int, int)[])
                [("256 callers", 256, 1), ("1,024 callers", 1024, 1), ("transactions of 100", 24, 100)]
        )
        {
            PutCost cost = await peer.PutAsync(All, callers, batch, cell);
            Add($"puts a second, {what}", cost.PerSecond);
            Add($"CPU of all three for a put, {what}, µs", cost.CpuMicroseconds);
        }

        int leader = await peer.LeaderAsync(),
            follower = (leader + 1) % All.Length;
        PutCost atLeader = await peer.PutAsync([leader], 256, 1, cell / 3);
        Add("bytes allocated for a put: its caller leads", atLeader.Bytes[leader]);
        Add("… its caller follows", (await peer.PutAsync([follower], 256, 1, cell / 3)).Bytes[follower]);
        Add("… a follower without callers", atLeader.Bytes[follower]);
    }

    private void Add(string row, double figure)
    {
        Console.Error.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{row}: {figure:N2}"));
        rows.TryAdd(row, []);
        rows[row].Add(figure);
    }

    private string Table()
    {
        StringBuilder table = new("| what | measured |\n|---|---|\n");
        foreach ((string row, List<double> figures) in rows)
        {
            double median = figures.Order().ElementAt(figures.Count / 2);
            string text = median.ToString(median < 100 ? "0.00" : "N0", CultureInfo.InvariantCulture);
            table.AppendLine(CultureInfo.InvariantCulture, $"| {row} | {text} |");
        }

        return table.ToString();
    }
}
