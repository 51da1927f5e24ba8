using Google.Protobuf;
using Grpc.Net.Client;
using Loom.Bench.Cluster;
using Loom.Etcd.Protos;
using static System.FormattableString;

namespace Loom.Bench.Fleet;

/// <summary>What further replicas cost the three voters, while one writer puts at the leader.</summary>
internal static class ReplicaCost
{
    private const int Rounds = 3;
    private const int Puts = 600;

    private static readonly (int Standbys, int Observers)[] Cases = [(0, 0), (0, 1), (0, 30), (0, 100), (30, 0)];

    private sealed record Sample(
        double PerSecond,
        double Bytes,
        double Cpu,
        double FeedCpu,
        int Threads,
        int OwnThreads
    );

    public static async Task<string[]> MeasureAsync(string root, CancellationToken token)
    {
        List<Sample>[] samples = [.. Cases.Select(_ => new List<Sample>())];
        for (int trial = 0; trial < Rounds * Cases.Length; trial++)
        {
            (int standbys, int observers) = Cases[trial % Cases.Length];
            string directory = Path.Combine(root, Invariant($"cost-{trial}"));
            samples[trial % Cases.Length].Add(await SampleAsync(standbys, observers, directory, token));
            Directory.Delete(directory, recursive: true);
            Console.WriteLine($"{standbys} standbys, {observers} observers: {samples[trial % Cases.Length][^1]}");
        }

        Sample[] medians = [.. samples.Select(Median)];
        return
        [
            "## What a replica costs",
            "",
            Invariant(
                $"One writer puts {Puts} values of 256 bytes at the leader. Medians of {Rounds} rounds, each with new processes. CPU is that of the three voters together."
            ),
            "",
            "| further replicas | puts/s | bytes between datacenters for a put | threads of the leader (Loom's own) | CPU for a put, µs | more for each replica, µs | of that the feed's thread, µs |",
            "|---|---|---|---|---|---|---|",
            .. Cases.Zip(medians, (one, sample) => Row(one.Standbys, one.Observers, sample, medians[0])),
        ];
    }

    private static string Row(int standbys, int observers, Sample sample, Sample alone)
    {
        string title =
            standbys > 0 ? Invariant($"standbys: {standbys}")
            : observers > 0 ? Invariant($"observers: {observers}")
            : "none";
        string each =
            standbys + observers == 0 ? "" : Invariant($"{(sample.Cpu - alone.Cpu) / (standbys + observers):0.0}");
        string feed = observers == 0 ? "" : Invariant($"{sample.FeedCpu / observers:0.0}");
        return Invariant(
            $"| {title} | {sample.PerSecond:0} | {sample.Bytes:0} ({sample.Bytes / alone.Bytes:0.00}×) | {sample.Threads} ({sample.OwnThreads}) | {sample.Cpu:0} | {each} | {feed} |"
        );
    }

    private static Sample Median(List<Sample> all)
    {
        return new(
            Of(s => s.PerSecond),
            Of(s => s.Bytes),
            Of(s => s.Cpu),
            Of(s => s.FeedCpu),
            Of(s => s.Threads),
            Of(s => s.OwnThreads)
        );

        T Of<T>(Func<Sample, T> part) => all.Select(part).Order().ElementAt(all.Count / 2);
    }

    private static async Task<Sample> SampleAsync(int standbys, int observers, string root, CancellationToken token)
    {
        await using LoomNodePeer cluster = new(root) { Standbys = standbys };
        await cluster.StartAsync(token);
        using ObserverFleet fleet = new(cluster, Path.Combine(root, "observers"));
        _ = await fleet.AddAsync(observers, token);

        // An observer that began far away has come home by then.
        await Task.Delay(TimeSpan.FromSeconds(observers > 0 ? 6 : 1), token);
        int leader = await cluster.LeaderAsync();
        using GrpcChannel channel = EtcdApiPeer.Open(cluster.Endpoints[leader]);
        await PutAsync(channel, 100, token);
        Dictionary<int, string> datacenters = new[] { cluster.Nodes, fleet.Nodes }
            .SelectMany(nodes => nodes.Select((node, i) => (node.Id, LoomNodePeer.DatacenterOf(i))))
            .ToDictionary();
        long bytes = KernelCounts.BytesBetween(datacenters);
        (double cpu, double feed) = CpuOf(cluster);
        long began = System.Diagnostics.Stopwatch.GetTimestamp();
        await PutAsync(channel, Puts, token);
        double seconds = System.Diagnostics.Stopwatch.GetElapsedTime(began).TotalSeconds;
        (double cpuAfter, double feedAfter) = CpuOf(cluster);
        List<(string Name, double CpuSeconds)> threads = KernelCounts.Threads(cluster.Nodes[leader].Id);
        return new Sample(
            Puts / seconds,
            (KernelCounts.BytesBetween(datacenters) - bytes) / (double)Puts,
            (cpuAfter - cpu) * 1e6 / Puts,
            (feedAfter - feed) * 1e6 / Puts,
            threads.Count,
            threads.Count(thread => thread.Name.StartsWith("loom ", StringComparison.Ordinal))
        );
    }

    private static (double All, double Feed) CpuOf(LoomNodePeer cluster) =>
        (
            cluster.Nodes.Take(3).Sum(node => node.CpuSeconds()),
            cluster
                .Nodes.Take(3)
                .SelectMany(node => KernelCounts.Threads(node.Id))
                .Where(thread => thread.Name == "loom feed")
                .Sum(thread => thread.CpuSeconds)
        );

    private static async Task PutAsync(GrpcChannel channel, int count, CancellationToken token)
    {
        KV.KVClient client = new(channel);
        ByteString value = ByteString.CopyFrom(new byte[256]);
        for (int i = 0; i < count; i++)
        {
            _ = await client.PutAsync(
                new PutRequest { Key = EtcdApiPeer.Key(i), Value = value },
                cancellationToken: token
            );
        }
    }
}
