using System.Diagnostics;
using dotnet_etcd;
using Google.Protobuf;
using Grpc.Core;
using Loom.Bench.Cluster;
using static System.FormattableString;

namespace Loom.Bench.Fleet;

/// <summary>Loom.Client beside dotnet-etcd. Both call the leader of one cluster from this process, by turns.</summary>
internal static class ClientSpeed
{
    private const int Rounds = 9;
    private const int Keys = 1000;
    private static readonly TimeSpan Turn = TimeSpan.FromSeconds(1);

    public static async Task<string[]> MeasureAsync(string root, CancellationToken token)
    {
        await using LoomNodePeer cluster = new(Path.Combine(root, "client"));
        await cluster.StartAsync(token);
        await cluster.LoadKeysAsync(Keys, 256, token);
        string leader = cluster.Endpoints[await cluster.LeaderAsync()];
        await using LoomClient loom = new(new() { Endpoints = [leader], FollowMembers = false });
        using EtcdClient etcd = new(leader, configureChannelOptions: channel =>
            channel.Credentials = ChannelCredentials.Insecure
        );
        ByteString[] keys = [.. Enumerable.Range(0, Keys).Select(i => EtcdApiPeer.Key(i))];
        ByteString value = ByteString.CopyFrom(new byte[256]);
        (string Name, Func<int, Task> Loom, Func<int, Task> Etcd)[] calls =
        [
            (
                "put",
                i => loom.PutAsync(keys[i].Memory, value.Memory, cancellationToken: token),
                i =>
                    etcd.PutAsync(
                        new Etcdserverpb.PutRequest { Key = keys[i], Value = value },
                        cancellationToken: token
                    )
            ),
            (
                "linearizable get",
                i => loom.GetAsync(keys[i].Memory, ReadConsistency.Linearizable, token).AsTask(),
                i => etcd.GetAsync(new Etcdserverpb.RangeRequest { Key = keys[i] }, cancellationToken: token)
            ),
        ];
        List<string> lines =
        [
            "## Loom.Client beside dotnet-etcd",
            "",
            Invariant(
                $"Values of 256 bytes, one client with one connection to the leader. Medians of {Rounds} turns of one second each."
            ),
            "",
            "| call | callers | Loom.Client, calls/s | dotnet-etcd, calls/s | ratio (least to most) |",
            "|---|---|---|---|---|",
        ];
        foreach ((string name, Func<int, Task> ours, Func<int, Task> theirs) in calls)
        {
            foreach (int callers in (int[])[1, 32])
            {
                lines.Add(Invariant($"| {name} | {callers} | {await CompareAsync(ours, theirs, callers)} |"));
            }
        }

        return [.. lines];
    }

    private static async Task<string> CompareAsync(Func<int, Task> ours, Func<int, Task> theirs, int callers)
    {
        // The first rounds wait for the compiler's last tier.
        const int Warm = 4;
        List<(double Ours, double Theirs)> rounds = [];
        while (rounds.Count < Warm + Rounds)
        {
            rounds.Add((await RateAsync(ours, callers), await RateAsync(theirs, callers)));
        }

        (double[] a, double[] b, double[] ratios) = (
            Sorted(r => r.Ours),
            Sorted(r => r.Theirs),
            Sorted(r => r.Ours / r.Theirs)
        );
        return Invariant(
            $"{a[Rounds / 2]:0} | {b[Rounds / 2]:0} | {ratios[Rounds / 2]:0.00} ({ratios[0]:0.00} to {ratios[^1]:0.00})"
        );

        double[] Sorted(Func<(double Ours, double Theirs), double> part) => [.. rounds.Skip(Warm).Select(part).Order()];
    }

    private static async Task<double> RateAsync(Func<int, Task> call, int callers)
    {
        (long began, int done) = (Stopwatch.GetTimestamp(), 0);
        await Task.WhenAll(
            Enumerable
                .Range(0, callers)
                .Select(async _ =>
                {
                    while (Stopwatch.GetElapsedTime(began) < Turn)
                    {
                        await call(Interlocked.Increment(ref done) % Keys);
                    }
                })
        );
        return done / Stopwatch.GetElapsedTime(began).TotalSeconds;
    }
}
