using System.Diagnostics;
using Loom.Bench.Wan;
using Loom.Jobs;
using static System.FormattableString;

namespace Loom.Bench.Jobs;

/// <summary>A million delayed jobs, and a thousand schedules that are due together.</summary>
internal static class JobsAtScale
{
    private const int Schedules = 1000;

    public static async Task<string> DelayedAsync(string root, int count, CancellationToken token)
    {
        await using LoomStore store = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = root }, token);
        JobQueue jobs = new(store, "q");
        long empty = GC.GetTotalMemory(forceFullCollection: true);
        Stopwatch watch = Stopwatch.StartNew();
        foreach (int[] some in Enumerable.Range(0, count).Chunk(2000))
        {
            await jobs.EnqueueManyAsync(
                some,
                i => JobShapes.Options with { Delay = TimeSpan.FromSeconds(3600 + i) },
                token
            );
        }

        TimeSpan enqueued = watch.Elapsed;
        await JobShapes.EnqueueAsync(jobs);
        long before = GC.GetTotalMemory(forceFullCollection: true);
        watch.Restart();
        await using JobWorker worker = jobs.OpenWorker();
        await using HeldJob first = (await worker.ClaimAsync(null, token))[0];
        TimeSpan claimed = watch.Elapsed;
        await Task.Delay(TimeSpan.FromSeconds(2), token);
        double own = (GC.GetTotalMemory(forceFullCollection: true) - before) / 1048576.0;
        return Invariant(
            $"{count:N0} delayed jobs on one member: enqueued in {enqueued.TotalSeconds:0.0} s, with {(before - empty) >> 20} MiB of heap in the store. A new worker adds {own:0.0} MiB, and claims its first due job after {claimed.TotalMilliseconds:0} ms."
        );
    }

    /// <summary>One worker in each datacenter. The first of two times compiles the code.</summary>
    public static async Task<string> SchedulesAsync(string root, int concurrency, CancellationToken token)
    {
        LoomStore[] stores = await LibraryReads.OpenStoresAsync(
            root,
            new Links([30, 30, 30]),
            leases: false,
            [],
            token
        );
        using CancellationTokenSource stop = new();
        List<(DateTimeOffset Due, TimeSpan Late)> begun = [];
        Task[] workers =
        [
            .. stores.Select(store =>
                new JobQueue(store, "q").RunWorkerAsync(Note, new() { MaxConcurrency = concurrency }, stop.Token)
            ),
        ];
        JobQueue jobs = new(stores[0], "q");
        int second = (DateTime.UtcNow.Second + 8) % 60;
        string cron = Invariant($"{second},{(second + 12) % 60} * * * * *");
        await Task.WhenAll(
            Enumerable
                .Range(0, Schedules)
                .Select(i =>
                    jobs.ScheduleAsync(Invariant($"s{i}"), cron, i, new() { Kind = JobShapes.Options.Kind }, token)
                )
        );
        await JobLoad.UntilAsync(
            "the jobs of the schedules",
            () => Task.FromResult(begun.Count >= 2 * Schedules),
            token
        );
        await stop.CancelAsync();
        await Task.WhenAll(workers);
        await Task.WhenAll(stores.Select(store => store.DisposeAsync().AsTask()));
        IEnumerable<string> times = begun
            .GroupBy(job => job.Due)
            .Select(time => Invariant($"{time.Max(job => job.Late).TotalSeconds:0.00} s for {time.Count():N0}"));
        return Invariant(
            $"{Schedules:N0} schedules that are due together, 30 ms between datacenters, three workers of {concurrency}: the last job began after {string.Join(", and then ", times)}."
        );

        Task Note(JobContext job, CancellationToken _)
        {
            lock (begun)
            {
                begun.Add((job.Info.CreatedAt, DateTimeOffset.UtcNow - job.Info.CreatedAt));
            }

            return Task.CompletedTask;
        }
    }
}
