using System.CommandLine;
using System.Globalization;
using System.Text;
using Loom.Bench.Cluster;

namespace Loom.Bench.Embedded;

/// <summary>
/// What the library costs an application, with earlier builds beside today's. All run under this build of the bench,
/// and take turns.
/// </summary>
internal sealed class EmbeddedRun(TimeSpan cell)
{
    private static readonly string[] Libraries = ["Loom.Raft.dll", "Loom.Store.dll"];
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(9);
    private static readonly int[] All = [0, 1, 2];

    private readonly OrderedDictionary<string, Dictionary<string, List<double>>> rows = [];

    public static Command Create(string commandLine, Option<string> output, Option<string> root)
    {
        Option<string[]> before = new("--before")
        {
            Description = "A commit, or a folder with its Loom.Raft.dll and Loom.Store.dll. May be given several times",
        };
        Option<int> rounds = new("--rounds") { DefaultValueFactory = _ => 5 };
        Option<double> seconds = new("--seconds") { DefaultValueFactory = _ => 1.5 };
        Command command = new("embedded", "puts, local gets, garbage and memory of three applications with the library")
        {
            before,
            rounds,
            seconds,
            output,
            root,
        };
        command.SetAction((parsed, token) => Program.WithRootAsync(parsed.GetValue(root)!, async directory =>
                {
                    EmbeddedRun run = new(TimeSpan.FromSeconds(parsed.GetValue(seconds)));
                    string table = await run.RunAsync(
                        parsed.GetValue(before)!,
                        parsed.GetValue(rounds),
                        directory,
                        token
                    );
                    string page = string.Create(
                        CultureInfo.InvariantCulture,
                        $"`{commandLine}`\n\nCommit {Report.Commit()}, {DateTime.UtcNow:yyyy-MM-dd HH:mm} UTC, {Report.Machine()}. Three processes, {EmbeddedNode.Keys:N0} keys, values of {EmbeddedNode.ValueBytes} B. Medians of interleaved rounds, and their ratio to the first build.\n\n{table}"
                    );
                    string file = Program.Output(parsed.GetValue(output)!, "embedded");
                    await File.WriteAllTextAsync(file + ".md", page, token);
                    await Page.FillAsync(file, "embedded", table, token);
                    Console.WriteLine(page);
                    return 0;
                }));
        return command;
    }

    /// <summary>A copy of this bench with the libraries of another build.</summary>
    private static async Task<string> BenchWithAsync(string build, string directory, CancellationToken token)
    {
        string libraries = Directory.Exists(build)
            ? build
            : Path.GetDirectoryName(await EarlierBuild.MakeAsync(build, directory + "-sources", token))!;
        Directory.CreateDirectory(directory);
        foreach (FileInfo file in new DirectoryInfo(AppContext.BaseDirectory).GetFiles())
        {
            string from = Libraries.Contains(file.Name) ? Path.Combine(libraries, file.Name) : file.FullName;
            File.Copy(from, Path.Combine(directory, file.Name));
        }

        return Path.Combine(directory, "Loom.Bench.dll");
    }

    private async Task<string> RunAsync(string[] earlier, int rounds, string root, CancellationToken token)
    {
        List<(string Name, EmbeddedPeer Peer)> builds = [];
        try
        {
            foreach (string? build in (string?[])[.. earlier, null])
            {
                string directory = Path.Combine(root, $"build-{builds.Count}");
                string? bench = build is null ? null : await BenchWithAsync(build, directory + "-bench", token);
                builds.Add((Path.GetFileName(build) ?? "today", new EmbeddedPeer(directory) { Build = bench }));
            }

            foreach ((string name, EmbeddedPeer peer) in builds)
            {
                await StartAsync(name, peer, token);
            }

            // Gets come first: later, most records would be history.
            await InTurnsAsync(builds, rounds, async (name, peer) =>
                Add("a local get, µs", name, await peer.NumberAsync(0, "get"))
            );

            // The just-in-time compiler is busy for the first seconds of each load.
            await InTurnsAsync(builds, 1, async (_, peer) =>
            {
                await peer.PutAsync(All, 24, 100, WarmUp / 3);
                await peer.PutAsync(All, 256, 1, WarmUp);
            });
            await InTurnsAsync(builds, rounds, PutAsync);
        }
        finally
        {
            await Task.WhenAll(builds.Select(build => build.Peer.DisposeAsync().AsTask()));
        }

        return Table([.. builds.Select(build => build.Name)]);
    }

    private static async Task InTurnsAsync(
        List<(string Name, EmbeddedPeer Peer)> builds,
        int rounds,
        Func<string, EmbeddedPeer, Task> measure
    )
    {
        for (int round = 0; round < rounds; round++)
        {
            foreach ((string name, EmbeddedPeer peer) in round % 2 == 0 ? builds : Enumerable.Reverse(builds))
            {
                await measure(name, peer);
            }
        }
    }

    private async Task StartAsync(string name, EmbeddedPeer peer, CancellationToken token)
    {
        await peer.StartAsync(token);
        await Task.Delay(TimeSpan.FromSeconds(2), token);
        Add("what an empty store adds to a process, MiB", name, await peer.NumberAsync(0, "added") / (1 << 20));
        await peer.NumberAsync(await peer.LeaderAsync(), "fill");
    }

    private async Task PutAsync(string name, EmbeddedPeer peer)
    {
        foreach (
            (string what, int callers, int batch) in ((string, int, int)[])
                [("256 callers", 256, 1), ("1,024 callers", 1024, 1), ("transactions of 100", 24, 100)]
        )
        {
            PutCost cost = await peer.PutAsync(All, callers, batch, cell);
            Add($"puts a second, {what}", name, cost.PerSecond);
            Add($"CPU of all three for a put, {what}, µs", name, cost.CpuMicroseconds);
        }

        int leader = await peer.LeaderAsync(),
            follower = (leader + 1) % All.Length;
        PutCost atLeader = await peer.PutAsync([leader], 256, 1, cell / 3);
        Add("bytes allocated for a put: its caller leads", name, atLeader.Bytes[leader]);
        Add("… its caller follows", name, (await peer.PutAsync([follower], 256, 1, cell / 3)).Bytes[follower]);
        Add("… a follower without callers", name, atLeader.Bytes[follower]);
    }

    private void Add(string row, string build, double figure)
    {
        Console.Error.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{build}: {row}: {figure:N2}"));
        rows.TryAdd(row, []);
        rows[row].TryAdd(build, []);
        rows[row][build].Add(figure);
    }

    private string Table(string[] builds)
    {
        StringBuilder table = new(
            $"| what | {string.Join(" | ", builds)} |\n|---|{string.Concat(builds.Select(_ => "---|"))}\n"
        );
        foreach ((string row, Dictionary<string, List<double>> figures) in rows)
        {
            double[] medians = [.. builds.Select(build => figures[build].Order().ElementAt(figures[build].Count / 2))];
            IEnumerable<string> cells = medians.Select(
                (median, i) =>
                    median.ToString(median < 100 ? "0.00" : "N0", CultureInfo.InvariantCulture)
                    + (i == 0 ? "" : string.Create(CultureInfo.InvariantCulture, $" ({median / medians[0]:0.00} ×)"))
            );
            table.AppendLine(CultureInfo.InvariantCulture, $"| {row} | {string.Join(" | ", cells)} |");
        }

        return table.ToString();
    }
}
