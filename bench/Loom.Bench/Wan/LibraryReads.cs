using System.Diagnostics;
using Loom.Bench.Cluster;
using Loom.TestSupport;

namespace Loom.Bench.Wan;

/// <summary>Three embedded voters in this process, with held frames between them, and the reads that are measured there.</summary>
internal sealed class LibraryReads(LoomStore[] stores, Links links) : IAsyncDisposable
{
    private const int Keys = 100_000;

    private static readonly byte[] Value = new byte[256];
    private static readonly ReadOnlyMemory<byte>[] AllKeys =
    [
        .. Enumerable.Range(0, Keys).Select(i => EtcdApiPeer.Key(i).Memory),
    ];

    /// <summary>Zipf 0.99: the sum of the weights of all keys up to each one.</summary>
    private static readonly double[] Zipf = Sums();

    private LoomStore Far => stores[links.Farthest];

    public static async Task<LibraryReads> OpenAsync(string root, Links links, bool leases, CancellationToken token)
    {
        LibraryReads cluster = new(await OpenStoresAsync(root, links, leases, [], token), links);
        await cluster.LoadAsync(token);
        return cluster;
    }

    /// <summary>Three empty members in this process.</summary>
    public static async Task<LoomStore[]> OpenStoresAsync(
        string root,
        Links links,
        bool leases,
        string[] leasedPrefixes,
        CancellationToken token
    )
    {
        int[] ports = FreePorts.Take(3);
        InitialMember[] members =
        [
            .. ports.Select(
                (port, i) =>
                    new InitialMember(
                        $"n{i}",
                        LoomNodePeer.DatacenterOf(i),
                        MemberRole.Voter,
                        [$"http://127.0.0.1:{port}"]
                    )
            ),
        ];
        return await Task.WhenAll(
            members.Select(
                (member, i) =>
                    LoomStore.OpenAsync(
                        new LoomOptions
                        {
                            Name = member.Name,
                            Datacenter = member.Datacenter,
                            DataDirectory = Path.Combine(root, member.Name),
                            InitialCluster = members,
                            ListenPeerUrls = [$"http://127.0.0.1:{ports[i]}"],
                            ReadLeases = leases,
                            ReadLeasePrefixes = leasedPrefixes,
                            PreferredDatacenters = [LoomNodePeer.DatacenterOf(Links.Leader)],
                            TestPeerDelays = Enumerable
                                .Range(0, 3)
                                .Where(other => other != i)
                                .ToDictionary(LoomNodePeer.DatacenterOf, other =>
                                    TimeSpan.FromMilliseconds(links.Between(i, other) / 2.0)
                                ),
                        },
                        token
                    )
            )
        );
    }

    /// <summary>Each member reads for a while. So it holds a lease where there are leases, and the code is compiled.</summary>
    public Task WarmAsync() =>
        Task.WhenAll(stores.Select(store => Samples.AtRateAsync(2000, 1.5, i => store.GetAsync(AllKeys[i % Keys]))));

    /// <summary>The mean time of a local get and of a linearizable one in the farthest datacenter, without writes, in µs.</summary>
    public async Task<(double Local, double Linearizable, double Waited)> QuietAsync()
    {
        (Samples local, Samples linearizable) = (new(), new());
        for (long began = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(began).TotalSeconds < 2; )
        {
            await local.TimeAsync(() => new ValueTask<KeyValue?>(Far.Get(AnyKey())));
            await linearizable.TimeAsync(() => Far.GetAsync(AnyKey()));
        }

        return (local.Mean, linearizable.Mean, linearizable.Waited);
    }

    /// <summary>Gets in the farthest datacenter, beside 1,000 puts a second at the leader to other keys.</summary>
    public async Task<Samples> BesideWritesAsync()
    {
        Task<Samples> writes = Samples.AtRateAsync(1000, 6, i => new ValueTask<Revision>(
            stores[Links.Leader].PutAsync(AllKeys[i % 1000], Value)
        ));
        await Task.Delay(500);
        Samples reads = await Samples.AtRateAsync(2000, 5, _ => Far.GetAsync(AllKeys[Random.Shared.Next(1000, Keys)]));
        _ = await writes;
        return reads;
    }

    /// <summary>YCSB B in all datacenters. The rate is fixed, because a faster store would otherwise get more writes.</summary>
    public async Task<Samples> YcsbAsync(int perSecond)
    {
        Samples reads = new();
        _ = await Samples.AtRateAsync(perSecond, 6, async i =>
        {
            int rank = Array.BinarySearch(Zipf, Random.Shared.NextDouble() * Zipf[^1]);
            (LoomStore store, ReadOnlyMemory<byte> key) = (stores[i % 3], AllKeys[rank < 0 ? ~rank : rank]);
            await (
                Random.Shared.Next(100) < 5 ? store.PutAsync(key, Value) : reads.TimeAsync(() => store.GetAsync(key))
            );
            return i;
        });
        return reads;
    }

    public Task<Samples> WritesAsync(int member) =>
        Samples.AtRateAsync(50, 2, i => new ValueTask<Revision>(stores[member].PutAsync(AllKeys[i], Value)));

    public void RequireLeader()
    {
        if (stores[Links.Leader].Status.Raft.Role != ReplicaRole.Leader)
        {
            throw new InvalidOperationException("The leader has changed, so the ratios would be wrong. Run again.");
        }
    }

    public async ValueTask DisposeAsync() => await Task.WhenAll(stores.Select(store => store.DisposeAsync().AsTask()));

    private static ReadOnlyMemory<byte> AnyKey() => AllKeys[Random.Shared.Next(Keys)];

    private static double[] Sums()
    {
        double sum = 0;
        return [.. Enumerable.Range(1, Keys).Select(rank => sum += Math.Pow(rank, -0.99))];
    }

    private async Task LoadAsync(CancellationToken token)
    {
        await Parallel.ForEachAsync(
            AllKeys.Chunk(100),
            new ParallelOptions { MaxDegreeOfParallelism = 32, CancellationToken = token },
            async (keys, stop) =>
                await stores[0]
                    .TransactAsync(new Transaction([], [.. keys.Select(key => new PutOperation(key, Value))], []), stop)
        );
        LoomStore leader = stores.Single(store => store.Status.Raft.Role == ReplicaRole.Leader);
        await leader.Cluster.TransferLeadershipAsync(stores[Links.Leader].Status.Raft.MemberId, token);
    }
}
