using System.CommandLine;
using System.Globalization;
using System.Text;
using Loom.Bench.Cluster;

namespace Loom.Bench.Embedded;

/// <summary>What the library costs an application, beside another build of it in the same rounds.</summary>
/// <param name="builds">The Loom.Bench.dll of each build, this one (null) last.</param>
/// <param name="rounds">Of each figure.</param>
/// <param name="cell">How long a load lasts.</param>
internal sealed class EmbeddedRun(string?[] builds, int rounds, TimeSpan cell)
{
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(20);
    private static readonly int[] All = [0, 1, 2];
    private static readonly string[] AllParts = ["puts", "backup", "compaction", "hot-key"];
    private static readonly string[] Library = ["Loom.Store", "Loom.Core", "Loom.Raft", "Loom.Platform"];

    private readonly OrderedDictionary<string, List<double>[]> rows = [];

    public static Command Create(string commandLine, Option<string> output, Option<string> root)
    {
        Option<int> rounds = new("--rounds") { DefaultValueFactory = _ => 5 };
        Option<double> seconds = new("--seconds") { DefaultValueFactory = _ => 1.5 };
        Option<string[]> parts = new Option<string[]>("--parts")
        {
            DefaultValueFactory = _ => AllParts,
            AllowMultipleArgumentsPerToken = true,
        }.AcceptOnlyFromAmong(AllParts);
        Option<string?> before = new("--before")
        {
            Description = "A folder with Loom.Store.dll of another build, and the libraries below it",
        };
        Command command = new(
            "embedded",
            "puts, gets, backups, a compaction and a hot key in three applications with the library"
        )
        {
            rounds,
            seconds,
            parts,
            before,
            output,
            root,
        };
        command.SetAction((parsed, token) => Program.WithRootAsync(parsed.GetValue(root)!, async directory =>
                {
                    string?[] builds = parsed.GetValue(before) is { } other
                        ? [BenchWith(other, directory), null]
                        : [null];
                    EmbeddedRun run = new(
                        builds,
                        parsed.GetValue(rounds),
                        TimeSpan.FromSeconds(parsed.GetValue(seconds))
                    );
                    await run.RunAsync(parsed.GetValue(parts)!, directory, token);
                    string page = string.Create(
                        CultureInfo.InvariantCulture,
                        $"`{commandLine}`\n\nCommit {Report.Commit()}, {DateTime.UtcNow:yyyy-MM-dd HH:mm} UTC, {Report.Machine()}. Three processes, {EmbeddedNode.Keys:N0} keys, values of {EmbeddedNode.ValueBytes} B. Medians of the rounds, in which the builds take turns.\n\n{run.Table()}"
                    );
                    await Report.WriteAsync(Program.Output(parsed.GetValue(output)!, "embedded"), page, token);
                    return 0;
                }));
        return command;
    }

    /// <summary>A copy of this bench with the library of another build. So both builds get the same load.</summary>
    private static string BenchWith(string library, string root)
    {
        string copy = Directory.CreateDirectory(Path.Combine(root, "before")).FullName;
        foreach (FileInfo file in new DirectoryInfo(AppContext.BaseDirectory).EnumerateFiles())
        {
            string folder = Library.Contains(Path.GetFileNameWithoutExtension(file.Name))
                ? library
                : file.DirectoryName!;
            File.Copy(Path.Combine(folder, file.Name), Path.Combine(copy, file.Name));
        }

        return Path.Combine(copy, "Loom.Bench.dll");
    }

    private async Task RunAsync(string[] parts, string root, CancellationToken token)
    {
        if (parts.Any(part => part != "hot-key"))
        {
            await WithPeersAsync(Path.Combine(root, "near"), "0,0,0", peers => NearAsync(peers, parts, token), token);
        }

        foreach (string trips in parts.Contains("hot-key") ? ["40,40,40", "2,80,80"] : Array.Empty<string>())
        {
            await WithPeersAsync(Path.Combine(root, trips), trips, peers => HotKeyAsync(peers, trips), token);
        }
    }

    private async Task WithPeersAsync(
        string root,
        string trips,
        Func<EmbeddedPeer[], Task> run,
        CancellationToken token
    )
    {
        EmbeddedPeer[] peers =
        [
            .. builds.Select((build, i) => new EmbeddedPeer(Path.Combine(root, $"{i}"), build, i, trips)),
        ];
        try
        {
            await EachAsync(peers, 1, peer => peer.StartAsync(token));
            await run(peers);
        }
        finally
        {
            await EachAsync(peers, 1, peer => peer.DisposeAsync().AsTask());
        }
    }

    private static async Task EachAsync(EmbeddedPeer[] peers, int times, Func<EmbeddedPeer, Task> run)
    {
        for (int round = 0; round < times; round++)
        {
            // So that none always comes first.
            foreach (EmbeddedPeer peer in round % 2 == 0 ? peers : peers.Reverse())
            {
                await run(peer);
            }
        }
    }

    private async Task NearAsync(EmbeddedPeer[] peers, string[] parts, CancellationToken token)
    {
        await Task.Delay(TimeSpan.FromSeconds(2), token);
        await EachAsync(peers, 1, async peer =>
        {
            await AddAsync(peer, 0, "added", "what an empty store adds to a process: resident MiB", "… private MiB");
            await peer.NumbersAsync(await peer.LeaderAsync(), "fill");
        });

        // Gets come first: later, most records would be history.
        await EachAsync(peers, rounds, peer => AddAsync(peer, 0, "get", "a local get, µs"));

        // The just-in-time compiler is busy for the first seconds of each load.
        await EachAsync(peers, 1, async peer =>
        {
            await peer.PutAsync(All, 24, 100, WarmUp / 5);
            await peer.PutAsync(All, 256, 1, WarmUp);
        });
        await EachAsync(peers, parts.Contains("puts") ? rounds : 0, PutAsync);
        await EachAsync(peers, parts.Contains("compaction") ? rounds : 0, CompactAsync);
        if (parts.Contains("backup"))
        {
            await EachAsync(peers, 1, peer => peer.NumbersAsync(0, "history"));
            await EachAsync(peers, rounds, peer =>
                AddAsync(
                    peer,
                    0,
                    "backup",
                    "CPU of a backup of 1,100,000 versions, s a GB",
                    "… bytes allocated for a byte"
                )
            );
        }
    }

    private async Task PutAsync(EmbeddedPeer peer)
    {
        foreach (
            (string what, int callers, int batch) in ((string, int, int)[])
                [("256 callers", 256, 1), ("1,024 callers", 1024, 1), ("transactions of 100", 24, 100)]
        )
        {
            PutCost cost = await peer.PutAsync(All, callers, batch, cell);
            Add(peer, $"puts a second, {what}", cost.PerSecond);
            Add(peer, $"CPU of all three for a put, {what}, µs", cost.CpuMicroseconds);
        }

        int leader = await peer.LeaderAsync(),
            follower = (leader + 1) % All.Length;
        PutCost atLeader = await peer.PutAsync([leader], 256, 1, cell / 3);
        Add(peer, "bytes allocated for a put: its caller leads", atLeader.Bytes[leader]);
        Add(peer, "… its caller follows", (await peer.PutAsync([follower], 256, 1, cell / 3)).Bytes[follower]);
        Add(peer, "… a follower without callers", atLeader.Bytes[follower]);
    }

    private async Task CompactAsync(EmbeddedPeer peer)
    {
        int leader = await peer.LeaderAsync();
        await peer.NumbersAsync(leader, "history");
        await AddAsync(peer, leader, "latency", "32 callers, undisturbed: p99 of puts, ms", "… the slowest, ms");
        await AddAsync(
            peer,
            leader,
            "latency compact",
            "in the 3 s from a compaction of 1,000,000 versions: p99, ms",
            "… the slowest then, ms"
        );
    }

    private async Task HotKeyAsync(EmbeddedPeer[] peers, string trips)
    {
        foreach (string call in (string[])["AddAsync", "UpdateAsync"])
        {
            await EachAsync(peers, Math.Min(rounds, 3), async peer =>
            {
                double[][] each = await Task.WhenAll(All.Select(node => peer.NumbersAsync(node, $"hot {call}")));
                string what = $"one key, 100 callers of {call} in each datacenter, round trips of {trips} ms";
                Add(peer, $"{what}: calls a second", each.Sum(node => node[0]));
                Add(peer, $"… {call}, {trips}: those of the slowest datacenter", each.Min(node => node[0]));
                Add(peer, $"… {call}, {trips}: the longest call, s", each.Max(node => node[1]));
                Add(peer, $"… {call}, {trips}: calls that failed", each.Sum(node => node[2]));
            });
        }
    }

    private async Task AddAsync(EmbeddedPeer peer, int node, string question, params string[] names)
    {
        foreach ((string row, double figure) in names.Zip(await peer.NumbersAsync(node, question)))
        {
            Add(peer, row, figure);
        }
    }

    private void Add(EmbeddedPeer peer, string row, double figure)
    {
        Console.Error.WriteLine(
            string.Create(CultureInfo.InvariantCulture, $"build {peer.Number}: {row}: {figure:N2}")
        );
        rows.TryAdd(row, [.. builds.Select(_ => new List<double>())]);
        rows[row][peer.Number].Add(figure);
    }

    private string Table()
    {
        StringBuilder table = new(
            builds.Length > 1
                ? "| what | before | now | ratio |\n|---|---|---|---|\n"
                : "| what | measured |\n|---|---|\n"
        );
        foreach ((string row, List<double>[] figures) in rows)
        {
            double[] medians = [.. figures.Select(all => all.Order().ElementAt(all.Count / 2))];
            IEnumerable<string> cells = medians.Select(Text);
            cells = medians is [var old, var now] ? cells.Append(old > 0 ? Text(now / old) : "") : cells;
            table.AppendLine(CultureInfo.InvariantCulture, $"| {row} | {string.Join(" | ", cells)} |");
        }

        return table.ToString();

        static string Text(double figure) =>
            figure.ToString(figure < 100 ? "0.00" : "N0", CultureInfo.InvariantCulture);
    }
}
