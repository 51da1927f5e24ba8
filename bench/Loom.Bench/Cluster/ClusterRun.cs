using Loom.Bench.Baseline;
using Loom.Bench.Others;
using Loom.Bench.Wire;

namespace Loom.Bench.Cluster;

/// <summary>
/// The side-by-side load: every peer runs at once but only one is loaded at a time, interleaved in rounds, and each
/// cell is the median of its rounds.
/// Every round counts, from the first second, so a peer that needs to warm up shows it. Ratios are to the first peer.
/// </summary>
internal static class ClusterRun
{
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
        IPeer[] given = [.. peers];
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
                else if (peer is GaleraPeer galera)
                {
                    galera.LoadKeys(options.Keys, options.ValueSize);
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

        string[] others = [.. given.OfType<GaleraPeer>().Select(peer => peer.Name)];
        string goals =
            given[0] is EtcdPeer ? "\n## Goals\n\n" + Goals.Table(given[0].Name, others, Report.Medians(all)) : "";
        await Report.WriteAsync(options.Output, Report.Table(options.CommandLine, given, all) + goals, token);
        return 0;
    }

    private static async Task<LoadResult> MeasureAsync(IPeer peer, Cell cell, Options options, CancellationToken token)
    {
        LoadSpec spec = new(cell.Operation, cell.Clients, options.Seconds, 0, options.ValueSize, options.Keys);
        await using Meter meter = new(peer.Nodes, await peer.LeaderAsync());
        LoadResult result = await peer.RunAsync(spec, token);
        return result with { Servers = await meter.StopAsync() };
    }

    private static IPeer Create(string name, string root) =>
        name switch
        {
            "etcd" => new EtcdPeer(root),
            "loom" => new LoomNodePeer(root),
            "loom-archive" => LoomNodePeer.WithArchive(root),
            "library" => new LibraryPeer(root),
            "dotnext" => new StockPeer(safe: false, root),
            "dotnext-safe" => new StockPeer(safe: true, root),
            "galera" => new GaleraPeer(root),
            _ when name.Split('=') is [string title, string program] => new LoomNodePeer(root)
            {
                Title = title,
                Program = Path.GetFullPath(program),
            },
            _ => throw new ArgumentException($"no peer '{name}'"),
        };
}
