using System.Buffers.Binary;
using System.Globalization;

namespace Loom.Bench.Cluster;

/// <summary>One process that embeds the library as a voter of three.</summary>
internal static class LibraryNode
{
    private static readonly string[] Datacenters = ["east", "west", "south"];

    /// <summary>Arguments: directory, index, ports (comma separated).</summary>
    public static async Task<int> RunAsync(string[] args)
    {
        await using ILoomReplica store = await OpenAsync(args);
        await NodeConsole.ServeAsync(new LibraryConsole(store));
        return 0;
    }

    /// <summary>Opens the member.</summary>
    /// <param name="args">Those of <see cref="RunAsync"/>, and perhaps round trips.</param>
    /// <param name="configure">Changes options. Without it, the member has the defaults.</param>
    public static async Task<ILoomReplica> OpenAsync(string[] args, Action<LoomOptions>? configure = null)
    {
        LoomOptions options = new();
        Configure(options, args);
        configure?.Invoke(options);
        return await LoomStore.OpenAsync(options);
    }

    /// <summary>Sets the name, the directory and the cluster of a member, from the arguments of <see cref="OpenAsync"/>.</summary>
    public static void Configure(LoomOptions options, string[] args)
    {
        int index = int.Parse(args[1], CultureInfo.InvariantCulture);
        string[] ports = args[2].Split(',');
        Wan.Links links = new(Program.Numbers(args.ElementAtOrDefault(3) ?? "0,0,0"));
        bool isWide = links.Milliseconds.Sum() > 0;
        options.Name = $"n{index + 1}";
        options.Datacenter = Datacenters[index];
        options.DataDirectory = args[0];
        options.PreferredDatacenters = isWide ? [Datacenters[Wan.Links.Leader]] : [];
        options.TestPeerDelays = Enumerable
            .Range(0, isWide ? 3 : 0)
            .Where(other => other != index)
            .ToDictionary(
                other => Datacenters[other],
                other => TimeSpan.FromMilliseconds(links.Between(index, other) / 2.0)
            );
        options.InitialCluster =
        [
            .. Enumerable
                .Range(0, 3)
                .Select(i => new InitialMember(
                    $"n{i + 1}",
                    Datacenters[i],
                    MemberRole.Voter,
                    [$"http://127.0.0.1:{ports[i]}"]
                )),
        ];
    }

    private sealed class LibraryConsole(ILoomReplica store) : INodeConsole
    {
        public bool IsLeader => store.Status.Raft.Role == ReplicaRole.Leader;

        public async ValueTask<bool> WriteAsync(long number, int size, CancellationToken token)
        {
            try
            {
                await store.PutAsync(Key(number), new byte[size], cancellationToken: token);
                return true;
            }
            catch (LoomException)
            {
                return false;
            }
        }

        public async ValueTask<bool> ReadAsync(long number, CancellationToken token)
        {
            try
            {
                await store.GetAsync(Key(number), ReadConsistency.Linearizable, token);
                return true;
            }
            catch (LoomException)
            {
                return false;
            }
        }

        public async Task<bool> BarrierAsync(CancellationToken token)
        {
            try
            {
                await store.ReadBarrierAsync(token);
                return true;
            }
            catch (Exception e) when (e is LoomException or OperationCanceledException)
            {
                return false;
            }
        }

        public long[] Numbers() =>
            [
                .. store
                    .Range(new RangeQuery(KeyRange.All) { KeysOnly = true })
                    .KeyValues.Select(p => BinaryPrimitives.ReadInt64BigEndian(p.Key.Span)),
            ];

        private static byte[] Key(long number)
        {
            byte[] key = new byte[8];
            BinaryPrimitives.WriteInt64BigEndian(key, number);
            return key;
        }
    }
}
