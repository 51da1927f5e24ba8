using System.Text;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Loom.Bench.Wire;
using Loom.Etcd.Protos;
using Loom.TestSupport;

namespace Loom.Bench.Cluster;

/// <summary>
/// Processes that speak etcd's v3 gRPC API, usually three: etcd itself, or <c>loom serve</c>. The same client drives
/// both, with a connection to each member: so two of three calls enter at a follower.
/// </summary>
internal abstract class EtcdApiPeer(string root) : IPeer
{
    private readonly List<ChildProcess> nodes = [];
    private readonly List<Http2Connection> connections = [];
    private GrpcChannel[] stock = [];
    private long[] leases = [];
    private int[] clientPorts = [];
    private int[] peerPorts = [];

    public abstract string Name { get; }

    public string Meaning => "flushed on a majority";

    /// <summary>How many members vote. The loads of this class need three.</summary>
    public int Voters { get; init; } = 3;

    /// <summary>How many members there are. The voters come first.</summary>
    protected virtual int Count => Voters;

    public IReadOnlyList<ChildProcess> Nodes => nodes;

    public IReadOnlyList<string> Endpoints => [.. clientPorts.Select(p => $"http://127.0.0.1:{p}")];

    public IReadOnlyList<string> PeerUrls => [.. peerPorts.Select(p => $"http://127.0.0.1:{p}")];

    /// <summary>The members at which clients enter; null: all.</summary>
    public int[]? Entrances
    {
        get;
        set
        {
            field = value;
            Disconnect();
        }
    }

    public bool Supports(string operation) =>
        operation
            is "put"
                or "get"
                or "sget"
                or "range"
                or "page"
                or "cas"
                or "renew"
                or StockLoad.Put
                or StockLoad.Get;

    protected abstract string[] Command(int index, int[] clientPorts, int[] peerPorts, string directory);

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        Directory.CreateDirectory(root);
        int[] ports = FreePorts.Take(2 * Count);
        clientPorts = ports[..Count];
        peerPorts = ports[Count..];
        for (int i = 0; i < Count; i++)
        {
            nodes.Add(StartNode(i));
        }

        for (int i = 0; i < Count; i++)
        {
            await WaitUntilReadyAsync(i, cancellationToken);
        }
    }

    /// <summary>It answers a linearizable read, so it knows a leader and has caught up.</summary>
    public async Task WaitUntilReadyAsync(int index, CancellationToken cancellationToken)
    {
        DateTime until = DateTime.UtcNow.AddMinutes(2);
        using GrpcChannel channel = Open(Endpoints[index]);
        while (true)
        {
            try
            {
                await new KV.KVClient(channel).RangeAsync(
                    new RangeRequest { Key = Key(0) },
                    deadline: DateTime.UtcNow.AddSeconds(2),
                    cancellationToken: cancellationToken
                );
                return;
            }
            catch (RpcException exception)
            {
                if (DateTime.UtcNow > until || !nodes[index].IsRunning)
                {
                    throw new InvalidOperationException(
                        $"{Name}: a member does not serve; its log ends with\n{nodes[index].Tail(10)}",
                        exception
                    );
                }

                await Task.Delay(100, cancellationToken);
            }
        }
    }

    /// <summary>kill -9, what is to be done while it is down, and a new process.</summary>
    public ChildProcess RestartNode(int index, Action? meanwhile = null)
    {
        nodes[index].Dispose();
        meanwhile?.Invoke();
        return nodes[index] = StartNode(index);
    }

    /// <summary>Index of the leader, asked through Maintenance.Status of every endpoint.</summary>
    public async Task<int> LeaderAsync()
    {
        for (int attempt = 0; attempt < 100; attempt++)
        {
            for (int i = 0; i < Endpoints.Count; i++)
            {
                try
                {
                    using GrpcChannel channel = Open(Endpoints[i]);
                    StatusResponse status = await new Maintenance.MaintenanceClient(channel).StatusAsync(
                        new StatusRequest(),
                        deadline: DateTime.UtcNow.AddSeconds(1)
                    );
                    if (status.Leader != 0 && status.Leader == status.Header.MemberId)
                    {
                        return i;
                    }
                }
                catch (RpcException)
                {
                    // This one is down or has no leader yet: ask the next.
                }
            }

            await Task.Delay(50);
        }

        throw new InvalidOperationException($"{Name}: no leader\n{nodes[0].Tail()}");
    }

    public Task LoadKeysAsync(int keys, int valueSize, CancellationToken cancellationToken) =>
        LoadKeysAsync(0, keys, valueSize, cancellationToken);

    /// <summary>Puts the keys from the number <paramref name="first"/> on, until there are <paramref name="keys"/>.</summary>
    public async Task LoadKeysAsync(int first, int keys, int valueSize, CancellationToken cancellationToken)
    {
        int size = Math.Clamp((1 << 20) / valueSize, 1, 100);
        GrpcChannel[] channels = [.. (Entrances ?? [0, 1, 2]).Select(i => Open(Endpoints[i]))];
        KV.KVClient[] clients = [.. channels.Select(channel => new KV.KVClient(channel))];
        ByteString value = ByteString.CopyFrom(new byte[valueSize]);
        await Parallel.ForEachAsync(
            Enumerable.Range(0, (keys - first + size - 1) / size),
            new ParallelOptions { MaxDegreeOfParallelism = 8, CancellationToken = cancellationToken },
            async (batch, token) =>
            {
                TxnRequest txn = new();
                for (int k = first + (batch * size); k < Math.Min(keys, first + ((batch + 1) * size)); k++)
                {
                    txn.Success.Add(
                        new RequestOp
                        {
                            RequestPut = new PutRequest { Key = Key(k), Value = value },
                        }
                    );
                }

                for (int attempt = 0; ; attempt++)
                {
                    try
                    {
                        await clients[batch % clients.Length]
                            .TxnAsync(txn, deadline: DateTime.UtcNow.AddSeconds(20), cancellationToken: token);
                        return;
                    }
                    catch (RpcException) when (attempt < 5)
                    {
                        await Task.Delay(100, token);
                    }
                }
            }
        );
        Array.ForEach(channels, channel => channel.Dispose());
    }

    public async Task<LoadResult> RunAsync(LoadSpec spec, CancellationToken cancellationToken)
    {
        if (spec.Operation is StockLoad.Put or StockLoad.Get)
        {
            stock = stock.Length > 0 ? stock : [.. (Entrances ?? [0, 1, 2]).Select(i => Open(Endpoints[i]))];
            return (await StockLoad.RunAsync(stock, spec, cancellationToken)).ToResult(Name, spec);
        }

        if (spec.Operation == "renew" && leases.Length == 0)
        {
            leases = await GrantAsync(cancellationToken);
        }

        return (await WireLoad.RunAsync(Connect(spec.Clients), spec, leases)).ToResult(Name, spec);
    }

    public static ByteString Key(int number) => ByteString.CopyFrom(Encoding.ASCII.GetBytes($"key-{number:D11}"));

    public async ValueTask DisposeAsync()
    {
        Disconnect();
        nodes.ForEach(n => n.Dispose());
        await Task.CompletedTask;
        GC.SuppressFinalize(this);
    }

    public static GrpcChannel Open(string endpoint) =>
        GrpcChannel.ForAddress(
            endpoint,
            new GrpcChannelOptions
            {
                HttpHandler = new SocketsHttpHandler { UseProxy = false, EnableMultipleHttp2Connections = false },
                MaxReceiveMessageSize = null,
            }
        );

    private ChildProcess StartNode(int index) =>
        ChildProcess.Of(Command(index, clientPorts, peerPorts, Path.Combine(root, $"n{index + 1}")));

    /// <summary>Connections over all entrances; those that live since the last load serve the next one.</summary>
    private Http2Connection[] Connect(int clients)
    {
        int[] entrances = Entrances ?? [0, 1, 2];
        for (int i = 0; i < WireLoad.Connections(clients, entrances.Length); i++)
        {
            if (i < connections.Count && connections[i].IsOpen)
            {
                continue;
            }

            Http2Connection connection = new(Endpoints[entrances[i % entrances.Length]]);
            if (i < connections.Count)
            {
                connections[i].Dispose();
                connections[i] = connection;
            }
            else
            {
                connections.Add(connection);
            }
        }

        return [.. connections.Take(WireLoad.Connections(clients, entrances.Length))];
    }

    private void Disconnect()
    {
        connections.ForEach(connection => connection.Dispose());
        connections.Clear();
        Array.ForEach(stock, channel => channel.Dispose());
        stock = [];
    }

    private async Task<long[]> GrantAsync(CancellationToken cancellationToken)
    {
        using GrpcChannel channel = Open(Endpoints[0]);
        Lease.LeaseClient client = new(channel);
        long[] granted = new long[1_000];
        for (int i = 0; i < granted.Length; i++)
        {
            LeaseGrantRequest request = new() { TTL = 3600 };
            granted[i] = (await client.LeaseGrantAsync(request, cancellationToken: cancellationToken)).ID;
        }

        return granted;
    }
}
