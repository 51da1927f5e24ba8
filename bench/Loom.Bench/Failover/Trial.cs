using System.Collections.Concurrent;
using System.Diagnostics;
using Google.Protobuf;
using Grpc.Core;
using Loom.Bench.Cluster;
using Loom.Etcd.Protos;

namespace Loom.Bench.Failover;

/// <summary>What the callers outside of the struck datacenter have met since the fault. Times are ms.</summary>
/// <param name="Gap">The longest time without an acknowledged write.</param>
/// <param name="Slowest">The longest wait of a call that succeeded.</param>
/// <param name="Usual">From the fault to the end of the last call that took half as long again as any before, and 100 ms.</param>
/// <param name="Stalled">The sum of the gaps above 100 ms.</param>
/// <param name="Failed">Calls with an error, or without a response 2 s after the last call began.</param>
/// <param name="Lost">Acknowledged writes that a surviving member lacks.</param>
/// <param name="Terms">How far the term has risen.</param>
/// <param name="Cpu">Percent of a core that a member has used on average.</param>
internal sealed record Outcome(
    double Gap,
    double Slowest,
    double Usual,
    double Stalled,
    int Failed,
    int Lost,
    ulong Terms,
    double Cpu
);

/// <summary>A new cluster, and one fault. The callers begin 200 puts a second in turn, whether the earlier ones have ended or not.</summary>
internal sealed class Trial(Scenario scenario, LabCluster cluster, int leader) : IAsyncDisposable
{
    private const double PutInterval = 5;
    private const double WarmUp = 3000;
    private const double LongestOutage = 8000;

    private static readonly byte[] Value = new byte[256];

    private readonly int struck = scenario.StrikesLeader ? leader : (leader + 1 + Random.Shared.Next(2)) % 3;
    private readonly ConcurrentQueue<(int Key, double Began, double Ended, bool Succeeded)> calls = new();
    private readonly List<LoomClient> clients = [];
    private readonly Stopwatch clock = new();
    private double struckAt = double.MaxValue;
    private double resumedAt = double.MaxValue;

    private double Now => clock.Elapsed.TotalMilliseconds;

    private int[] Healthy => [.. LabCluster.Sites.Where(site => scenario.StrikesLink || site != struck)];

    public async Task<Outcome> RunAsync(CancellationToken token)
    {
        Laboratory.Connect(scenario.Links);
        await cluster.StartAsync(scenario, leader, token);
        Func<int, CancellationToken, Task>[] callers = [.. Callers()];
        using CancellationTokenSource over = CancellationTokenSource.CreateLinkedTokenSource(token);
        clock.Start();

        // The fault must meet the heartbeats at any phase.
        Task<(ulong Term, double Cpu)> striking = StrikeAsync(WarmUp + Random.Shared.Next(500), over.Token);
        List<Task> running = [];
        for (int key = 1; !IsOver() && !striking.IsFaulted; await Task.Delay(scenario.IsIdle ? 100 : 1, token))
        {
            for (; key * PutInterval <= Now && !scenario.IsIdle; key++)
            {
                running.Add(CallAsync(key, callers[key % callers.Length], over.Token));
                Read(key, over.Token);
            }
        }

        (double end, double cpu) = (Now, CpuSeconds());
        await Task.WhenAny(Task.WhenAll(running), Task.Delay(2000, token));
        await over.CancelAsync();
        await Task.WhenAll(running);
        (ulong term, double cpuBefore) = await striking;
        ulong terms = await cluster.TermAsync(Healthy[0]) - term;
        return Summarize(end, await CountLostAsync(token), terms, (cpu - cpuBefore) / (end - struckAt) * 1e5);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (LoomClient client in clients)
        {
            await client.DisposeAsync();
        }
    }

    private bool IsOver() =>
        scenario.Lasts is { } lasts
            ? Now - Volatile.Read(ref struckAt) > lasts.TotalMilliseconds
            : Now - Volatile.Read(ref resumedAt) > 1000 || Now - Volatile.Read(ref struckAt) > LongestOutage;

    private double CpuSeconds() => Healthy.Average(site => cluster.In(site).First().CpuSeconds());

    private async Task<(ulong, double)> StrikeAsync(double at, CancellationToken over)
    {
        await Task.Delay(TimeSpan.FromMilliseconds(at), over);
        (ulong term, double cpu) = (await cluster.TermAsync(leader), CpuSeconds());
        if (await cluster.LeaderAsync() != leader)
        {
            throw new InvalidOperationException("The leader has changed before the fault.");
        }

        Volatile.Write(ref struckAt, Now);
        await scenario
            .Strike(cluster, struck, over)
            .ContinueWith(done => done.Exception?.Handle(_ => false), TaskScheduler.Default);
        return (term, cpu);
    }

    private IEnumerable<Func<int, CancellationToken, Task>> Callers()
    {
        foreach (int site in scenario.CallsStruck ? [struck] : Healthy)
        {
            foreach (
                int host in scenario.CallsStruck ? []
                : scenario.HasFleet ? [1, 2]
                : (int[])[1]
            )
            {
                KV.KVClient keys = cluster.Keys(site, host);
                yield return (key, token) =>
                    keys.PutAsync(
                        new PutRequest { Key = EtcdApiPeer.Key(key), Value = UnsafeByteOperations.UnsafeWrap(Value) },
                        cancellationToken: token
                    ).ResponseAsync;
            }

            if (scenario.HasFleet)
            {
                string[] endpoints = [.. LabCluster.Sites.Select(one => Laboratory.ClientUrl((site + one) % 3))];
                LoomClient client = new(
                    new LoomClientOptions { Endpoints = endpoints, Datacenter = Laboratory.Datacenter(site) }
                );
                clients.Add(client);
                yield return async (key, token) =>
                    await client.PutAsync(EtcdApiPeer.Key(key).Memory, Value, cancellationToken: token);
            }
        }
    }

    /// <summary>Only a member with readers holds a read lease. One read in a second keeps it.</summary>
    private void Read(int key, CancellationToken token)
    {
        if (scenario.HasReadLeases && key % 50 == 0)
        {
            _ = cluster
                .Keys(key % 3)
                .RangeAsync(new RangeRequest { Key = EtcdApiPeer.Key(0) }, cancellationToken: token);
        }
    }

    private async Task CallAsync(int key, Func<int, CancellationToken, Task> put, CancellationToken token)
    {
        double began = Now;
        Task call = put(key, token);
        await call.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        calls.Enqueue((key, began, Now, call.IsCompletedSuccessfully));
        if (call.IsCompletedSuccessfully && began > Volatile.Read(ref struckAt) + 100)
        {
            _ = Interlocked.CompareExchange(ref resumedAt, Now, double.MaxValue);
        }
    }

    private async Task<int> CountLostAsync(CancellationToken token)
    {
        Laboratory.Connect(scenario.Links);
        RangeRequest all = new()
        {
            Key = ByteString.CopyFrom(0),
            RangeEnd = ByteString.CopyFrom(0),
            KeysOnly = true,
        };
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                RangeResponse found = await cluster.Keys(Healthy[^1]).RangeAsync(all, cancellationToken: token);
                HashSet<ByteString> present = [.. found.Kvs.Select(pair => pair.Key)];
                return calls.Count(call => call.Succeeded && !present.Contains(EtcdApiPeer.Key(call.Key)));
            }
            catch (RpcException) when (attempt < 60)
            {
                await Task.Delay(500, token);
            }
        }
    }

    private Outcome Summarize(double end, int lost, ulong terms, double cpu)
    {
        (int Key, double Began, double Ended, bool Succeeded)[] after =
        [
            .. calls.Where(call => call.Ended >= struckAt),
        ];
        double[] times =
        [
            .. calls.Where(call => call.Succeeded && call.Ended <= end).Select(call => call.Ended).Order(),
            end,
        ];
        double[] gaps =
        [
            0,
            .. times.Zip(times.Skip(1)).Where(pair => pair.Second >= struckAt).Select(pair => pair.Second - pair.First),
        ];
        double usual = calls
            .Where(call => call.Began > struckAt - 1000 && call.Ended < struckAt)
            .Max(call => (double?)(call.Ended - call.Began))
            ?? 0;
        return new Outcome(
            gaps.Max(),
            after.Where(call => call.Succeeded).Max(call => (double?)(call.Ended - call.Began)) ?? 0,
            after
                .Where(call => !call.Succeeded || call.Ended - call.Began > (1.5 * usual) + 100)
                .Max(call => (double?)(call.Ended - struckAt))
                ?? 0,
            gaps.Where(gap => gap > 100).Sum(),
            after.Count(call => !call.Succeeded),
            lost,
            terms,
            cpu
        );
    }
}
