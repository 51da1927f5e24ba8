using Grpc.Core;
using Grpc.Net.Client;
using Loom.Bench.Cluster;
using Loom.Etcd.Protos;
using Loom.TestSupport;

namespace Loom.Bench.Failover;

/// <summary>A program that speaks etcd's API.</summary>
internal sealed record Contender(string Name, string Program, bool IsLoom);

/// <summary>One voter in each datacenter of the <see cref="Laboratory"/>, with default settings, and perhaps an observer.</summary>
internal sealed class LabCluster(Contender store, string root) : LabProcesses(root)
{
    public static readonly int[] Sites = [0, 1, 2];

    private readonly Dictionary<(int Site, int Host), GrpcChannel> channels = [];

    /// <summary>Host 1 has the voter, and host 2 the observer.</summary>
    public KV.KVClient Keys(int site, int host = 1) => new(channels[(site, host)]);

    public async Task StartAsync(Scenario scenario, int leader, CancellationToken token)
    {
        foreach (int site in Sites)
        {
            Start(
                site,
                1,
                [.. VoterFlags(site), .. scenario.HasReadLeases ? ["--read-leases"] : Array.Empty<string>()]
            );
        }

        await AwaitAllAsync(token);
        await MoveLeaderAsync(leader, token);
        foreach (int site in scenario.HasFleet ? Sites : [])
        {
            Start(site, 2, ["--observer", "--seeds", string.Join(',', Sites.Select(Laboratory.PeerUrl))]);
        }

        await AwaitAllAsync(token);
    }

    /// <summary>The datacenter of the member that leads; -1: none does.</summary>
    public async Task<int> LeaderAsync() =>
        Array.FindIndex(await Task.WhenAll(Sites.Select(StatusAsync)), one => one.Leader == one.Header.MemberId);

    public async Task<ulong> TermAsync(int site) => (await StatusAsync(site)).RaftTerm;

    public override void Dispose()
    {
        base.Dispose();
        channels.Values.ToList().ForEach(channel => channel.Dispose());
    }

    private string[] VoterFlags(int site) =>
        [
            .. (string[])["--name", $"n{site}", "--listen-peer-urls", Laboratory.PeerUrl(site)],
            .. (string[])["--initial-advertise-peer-urls", Laboratory.PeerUrl(site)],
            .. (string[])["--advertise-client-urls", Laboratory.ClientUrl(site), "--initial-cluster"],
            string.Join(
                ',',
                Sites.Select(one =>
                    $"n{one}{(store.IsLoom ? "@" + Laboratory.Datacenter(one) : "")}={Laboratory.PeerUrl(one)}"
                )
            ),
        ];

    private void Start(int site, int host, string[] flags)
    {
        string url = Laboratory.ClientUrl(site, host);
        string[] all = [.. flags, "--data-dir", Path.Combine(Root, $"{site}-{host}"), "--listen-client-urls", url];
        string[] command = store.IsLoom
            ? NodeProgram.Command(store.Program, ["serve", "--datacenter", Laboratory.Datacenter(site), .. all])
            : [store.Program, .. all, "--logger", "zap", "--log-level", "warn"];
        Add(site, ChildProcess.Of(Laboratory.On(site, host, command)));
        channels[(site, host)] = GrpcChannel.ForAddress(
            url,
            new GrpcChannelOptions
            {
                // A caller must not wait for a free stream behind the calls that a failover holds up.
                HttpHandler = new SocketsHttpHandler { UseProxy = false, EnableMultipleHttp2Connections = true },
                InitialReconnectBackoff = TimeSpan.FromMilliseconds(50),
                MaxReconnectBackoff = TimeSpan.FromMilliseconds(100),
                MaxReceiveMessageSize = null,
            }
        );
    }

    private async Task AwaitAllAsync(CancellationToken token)
    {
        foreach ((int site, int host) in channels.Keys)
        {
            await RepeatAsync(
                async deadline =>
                    await Keys(site, host).RangeAsync(new() { Key = EtcdApiPeer.Key(0) }, deadline: deadline)
                        is not null,
                token
            );
        }
    }

    private Task MoveLeaderAsync(int site, CancellationToken token) =>
        RepeatAsync(
            async deadline =>
            {
                int leader = await LeaderAsync();
                if (leader >= 0 && leader != site)
                {
                    MoveLeaderRequest request = new() { TargetID = (await StatusAsync(site)).Header.MemberId };
                    _ = await new Maintenance.MaintenanceClient(channels[(leader, 1)]).MoveLeaderAsync(
                        request,
                        deadline: deadline
                    );
                }

                return leader == site;
            },
            token
        );

    private Task<StatusResponse> StatusAsync(int site) =>
        new Maintenance.MaintenanceClient(channels[(site, 1)])
            .StatusAsync(new StatusRequest(), deadline: DateTime.UtcNow.AddSeconds(5))
            .ResponseAsync;

    private async Task RepeatAsync(Func<DateTime, Task<bool>> attempt, CancellationToken token)
    {
        for (DateTime until = DateTime.UtcNow.AddMinutes(1); DateTime.UtcNow < until; await Task.Delay(50, token))
        {
            try
            {
                if (await attempt(DateTime.UtcNow.AddSeconds(2)))
                {
                    return;
                }
            }
            catch (RpcException)
            {
                // The member does not serve yet.
            }
        }

        throw new InvalidOperationException($"{store.Name} does not start:\n{All.Last().Tail(10)}");
    }
}
