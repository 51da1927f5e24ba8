using System.Globalization;
using System.Text;
using Google.Protobuf;
using Loom.AspNetCore.Etcd.Protos;
using Loom.Bench.Cluster;

namespace Loom.Bench.Hostile;

/// <summary>
/// Puts of one client, undisturbed and beside each hostile load, on three members. The cases take turns within one run,
/// so that the machine's moods meet all of them. The goal: p99 below five times the undisturbed one, no member ends,
/// and none takes more than twice its idle memory and the room for responses.
/// </summary>
internal static class HostileRun
{
    private const string Undisturbed = "undisturbed";
    private const int BigKeys = 100;
    private const int SmallKeys = 1000;
    private const int ValueSize = 256;

    /// <summary>So that one load can ask a member for more connections than it may open files.</summary>
    public const int Files = 1024;

    /// <param name="Rounds">Rounds that count, after one that does not.</param>
    /// <param name="Seconds">Measured time of a case.</param>
    /// <param name="Loads">Names of the loads; empty: all.</param>
    /// <param name="IsEtcd">The same against etcd, with its default settings: what the machine and the load leave to
    /// any server.</param>
    /// <param name="Root">Directory of the members.</param>
    /// <param name="Output">Where the table goes, without extension.</param>
    /// <param name="CommandLine">For the table.</param>
    internal sealed record Options(
        int Rounds,
        double Seconds,
        IReadOnlyList<string> Loads,
        bool IsEtcd,
        string Root,
        string Output,
        string CommandLine
    );

    public static async Task<int> RunAsync(Options options, CancellationToken token)
    {
        // Checkpoints come every few hundred puts, so that each case meets some.
        await using EtcdApiPeer peer = options.IsEtcd
            ? new EtcdPeer(Path.Combine(options.Root, "etcd"))
            : new LoomNodePeer(Path.Combine(options.Root, "loom"), extra: ["--snapshot-count", "300"], files: Files);
        await peer.StartAsync(token);
        await PutBigAsync(peer, token);
        await Task.Delay(3000, token);
        long idle = MostResident(peer);
        HostileLoad[] loads =
        [
            .. HostileLoads.All.Where(load => options.Loads.Count == 0 || options.Loads.Contains(load.Name)),
        ];
        List<Measured> results = [];
        for (int round = 0; round <= options.Rounds; round++)
        {
            foreach (HostileLoad? load in (IEnumerable<HostileLoad?>)[null, .. loads])
            {
                Measured measured = await MeasureAsync(peer, load, options.Seconds, options.Root, token);
                Console.Error.WriteLine(
                    string.Create(
                        CultureInfo.InvariantCulture,
                        $"round {round}: {measured.Name}: {measured.Puts.OpsPerSecond:N0} puts/s, p50 {measured.Puts.P50Milliseconds:0.0}, p99 {measured.Puts.P99Milliseconds:0.0} ms, {measured.Puts.Errors} errors, {measured.Resident >> 20} MiB"
                    )
                );
                if (round > 0)
                {
                    results.Add(measured);
                }

                if (peer.Nodes.Any(node => node.HasExited))
                {
                    Console.Error.WriteLine($"a member ended beside '{measured.Name}'; see {options.Root}");
                    return 1;
                }
            }
        }

        await WriteAsync(options, peer.Name, idle, loads, results, token);
        return 0;
    }

    private static async Task PutBigAsync(EtcdApiPeer peer, CancellationToken token)
    {
        using Grpc.Net.Client.GrpcChannel channel = EtcdApiPeer.Open(peer.Endpoints[0]);
        for (int i = 0; i < BigKeys; i++)
        {
            await new KV.KVClient(channel).PutAsync(
                new PutRequest
                {
                    Key = HostileLoad.Text($"big/{i:D3}"),
                    Value = ByteString.CopyFrom(new byte[1 << 20]),
                },
                cancellationToken: token
            );
        }
    }

    private static async Task<Measured> MeasureAsync(
        EtcdApiPeer peer,
        HostileLoad? load,
        double seconds,
        string root,
        CancellationToken token
    )
    {
        Func<Task>? after = load?.PrepareAsync is { } prepare ? await prepare(peer, token) : null;
        using CancellationTokenSource end = CancellationTokenSource.CreateLinkedTokenSource(token);
        HostileCallers? callers = load is null ? null : await HostileCallers.StartAsync(load, peer.Endpoints, root);
        Task<long> memory = WatchMemoryAsync(peer, end.Token);
        LoadResult puts;
        using (callers)
        {
            puts = await peer.RunAsync(new LoadSpec("put", 1, seconds, 1, ValueSize, SmallKeys), token);
        }

        await end.CancelAsync();
        if (after is not null)
        {
            await after();
        }

        // What the load left under way is not the next one's.
        await Task.Delay(1000, token);
        return new Measured(load?.Name ?? Undisturbed, puts, await memory);
    }

    private static async Task<long> WatchMemoryAsync(EtcdApiPeer peer, CancellationToken token)
    {
        long most = 0;
        while (!token.IsCancellationRequested)
        {
            most = Math.Max(most, MostResident(peer));
            await Task.Delay(200, CancellationToken.None);
        }

        return most;
    }

    private static long MostResident(EtcdApiPeer peer) =>
        peer.Nodes.Max(node => node.HasExited ? 0 : node.ResidentBytes());

    private static async Task WriteAsync(
        Options options,
        string peer,
        long idle,
        HostileLoad[] loads,
        List<Measured> results,
        CancellationToken token
    )
    {
        double calm = Median(results, Undisturbed, r => r.Puts.P99Milliseconds);
        StringBuilder text = new();
        text.AppendLine(CultureInfo.InvariantCulture, $"`{options.CommandLine}`")
            .AppendLine()
            .AppendLine(
                CultureInfo.InvariantCulture,
                $"Commit {Report.Commit()}, {DateTime.UtcNow:yyyy-MM-dd HH:mm} UTC, {Report.Machine()}; the hostile callers run there, too, in a process of their own. Three members ({peer}), one client that puts {ValueSize} B, {options.Seconds:0} s a case, medians of {options.Rounds} interleaved rounds. With {BigKeys} values of 1 MiB an idle member took {idle >> 20} MiB."
            )
            .AppendLine()
            .AppendLine(
                "| beside | puts/s | p50 ms | p99 ms | p99 of undisturbed | errors | most memory of a member, MiB |"
            )
            .AppendLine("|---|---|---|---|---|---|---|");
        foreach (string name in results.Select(r => r.Name).Distinct())
        {
            double p99 = Median(results, name, r => r.Puts.P99Milliseconds);
            text.AppendLine(
                CultureInfo.InvariantCulture,
                $"| {name} | {Median(results, name, r => r.Puts.OpsPerSecond):N0} | {Median(results, name, r => r.Puts.P50Milliseconds):0.0} | {p99:0.0} | {p99 / calm:0.0} | {results.Where(r => r.Name == name).Sum(r => r.Puts.Errors)} | {results.Where(r => r.Name == name).Max(r => r.Resident) >> 20} |"
            );
        }

        text.AppendLine();
        foreach (HostileLoad load in loads)
        {
            text.AppendLine(CultureInfo.InvariantCulture, $"- {load.Name}: {load.What}.");
        }

        Directory.CreateDirectory(Path.GetDirectoryName(options.Output) ?? ".");
        await File.WriteAllTextAsync(options.Output + ".md", text.ToString(), token);
        Console.WriteLine(text.ToString());
    }

    private static double Median(List<Measured> results, string name, Func<Measured, double> of)
    {
        double[] sorted = [.. results.Where(r => r.Name == name).Select(of).Order()];
        return sorted[sorted.Length / 2];
    }

    private sealed record Measured(string Name, LoadResult Puts, long Resident);
}
