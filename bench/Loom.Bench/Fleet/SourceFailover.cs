using System.Diagnostics;
using Grpc.Core;
using Grpc.Net.Client;
using Loom.Bench.Cluster;
using Loom.Etcd.Protos;
using static System.FormattableString;

namespace Loom.Bench.Fleet;

/// <summary>A writer and a watcher use one observer, while its source is killed or frozen.</summary>
internal static class SourceFailover
{
    private const int Trials = 3;

    public static async Task<string[]> MeasureAsync(string root, CancellationToken token)
    {
        List<string> lines =
        [
            "## The source of an observer is lost",
            "",
            "One writer overwrites one key at the observer, and never repeats a put. A watch at the observer must see each version once.",
            "",
            "| source | longest pause of puts, ms | of the watch, ms | failed puts | lost or doubled |",
            "|---|---|---|---|---|",
        ];
        foreach (
            (bool leads, bool freezes) in ((bool, bool)[])[(false, false), (true, false), (false, true), (true, true)]
        )
        {
            List<Outcome> all = [];
            while (all.Count < Trials)
            {
                all.Add(
                    await TrialAsync(
                        leads,
                        freezes,
                        Path.Combine(root, Invariant($"failover-{lines.Count}-{all.Count}")),
                        token
                    )
                );
            }

            lines.Add(
                Invariant(
                    $"| {(leads ? "the leader" : "a follower")}, {(freezes ? "frozen" : "killed")} | {Each(one => one.PutPause)} | {Each(one => one.WatchPause)} | {all.Sum(one => one.Failed)} | {all.Sum(one => one.Wrong)} |"
                )
            );

            string Each(Func<Outcome, double> part) =>
                string.Join(" · ", all.Select(part).Order().Select(ms => Invariant($"{ms:0}")));
        }

        return [.. lines];
    }

    private sealed record Outcome(double PutPause, double WatchPause, int Failed, long Wrong);

    private static async Task<Outcome> TrialAsync(bool leads, bool freezes, string root, CancellationToken token)
    {
        await using LoomNodePeer cluster = new(root);
        await cluster.StartAsync(token);
        using ObserverFleet fleet = new(cluster, Path.Combine(root, "observers"));
        _ = await fleet.AddAsync(3, token);
        int source = (await cluster.LeaderAsync() + (leads ? 0 : 1)) % 3;
        using GrpcChannel channel = EtcdApiPeer.Open(fleet.Endpoints[source]);
        using AsyncDuplexStreamingCall<WatchRequest, WatchResponse> watch = new Watch.WatchClient(channel).Watch(
            cancellationToken: token
        );
        await watch.RequestStream.WriteAsync(
            new()
            {
                CreateRequest = new() { Key = EtcdApiPeer.Key(0), StartRevision = 1 },
            },
            token
        );
        List<(long At, long Version)> seen = [];
        Task watching = WatchAsync(watch.ResponseStream, seen, token);
        Task<(List<long> Acknowledged, int Failed)> writing = WriteAsync(new KV.KVClient(channel), token);
        await Task.Delay(TimeSpan.FromSeconds(1), token);
        (freezes ? cluster.Nodes[source].Pause : (Action)cluster.Nodes[source].Kill)();
        (List<long> acknowledged, int failed) = await writing;
        await watching.WaitAsync(TimeSpan.FromSeconds(30), token);
        long wrong = Math.Abs(seen.Count - acknowledged.Count) + seen.Where((one, i) => one.Version != i + 1).Count();
        return new Outcome(LongestPause(acknowledged), LongestPause([.. seen.Select(one => one.At)]), failed, wrong);
    }

    /// <summary>Five seconds of puts. The delete at the end tells the watcher that it has seen all.</summary>
    private static async Task<(List<long>, int)> WriteAsync(KV.KVClient client, CancellationToken token)
    {
        (List<long> acknowledged, int failed) = ([], 0);
        for (long began = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(began).TotalSeconds < 5; )
        {
            try
            {
                _ = await client.PutAsync(new PutRequest { Key = EtcdApiPeer.Key(0) }, cancellationToken: token);
                acknowledged.Add(Stopwatch.GetTimestamp());
            }
            catch (RpcException)
            {
                failed++;
            }
        }

        _ = await client.DeleteRangeAsync(
            new DeleteRangeRequest { Key = EtcdApiPeer.Key(0) },
            cancellationToken: token
        );
        return (acknowledged, failed);
    }

    private static async Task WatchAsync(
        IAsyncStreamReader<WatchResponse> responses,
        List<(long, long)> seen,
        CancellationToken token
    )
    {
        await foreach (WatchResponse response in responses.ReadAllAsync(token))
        {
            foreach (long version in response.Events.Select(change => change.Kv.Version))
            {
                if (version == 0)
                {
                    return;
                }

                seen.Add((Stopwatch.GetTimestamp(), version));
            }
        }
    }

    private static double LongestPause(List<long> times) =>
        times.Zip(times.Skip(1), (a, b) => Stopwatch.GetElapsedTime(a, b).TotalMilliseconds).Max();
}
