using System.Text.Json;
using Loom.Bench.Cluster;
using Loom.Bench.Jobs;
using Loom.Bench.Others;
using Loom.Bench.Wan;
using static System.FormattableString;

namespace Loom.Bench.Wide;

/// <summary>Starts the stores that a run needs, and ends all their processes.</summary>
internal sealed class Deployments(WideOptions options) : IAsyncDisposable
{
    private readonly Dictionary<Kind, Deployment> started = [];
    private readonly List<IAsyncDisposable> servers = [];
    private readonly List<ChildProcess> callers = [];
    private Addresses shared = new(options.Root, options.NpgsqlSettings);

    /// <summary>The peers start first, so that a missing program ends the run at once. Loom also copies from PostgreSQL.</summary>
    private enum Kind
    {
        Redis,
        Etcd,
        Postgres,
        InProcess,
        Members,
        EarlierMembers,
        Nodes,
    }

    /// <summary>The names of the peers that run, with their versions.</summary>
    public IEnumerable<string> Peers => started.Where(one => one.Key < Kind.InProcess).Select(one => one.Value.Title);

    public Deployment this[Contestant contestant] => started[KindOf(contestant)];

    public async Task StartAsync(IEnumerable<Contestant> contestants, CancellationToken token)
    {
        foreach (Kind kind in contestants.Select(KindOf).Distinct().Order())
        {
            string directory = Path.Combine(options.Root, kind.ToString());
            started[kind] = await (
                kind switch
                {
                    Kind.Redis => StartRedisAsync(directory, token),
                    Kind.Etcd => StartEtcdAsync(directory, token),
                    Kind.Postgres => StartPostgresAsync(directory, token),
                    Kind.InProcess => StartCallerAsync("stores in memory", [], shared, token),
                    Kind.Members => StartMembersAsync(directory, build: null, token),
                    Kind.EarlierMembers => StartMembersAsync(directory, options.Before, token),
                    _ => StartNodesAsync(directory, token),
                }
            );
            await Console.Error.WriteLineAsync($"started {started[kind].Title}", CancellationToken.None);
        }
    }

    public async ValueTask DisposeAsync()
    {
        callers.ForEach(caller => caller.Dispose());
        foreach (IAsyncDisposable one in servers)
        {
            await one.DisposeAsync();
        }
    }

    private static Kind KindOf(Contestant contestant) =>
        contestant.Side switch
        {
            Side.Embedded or Side.EfCore => contestant.IsEarlierBuild ? Kind.EarlierMembers : Kind.Members,
            Side.Client or Side.CommandLine => Kind.Nodes,
            Side.Npgsql or Side.NpgsqlEfCore or Side.Psql => Kind.Postgres,
            Side.Etcd => Kind.Etcd,
            Side.Redis => Kind.Redis,
            _ => Kind.InProcess,
        };

    private T Own<T>(T store)
        where T : IAsyncDisposable
    {
        servers.Add(store);
        return store;
    }

    private async Task<Deployment> StartRedisAsync(string directory, CancellationToken token)
    {
        RedisServer redis = Own(new RedisServer(directory));
        await redis.StartAsync(token);
        return await StartCallerAsync(redis.Name, redis.Nodes, shared with { Redis = redis.Endpoint }, token);
    }

    private async Task<Deployment> StartEtcdAsync(string directory, CancellationToken token)
    {
        EtcdPeer etcd = Own(new EtcdPeer(directory) { Voters = options.Members });
        await etcd.StartAsync(token);
        return await StartCallerAsync(etcd.Name, etcd.Nodes, shared with { Etcd = await EntranceAsync(etcd) }, token);
    }

    private async Task<Deployment> StartPostgresAsync(string directory, CancellationToken token)
    {
        PostgresServers postgres = Own(
            new PostgresServers(directory) { Settings = PostgresServers.ForQueries, IsAlone = options.Members == 1 }
        );
        await postgres.StartAsync(token);
        shared = shared with { PostgresPort = postgres.PrimaryPort };
        return await StartCallerAsync(postgres.Name, postgres.Nodes, shared, token);
    }

    private async Task<Deployment> StartNodesAsync(string directory, CancellationToken token)
    {
        string[] flags = [.. LoomSettings.Flags, .. options.HasReadLeases ? ["--read-leases"] : (string[])[]];
        LoomNodePeer nodes = Own(new LoomNodePeer(directory, extra: flags) { Voters = options.Members });
        await nodes.StartAsync(token);
        Addresses addresses = shared with { Loom = await EntranceAsync(nodes), LoomProgram = NodeBuild.Program };
        return await StartCallerAsync("Loom's nodes", nodes.Nodes, addresses, token);
    }

    private async Task<Deployment> StartMembersAsync(string directory, string? build, CancellationToken token)
    {
        EmbeddedMembers members = Own(new EmbeddedMembers(directory, build, options, shared));
        await members.StartAsync(token);
        return options.Members == 1
            ? new Deployment(members.Name, members.Nodes, members.Node(0))
            : new Deployment(members.Name, members.Nodes, members.Node(Entrance(Links.Leader)))
            {
                PlaceLeaderAsync = cancellation => NodeCommands.PlaceLeaderAsync(members, cancellation),
            };
    }

    private async Task<Deployment> StartCallerAsync(
        string title,
        IReadOnlyList<ChildProcess> nodes,
        Addresses addresses,
        CancellationToken token
    )
    {
        callers.Add(ChildProcess.OfRole([WideNode.Role, JsonSerializer.Serialize(addresses)]));
        await NodeCommands.AwaitStartAsync(title, callers[^1], token);
        return new Deployment(title, nodes, callers[^1]);
    }

    /// <summary>Returns the member that the callers use.</summary>
    private int Entrance(int leader) => options.AtFollower ? (leader + 1) % options.Members : leader;

    private async Task<string> EntranceAsync(EtcdApiPeer cluster) =>
        cluster.Endpoints[Entrance(await cluster.LeaderAsync())];

    private sealed class EmbeddedMembers(string root, string? build, WideOptions options, Addresses addresses)
        : ConsolePeer(root, build, options.Members)
    {
        public override string Name { get; } =
            build is null ? "Loom's embedded members" : "the earlier build's members";

        public override string Meaning => "flushed on a majority";

        protected override bool LoadOnLeaderOnly => true;

        public override bool Supports(string operation) => false;

        protected override IEnumerable<string> NodeArguments(int index, int[] ports, string directory) =>
            [
                WideNode.Role,
                JsonSerializer.Serialize(addresses),
                Invariant($"{options.Members}"),
                options.HasReadLeases.ToString(),
                directory,
                Invariant($"{index}"),
                string.Join(',', ports),
            ];
    }
}
