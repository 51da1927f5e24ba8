using System.Globalization;
using System.Text;
using Loom.Bench.Cluster;

namespace Loom.Bench.Wan;

/// <summary>Linearizable reads over a WAN, with read leases, without them and on etcd, and what the leases cost the writes.</summary>
internal static class WanReadsRun
{
    private static readonly string[] WithLeases = ["--read-leases"];

    public static async Task<string> MeasureAsync(Links links, string root, CancellationToken token)
    {
        StringBuilder text = new();
        void Add(FormattableString line)
        {
            text.AppendLine(line.ToString(CultureInfo.InvariantCulture));
            Console.Error.WriteLine(line.ToString(CultureInfo.InvariantCulture));
        }

        Add(
            $"Three voters with 256 B values. The leader is {links.Between(Links.Leader, links.Nearest)} ms from the nearest follower, and {links.Between(Links.Leader, links.Farthest)} ms from the farthest. One trial each.\n"
        );
        Add($"| in the library | without leases | with leases | ratio |\n|---|---|---|---|");
        await LibraryAsync(links, root, Add, token);
        Add($"\n{(await LeasedPrefixesRun.MeasureAsync(links, root, token)).TrimEnd()}");

        Add(
            $"\n| etcd's Range in the farthest datacenter, one client | p50 ms | times as fast as etcd |\n|---|---|---|"
        );
        await RangesAsync(links, root, Add, token);

        Add(
            $"\n| fault, with leases on all members | longest pause of writes, ms | longest pause in 2 s from 3.5 s after it, ms |\n|---|---|---|"
        );
        foreach (
            (string who, int victim) in ((string, int)[])[("a holder", links.Farthest), ("the leader", Links.Leader)]
        )
        {
            foreach (bool freezes in (bool[])[false, true])
            {
                await using LoomNodePeer peer = new(
                    Path.Combine(root, $"pause-{victim}-{freezes}"),
                    links.Milliseconds,
                    WithLeases
                );
                (double first, double later) = await NodeReads.PauseAsync(
                    peer,
                    links,
                    freezes ? () => peer.Nodes[victim].Pause() : () => peer.Nodes[victim].Kill(),
                    token
                );
                Add($"| {who} is {(freezes ? "frozen" : "killed")} | {first:0} | {later:0} |");
            }
        }

        return text.ToString();
    }

    private static async Task LibraryAsync(
        Links links,
        string root,
        Action<FormattableString> add,
        CancellationToken token
    )
    {
        await using LibraryReads off = await LibraryReads.OpenAsync(
            Path.Combine(root, "off"),
            links,
            leases: false,
            token
        );
        await using LibraryReads on = await LibraryReads.OpenAsync(
            Path.Combine(root, "on"),
            links,
            leases: true,
            token
        );
        async Task<(T Off, T On)> BothAsync<T>(Func<LibraryReads, Task<T>> measure)
        {
            T without = await measure(off);
            await on.WarmAsync();
            T with = await measure(on);
            off.RequireLeader();
            on.RequireLeader();
            return (without, with);
        }

        void Row(string what, double without, double with) =>
            add($"| {what} | {without:N1} | {with:N1} | {with / without:0.#####} |");

        (
            (double Local, double Linearizable, double Waited) slow,
            (double Local, double Linearizable, double Waited) fast
        ) = await BothAsync(cluster => cluster.QuietAsync());
        Row("get in the farthest datacenter, no writes: mean µs", slow.Linearizable, fast.Linearizable);
        add($"| the same, as a multiple of a local `Get` | | {fast.Linearizable / fast.Local:0.00} | |");
        add($"| the same, share of gets that waited | {slow.Waited:P2} | {fast.Waited:P2} | |");

        (Samples without, Samples with) = await BothAsync(cluster => cluster.BesideWritesAsync());
        Row("the same beside 1,000 writes a second to other keys: p99 µs", without.Quantile(0.99), with.Quantile(0.99));
        foreach (int rate in (int[])[1000, 3000, 10_000])
        {
            (without, with) = await BothAsync(cluster => cluster.YcsbAsync(rate));
            Row($"YCSB B in all datacenters, {rate} calls a second: mean µs of a read", without.Mean, with.Mean);
        }

        foreach (
            (string where, int member) in ((string, int)[])
                [
                    ("the leader", Links.Leader),
                    ("the nearest follower", links.Nearest),
                    ("the farthest follower", links.Farthest),
                ]
        )
        {
            (without, with) = await BothAsync(cluster => cluster.WritesAsync(member));
            Row($"put at {where}: p50 ms", without.Quantile(0.5) / 1000, with.Quantile(0.5) / 1000);
        }
    }

    private static async Task RangesAsync(
        Links links,
        string root,
        Action<FormattableString> add,
        CancellationToken token
    )
    {
        using PeerRelays relays = new(links);
        EtcdApiPeer[] peers =
        [
            new EtcdPeer(Path.Combine(root, "etcd")) { Relays = relays },
            new LoomNodePeer(Path.Combine(root, "node-off"), links.Milliseconds) { Title = "Loom without leases" },
            new LoomNodePeer(Path.Combine(root, "node-on"), links.Milliseconds, WithLeases)
            {
                Title = "Loom with leases",
            },
        ];
        double? etcd = null;
        foreach (EtcdApiPeer peer in peers)
        {
            await using (peer)
            {
                double median = await NodeReads.RangeAsync(peer, links, token);
                etcd ??= median;
                add($"| {peer.Name} | {median:0.00} | {etcd / median:0.0} |");
            }
        }
    }
}
