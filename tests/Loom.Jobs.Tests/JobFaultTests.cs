using Loom.Testing;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.TestSupport.JobTesting;

namespace Loom.Jobs.Tests;

/// <summary>
/// J1 to J3 under random faults. The seed chooses the faults, and the threads choose where each one hits. Every outcome
/// of that must pass.
/// </summary>
internal sealed class JobFaultTests
{
    private const int Steps = 3;

    [TestCase(1)]
    [TestCase(2, Category = Tier.Full)]
    [TestCase(3, Category = Tier.Full)]
    [TestCase(4, Category = Tier.Full)]
    [TestCase(5, Category = Tier.Full)]
    [TestCase(6, Category = Tier.Full)]
    [Category(Tier.Slow)]
    public async Task Every_job_ends_and_each_of_its_writes_is_applied_once(int seed)
    {
        await using Storm storm = new(seed);
        for (int i = 0; i < TestRun.Samples(600); i++)
        {
            await storm.StepAsync();
        }

        ILoomReplica store = await storm.CalmAsync();
        JobQueue jobs = new(store, "q");
        string[] done = await jobs.IdsAsync(JobState.Done);
        string[] cancelled = await jobs.IdsAsync(JobState.Cancelled);
        Assert.That(done.Concat(cancelled), Is.EquivalentTo(storm.Ids));
        Assert.That(cancelled, Is.SubsetOf(storm.MaybeCancelled).And.SupersetOf(storm.Cancelled));
        Assert.That(
            store.Range(new(KeyRange.Prefix("out/"))).KeyValues.Select(pair => pair.Version),
            Is.All.EqualTo(1)
        );
        Assert.That(store.Get<int>("total"), Is.EqualTo(done.Length));
        foreach (string id in storm.Ids)
        {
            int steps = done.Contains(id) ? Steps + 1 : (await jobs.GetAsync(id))!.Progress.Length;
            Assert.That(store.Range(new(KeyRange.Prefix($"out/{id}/"))).KeyValues, Has.Count.EqualTo(steps), id);
        }
    }

    private sealed record Worker(string Name, LoomTestProcess Process, CancellationTokenSource Stop, Task Running)
    {
        public bool IsKilled { get; set; }
    }

    /// <summary>A cluster with one worker in each datacenter that runs, and the faults that hit them.</summary>
    private sealed class Storm : IAsyncDisposable
    {
        private readonly LoomTestCluster cluster = new();
        private readonly Dictionary<string, Worker> workers = [];
        private readonly List<Worker> all = [];
        private readonly Random random;

        // Handlers take a permit for each write, so faults find them in the middle of their jobs.
        private readonly SemaphoreSlim permits = new(0);

        public Storm(int seed)
        {
            random = new Random(seed);
            cluster.Datacenters.ToList().ForEach(StartWorker);
        }

        public List<string> Ids { get; } = [];

        public HashSet<string> MaybeCancelled { get; } = [];

        public HashSet<string> Cancelled { get; } = [];

        public async Task StepAsync()
        {
            string name = cluster.Datacenters[random.Next(cluster.Datacenters.Count)];
            if (!workers.TryGetValue(name, out Worker? worker))
            {
                cluster.Restart(name);
                StartWorker(name);
                return;
            }

            if (random.Next(3) == 0)
            {
                permits.Release();
            }

            try
            {
                await ActAsync(name, worker);
            }
            catch (LoomException exception) when (exception.MayRetryIfIdempotent)
            {
                // The datacenter is cut off.
            }

            await Task.Delay(1);
        }

        /// <summary>Ends all faults, lets all jobs end, and stops the workers. Returns a store to look at.</summary>
        public async Task<ILoomReplica> CalmAsync()
        {
            cluster.Heal();
            foreach (string name in cluster.Datacenters.Except(workers.Keys).ToList())
            {
                cluster.Restart(name);
                StartWorker(name);
            }

            await Task.WhenAll(all.Select(worker => worker.Process.ResumeAsync()));
            permits.Release(1_000_000);
            LoomStore store = cluster[cluster.Datacenters[0]];
            JobQueue jobs = new(store, "q");
            foreach (string id in Ids)
            {
                // The first enqueue may have failed. If it has not, this one must change nothing.
                await EnqueueAsync(store, id);
            }

            await Wait.UntilAsync(
                async () =>
                {
                    await cluster.AdvanceAsync(TimeSpan.FromSeconds(5));
                    bool isEmpty = await jobs.GetStatusAsync() is { Waiting: 0, Running: 0 };
                    List<JobInfo> dead = await jobs.AllAsync(JobState.Dead);
                    foreach (JobInfo job in dead)
                    {
                        // Only four deaths in a row put a job aside here. It goes on from its progress.
                        Assert.That(job.Takeovers, Is.AtLeast(3), job.Error);
                        await jobs.RetryAsync(job.Id);
                    }

                    return isEmpty && dead.Count == 0;
                },
                "all jobs have ended"
            );
            await Task.WhenAll(all.Select(StopAsync)).WaitAsync(Limit);
            return store;
        }

        public async ValueTask DisposeAsync()
        {
            all.ForEach(worker => worker.Stop.Cancel());
            await cluster.DisposeAsync();
            all.ForEach(worker => worker.Stop.Dispose());
            permits.Dispose();
        }

        private static async Task StopAsync(Worker worker)
        {
            await worker.Stop.CancelAsync();
            try
            {
                await worker.Running;
            }
            catch (Exception exception) when (worker.IsKilled && exception is LoomException or ObjectDisposedException)
            { }
        }

        private static Task<string> EnqueueAsync(ILoomReplica store, string id) =>
            new JobQueue(store, "q").EnqueuePlainAsync(OptionsOf(id) with { SkipIfExists = true });

        private static JobOptions OptionsOf(string id) => new() { Id = id, MaxAttempts = int.MaxValue };

        private async Task ActAsync(string name, Worker worker)
        {
            switch (random.Next(24))
            {
                case 0:
                    cluster.Cut(name);
                    break;
                case 1 or 2 or 3:
                    cluster.CutDuringNextWrite(name);
                    permits.Release(2);
                    break;
                case 4:
                    // Also those that were told to stop, and have not ended yet.
                    all.FindAll(one => one.Name == name).ForEach(one => one.IsKilled = true);
                    workers.Remove(name);
                    await cluster.KillAsync(name);
                    break;
                case 5:
                    worker.IsKilled = true;
                    worker.Process.Kill();
                    StartWorker(name);
                    break;
                case 6:
                    await worker.Stop.CancelAsync();
                    StartWorker(name);
                    break;
                case 7:
                    worker.Process.Pause();
                    break;
                case 8 or 9:
                    await worker.Process.ResumeAsync();
                    break;
                case 10 when Ids.Count > 0:
                    await CancelAsync(name, Ids[^random.Next(1, Math.Min(Ids.Count, 5) + 1)]);
                    break;
                case 11 or 12 or 13:
                    await cluster.AdvanceAsync(TimeSpan.FromSeconds(random.Next(1, 55)));
                    break;
                case < 19:
                    cluster.Heal();
                    break;
                default:
                    Ids.Add($"job{Ids.Count}");
                    await EnqueueAsync(cluster[name], Ids[^1]);
                    break;
            }
        }

        private async Task CancelAsync(string name, string id)
        {
            MaybeCancelled.Add(id);
            if (await new JobQueue(cluster[name], "q").CancelAsync(id))
            {
                Cancelled.Add(id);
            }
        }

        private void StartWorker(string name)
        {
            LoomTestProcess process = cluster.StartProcess(name);
            CancellationTokenSource stop = new();
            JobWorkerOptions options = new()
            {
                MaxConcurrency = 2,
                MaxRetryDelay = TimeSpan.FromSeconds(1),
                DoneRetention = TimeSpan.FromDays(365),
                DrainTimeout = TimeSpan.Zero,
            };
            Task running = new JobQueue(process.Store, "q").RunWorkerAsync(HandleAsync, options, stop.Token);
            all.Add(workers[name] = new Worker(name, process, stop, running));
        }

        /// <summary>The progress is one byte for each step.</summary>
        private async Task HandleAsync(JobContext job, CancellationToken token)
        {
            // Every other job is deaf to its token, so only the fence stops its stale writes.
            token = job.Id[^1] % 2 == 0 ? token : CancellationToken.None;
            for (int step = job.Progress.Length + 1; step <= Steps; step++)
            {
                await permits.WaitAsync(token);
                string key = $"out/{job.Id}/{step}";
                await job.HeartbeatAsync((ReadOnlyMemory<byte>)new byte[step], t => t.Put(key, 1), token);
            }

            await permits.WaitAsync(token);
            await job.CompleteAsync(
                async t =>
                {
                    t.Put($"out/{job.Id}/result", 1);
                    await t.UpdateAsync<int>("total", n => n + 1);
                },
                token
            );
        }
    }
}
