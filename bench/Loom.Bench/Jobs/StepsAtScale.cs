using System.Collections.Concurrent;
using System.Diagnostics;
using Loom.Bench.Wan;
using Loom.Jobs;
using static System.FormattableString;

namespace Loom.Bench.Jobs;

/// <summary>The time of a step between datacenters, and jobs that wait for signals.</summary>
internal static class StepsAtScale
{
    private const int RoundTrip = 40;

    /// <summary>From the beginning of one step to that of the next.</summary>
    public static async Task<string> StepTimeAsync(string root, int steps, CancellationToken token)
    {
        LoomStore[] stores = await LibraryReads.OpenStoresAsync(
            root,
            new Links([RoundTrip, RoundTrip, RoundTrip]),
            leases: false,
            [],
            token
        );
        await stores[0].ReadBarrierAsync(token);
        double onLeader = await MedianAsync(stores.First(store => store.Status.Raft.Role == ReplicaRole.Leader));
        double onFollower = await MedianAsync(stores.First(store => store.Status.Raft.Role != ReplicaRole.Leader));
        await Task.WhenAll(stores.Select(store => store.DisposeAsync().AsTask()));
        return Invariant(
            $"A step with {RoundTrip} ms between datacenters, median of {steps} in a row: {onLeader:0.0} ms in the leader ({onLeader / RoundTrip:0.00} round trips), and {onFollower:0.0} ms in a follower ({onFollower / RoundTrip:0.00})."
        );

        async Task<double> MedianAsync(LoomStore store)
        {
            JobQueue jobs = new(store, "q");
            List<long> begun = [];
            using CancellationTokenSource stop = new();
            Task working = jobs.RunWorkerAsync(
                (claim, _) =>
                    claim.RunWorkflowAsync(async job =>
                    {
                        for (int step = 0; step <= steps; step++)
                        {
                            await job.StepAsync($"{step}", _ =>
                            {
                                begun.Add(Stopwatch.GetTimestamp());
                                return Task.CompletedTask;
                            });
                        }
                    }),
                stop.Token
            );
            await jobs.WaitForCompletionAsync(await JobShapes.EnqueueAsync(jobs), token);
            await stop.CancelAsync();
            await working;
            return begun.Zip(begun.Skip(1), Stopwatch.GetElapsedTime).Order().ElementAt(steps / 2).TotalMilliseconds;
        }
    }

    /// <summary>The store shares the heap. So the worker's part is what its start adds, and what its stop frees.</summary>
    public static async Task<string> SignalsAsync(string root, int count, CancellationToken token)
    {
        await using LoomStore store = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = root }, token);
        JobQueue jobs = new(store, "q");
        ConcurrentQueue<TimeSpan> wakes = [];
        Task HandleAsync(JobContext claim, CancellationToken _) => claim.RunWorkflowAsync(WaitAsync);
        async Task WaitAsync(WorkflowContext job) =>
            wakes.Enqueue(Stopwatch.GetElapsedTime((await job.WaitForSignalAsync<Go>(TimeSpan.FromDays(3))).SentAt));
        async Task<double> HeapAsync()
        {
            await Task.Delay(TimeSpan.FromSeconds(2), token);
            return GC.GetTotalMemory(forceFullCollection: true) / 1048576.0;
        }

        double empty = await HeapAsync();
        using CancellationTokenSource stopFirst = new(),
            stopSecond = new();
        Task working = jobs.RunWorkerAsync(HandleAsync, new() { MaxConcurrency = 256 }, stopFirst.Token);
        foreach (int[] some in Enumerable.Range(0, count).Chunk(2000))
        {
            await jobs.EnqueueManyAsync(some, i => JobShapes.Options with { Id = $"{i}" }, token);
            await JobLoad.UntilAsync(
                "the jobs to wait",
                async () => await JobsNode.CountAsync(store, jobs.Keys.Later.All) > some[^1],
                token
            );
        }

        double withFirst = await HeapAsync();
        await stopFirst.CancelAsync();
        await working;
        double without = await HeapAsync();
        working = jobs.RunWorkerAsync(HandleAsync, stopSecond.Token);
        double withSecond = await HeapAsync();

        await Parallel.ForAsync(
            0,
            count,
            new ParallelOptions { MaxDegreeOfParallelism = 16, CancellationToken = token },
            async (i, ct) => await jobs.SignalAsync($"{i}", new Go(Stopwatch.GetTimestamp()), ct)
        );
        await JobLoad.UntilAsync("the last wake", () => Task.FromResult(wakes.Count >= count), token);
        await stopSecond.CancelAsync();
        await working;
        double[] times = [.. wakes.Select(wake => wake.TotalMilliseconds).Order()];
        return Invariant(
            $"{count:N0} jobs that wait for a signal, on one member: {without - empty:0} MiB of heap in the store. The worker that began them holds {withFirst - without:0.0} MiB, and a new one adds {withSecond - without:0.0} MiB. With 16 senders, a job wakes {times[count / 2]:0} ms after the call of its signal in the median, and {times[^1]:0} ms at most."
        );
    }

    /// <summary>Senders in three datacenters signal one job, half of them in transactions.</summary>
    public static async Task<string> SendersAsync(string root, int count, CancellationToken token)
    {
        const int Senders = 64;
        Links links = new([RoundTrip, RoundTrip, RoundTrip]);
        LoomStore[] stores = await LibraryReads.OpenStoresAsync(root, links, leases: false, [], token);
        JobQueue jobs = new(stores[0], "q");
        using CancellationTokenSource stop = new();
        Task working = jobs.RunWorkerAsync((claim, _) => claim.RunWorkflowAsync(CollectAsync), stop.Token);
        string id = await JobShapes.EnqueueAsync(jobs);
        int failed = 0;
        int read = 0;

        Stopwatch watch = Stopwatch.StartNew();
        await Parallel.ForAsync(
            0,
            count,
            new ParallelOptions { MaxDegreeOfParallelism = Senders, CancellationToken = token },
            SendAsync
        );
        double sending = watch.Elapsed.TotalSeconds;
        await JobLoad.UntilAsync("the last signal", () => Task.FromResult(read >= count - failed), token);
        double reading = watch.Elapsed.TotalSeconds;

        await stop.CancelAsync();
        await working;
        await Task.WhenAll(stores.Select(store => store.DisposeAsync().AsTask()));
        return Invariant(
            $"{count:N0} signals of {Senders} senders to one job, with {RoundTrip} ms between datacenters: {failed} failed. They were stored after {sending:0.0} s, and the job had read {read:N0} after {reading:0.0} s."
        );

        async Task CollectAsync(WorkflowContext job)
        {
            for (int number = 1; number <= count; number++)
            {
                await job.WaitForSignalAsync<Go>(TimeSpan.FromDays(1));
                read = number;
            }
        }

        async ValueTask SendAsync(int number, CancellationToken ct)
        {
            LoomStore store = stores[number % stores.Length];
            JobQueue own = new(store, "q");
            Go signal = new(Stopwatch.GetTimestamp());
            try
            {
                await (
                    number % 2 == 0
                        ? own.SignalAsync(id, signal, ct)
                        : store.CommitAsync(t => t.Signal(own, id, signal), ct)
                );
            }
            catch (LoomException)
            {
                Interlocked.Increment(ref failed);
            }
        }
    }

    private sealed record Go(long SentAt);
}
