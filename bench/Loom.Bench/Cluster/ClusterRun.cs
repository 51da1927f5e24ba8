using Loom.Bench.Baseline;
using Loom.Bench.Others;
using Loom.Bench.Wire;

namespace Loom.Bench.Cluster;

/// <summary>
/// The side-by-side load: every peer runs at once but only one is loaded at a time, interleaved in rounds, and each
/// cell is the median of its rounds.
/// Every round counts, from the first second: who needs to warm up shows it.
/// </summary>
internal static class ClusterRun
{
    private static string Baseline => EtcdPeer.Title;

    public sealed record Options(
        Cell[] Cells,
        double Seconds,
        int ValueSize,
        int Keys,
        int Rounds,
        string[] Peers,
        string Output,
        string Root,
        string CommandLine
    );

    public static async Task<int> RunAsync(Options options, CancellationToken token)
    {
        List<IPeer> peers = [.. options.Peers.Select(p => Create(p, Path.Combine(options.Root, p.Split('=')[0])))];
        List<LoadResult> all = [];
        try
        {
            foreach (IPeer peer in peers)
            {
                Console.Error.WriteLine($"starting {peer.Name}");
                await peer.StartAsync(token);
                if (peer is EtcdApiPeer api)
                {
                    await api.LoadKeysAsync(options.Keys, options.ValueSize, token);
                }
                else if (peer is OtherPeer other)
                {
                    other.LoadKeys(options.Keys, options.ValueSize);
                }
            }

            // This also compiles the load, before it is anyone's turn.
            foreach (EtcdApiPeer peer in peers.OfType<EtcdApiPeer>())
            {
                await WireCheck.RunAsync(peer, token);
            }

            for (int round = 1; round <= options.Rounds; round++)
            {
                foreach (Cell cell in options.Cells)
                {
                    foreach (IPeer peer in peers.Where(p => p.Supports(cell.Operation)))
                    {
                        all.Add(await MeasureAsync(peer, cell, options, token));
                        Console.Error.WriteLine($"round {round}: {Report.Line(all[^1])}");
                    }
                }

                // So that none always comes first.
                peers.Reverse();
            }
        }
        finally
        {
            foreach (IPeer peer in peers)
            {
                await peer.DisposeAsync();
            }
        }

        LoadResult[] medians =
        [
            .. all.GroupBy(r => (r.Peer, r.Operation, r.Clients))
                .Select(g => g.OrderBy(r => r.OpsPerSecond).ElementAt(g.Count() / 2)),
        ];
        await Report.WriteAsync(
            Path.GetDirectoryName(options.Output) ?? ".",
            Path.GetFileName(options.Output),
            options.CommandLine,
            Baseline,
            medians,
            peers.Select(p => (p.Name, p.Meaning))
        );
        string chart = RatioChart.Draw("Loom gRPC", Baseline, medians);
        await File.WriteAllTextAsync(options.Output + ".svg", chart, token);
        string goals = Goals.Table(Baseline, peers.OfType<OtherPeer>().Select(peer => peer.Name), medians);
        Console.WriteLine(goals);
        await Page.FillAsync(options.Output, "cluster", goals, token);
        return 0;
    }

    private static async Task<LoadResult> MeasureAsync(IPeer peer, Cell cell, Options options, CancellationToken token)
    {
        LoadSpec spec = new(cell.Operation, cell.Clients, options.Seconds, 0, options.ValueSize, options.Keys);
        if (peer.Nodes.Count == 0)
        {
            return await peer.RunAsync(spec, token);
        }

        await using Meter meter = new(peer.Nodes, await peer.LeaderAsync());
        LoadResult result = await peer.RunAsync(spec, token);
        return result with { Servers = await meter.StopAsync() };
    }

    private static IPeer Create(string name, string root) =>
        name switch
        {
            "etcd" => new EtcdPeer(root),
            "loom" => new LoomNodePeer(root),
            "library" => new LibraryPeer(root),
            "dotnext" => new StockPeer(safe: false, root),
            "dotnext-safe" => new StockPeer(safe: true, root),
            "redis" => new RedisPeer(root),
            "postgres" => new PostgresPeer(root),
            "zookeeper" => new ZooKeeperPeer(root),
            "galera" => new GaleraPeer(root),
            _ when name.Split('=') is [string title, string program] => new LoomNodePeer(root)
            {
                Title = title,
                Program = program,
            },
            _ => throw new ArgumentException($"no peer '{name}'"),
        };
}
