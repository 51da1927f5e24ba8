using System.Diagnostics;
using Grpc.Core;
using Grpc.Net.Client;
using Loom.Bench.Cluster;
using Loom.Etcd.Protos;

namespace Loom.Bench.Wan;

/// <summary>What is measured on processes: etcd's Range in the farthest datacenter, and the pause of writes after a fault.</summary>
internal static class NodeReads
{
    /// <summary>The median time of a linearizable Range of one client, in ms.</summary>
    public static async Task<double> RangeAsync(EtcdApiPeer peer, Links links, CancellationToken token)
    {
        await peer.StartAsync(token);
        await peer.LoadKeysAsync(1000, 256, token);
        await MoveLeaderAsync(peer, token);
        peer.Entrances = [links.Farthest];
        return (await peer.RunAsync(new LoadSpec("get", 1, 4, 1.5, 256, 1000), token)).P50Milliseconds;
    }

    /// <summary>All members have readers, and the nearest follower has a writer. Returns the two longest pauses, in ms.</summary>
    public static async Task<(double First, double Later)> PauseAsync(
        LoomNodePeer peer,
        Links links,
        Action fault,
        CancellationToken token
    )
    {
        await peer.StartAsync(token);
        await MoveLeaderAsync(peer, token);
        using CancellationTokenSource stop = new();
        Task reading = Task.WhenAll(peer.Endpoints.Select(endpoint => ReadAsync(endpoint, stop.Token)));
        await using SteadyWriter writer = new(peer.Endpoints[links.Nearest]);
        await Task.Delay(2000, token);
        await WaitForLeasesAsync(peer, token);
        _ = writer.Take();
        fault();
        await Task.Delay(3500, token);
        double first = writer.Take().GapMilliseconds;
        await Task.Delay(2000, token);
        double later = writer.Take().GapMilliseconds;
        await stop.CancelAsync();
        await reading;
        return (first, later);
    }

    /// <summary>On a busy machine a member may lose its lease for being slow. Its loss would then pause no write.</summary>
    private static async Task WaitForLeasesAsync(LoomNodePeer peer, CancellationToken token)
    {
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false });
        for (long began = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(began).TotalMinutes < 2; )
        {
            string[] metrics = await Task.WhenAll(
                peer.Endpoints.Select(endpoint => http.GetStringAsync(new Uri($"{endpoint}/metrics"), token))
            );
            if (metrics.All(text => text.Contains("\nloom_raft_holds_read_lease 1\n", StringComparison.Ordinal)))
            {
                return;
            }

            await Task.Delay(500, token);
        }

        throw new InvalidOperationException("A member got no read lease. Run again on a quieter machine.");
    }

    private static async Task ReadAsync(string endpoint, CancellationToken stop)
    {
        using GrpcChannel channel = EtcdApiPeer.Open(endpoint);
        KV.KVClient client = new(channel);
        while (!stop.IsCancellationRequested)
        {
            try
            {
                _ = await client.RangeAsync(new RangeRequest { Key = EtcdApiPeer.Key(0) }, cancellationToken: stop);
            }
            catch (RpcException)
            {
                // The member is the victim, or has no leader yet.
            }

            await Task.Delay(50, CancellationToken.None);
        }
    }

    private static async Task MoveLeaderAsync(EtcdApiPeer peer, CancellationToken token)
    {
        using GrpcChannel leader = EtcdApiPeer.Open(peer.Endpoints[await peer.LeaderAsync()]);
        using GrpcChannel target = EtcdApiPeer.Open(peer.Endpoints[Links.Leader]);
        StatusResponse status = await new Maintenance.MaintenanceClient(target).StatusAsync(
            new StatusRequest(),
            cancellationToken: token
        );
        _ = await new Maintenance.MaintenanceClient(leader).MoveLeaderAsync(
            new MoveLeaderRequest { TargetID = status.Header.MemberId },
            cancellationToken: token
        );
    }
}
