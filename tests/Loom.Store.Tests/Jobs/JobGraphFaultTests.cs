using System.Collections.Concurrent;
using Loom.Store.Jobs;
using Loom.Testing;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Jobs;

/// <summary>
/// J6 to J8 under random faults: datacenters are killed and cut off while graphs run, fail, are cancelled and are
/// retried. The seed chooses the faults, and the threads choose where each one hits. The history of the store is the proof.
/// </summary>
internal sealed class JobGraphFaultTests
{
    private const int Limit = 3;

    [TestCase(1, Category = Tier.Slow)]
    [TestCase(2, Category = Tier.Full)]
    [TestCase(3, Category = Tier.Full)]
    [TestCase(4, Category = Tier.Full)]
    public async Task Every_graph_ends_and_its_steps_keep_their_order_and_their_limits(int seed)
    {
        await using Storm storm = new(seed);
        await storm.Jobs("east").SetLimitAsync(Limit);
        for (int i = 0; i < 400; i++)
        {
            await storm.StepAsync();
        }

        LoomStore store = await storm.CalmAsync();
        LoomJobs jobs = new(store, "q");
        List<JobInfo> all = await jobs.AllAsync();
        Assert.That(all.Where(job => job.State is JobState.Waiting or JobState.Running), Is.Empty);
        Assert.That(all.Where(job => job.IsGraph).Select(job => job.Id), Is.SupersetOf(storm.Acknowledged));
        Assert.That(all.Count(job => job is { IsGraph: true, State: JobState.Done }), Is.Positive);
        foreach (
            JobInfo step in all.Where(job =>
                job.Graph is not null && !job.Id.EndsWith("on-failure", StringComparison.Ordinal)
            )
        )
        {
            JobState graph = all.Single(job => job.Id == step.Graph).State;
            Assert.That(graph != JobState.Done || step.State == JobState.Done, step.Id);
        }

        CheckHistory(store, jobs.Keys, all.ToDictionary(job => job.Id));
    }

    private static void CheckHistory(LoomStore store, JobKeys keys, Dictionary<string, JobInfo> all)
    {
        for (Revision at = new(1); at <= store.Status.Revision; at = at.Next)
        {
            string[] Ids(JobKeys.Family family) =>
                [
                    .. store
                        .Range(new(family.All) { Revision = at, KeysOnly = true })
                        .Pairs.Select(pair => family.IdOf(pair.Key)!),
                ];
            (string[] claimed, string[] released) = (Ids(keys.Claim), Ids(keys.Open));
            string[] open = [.. released, .. Ids(keys.Parked)];
            Assert.That(claimed, Has.Length.LessThanOrEqualTo(Limit), $"at {at}");
            Assert.That(
                claimed.Select(id => all.GetValueOrDefault(id)?.ConcurrencyKey).OfType<string>(),
                Is.Unique,
                $"at {at}"
            );
            foreach (string id in claimed)
            {
                string graph = id.Split("/:")[0];
                Assert.That(open, Does.Contain(graph), $"{id} runs after its graph has ended, at {at}");
                if (id.EndsWith("on-failure", StringComparison.Ordinal))
                {
                    Assert.That(
                        open.Where(one => one.StartsWith(graph + "/:", StringComparison.Ordinal)),
                        Is.EqualTo([id]),
                        $"at {at}"
                    );
                    continue;
                }

                foreach (string before in all[id].After.Select(name => JobKeys.SiblingOf(id, name)))
                {
                    Assert.That(
                        all.Keys.Where(one => one == before || one.StartsWith(before + "/:", StringComparison.Ordinal))
                            .Select(one => StateAt(one)),
                        Is.All.EqualTo(JobState.Done),
                        $"{id} at {at}"
                    );
                }
            }

            JobState? StateAt(string id) =>
                store.Range(new(KeyRange.Single(keys.Ended[id])) { Revision = at }).Pairs is [var pair]
                    ? JobRecord.Read(pair.Value).State
                    : null;
        }
    }

    private sealed class Storm : IAsyncDisposable
    {
        private readonly LoomTestCluster cluster = new();
        private readonly CancellationTokenSource stop = new();
        private readonly ConcurrentBag<Task> runners = [];
        private readonly SemaphoreSlim permits = new(0);
        private readonly Random random;
        private int graphs;

        public Storm(int seed)
        {
            random = new Random(seed);
            cluster.Datacenters.ToList().ForEach(StartWorker);
        }

        public List<string> Acknowledged { get; } = [];

        public LoomJobs Jobs(string datacenter) => new(cluster[datacenter], "q");

        public async Task StepAsync()
        {
            string name = cluster.Datacenters[random.Next(cluster.Datacenters.Count)];
            string known = $"g{random.Next(Math.Max(0, graphs - 5), graphs + 1)}";
            try
            {
                await (
                    random.Next(100) switch
                    {
                        < 6 => EnqueueAsync(name),
                        < 8 => Jobs(name).CancelAsync(known).AsTask(),
                        < 10 => Jobs(name).CancelAsync($"{known}/:join").AsTask(),
                        < 18 => Jobs(name).RetryAsync(known).AsTask(),
                        < 21 => RestartAsync(name),
                        < 24 => Task.Run(() => cluster.CutDuringNextWrite(name)),
                        < 36 => Task.Run(() => cluster.Heal()),
                        < 50 => cluster.AdvanceAsync(TimeSpan.FromSeconds(3)),
                        _ => Task.FromResult(permits.Release()),
                    }
                );
            }
            catch (LoomException)
            {
                // That datacenter is cut off.
            }

            await Task.Delay(2);
        }

        public async Task<LoomStore> CalmAsync()
        {
            cluster.Heal();
            permits.Release(1_000_000);
            await Wait.UntilAsync(
                async () =>
                {
                    await cluster.AdvanceAsync(TimeSpan.FromSeconds(1));
                    return await Jobs("east").GetStatusAsync();
                },
                status => status is { Waiting: 0, Running: 0 }
            );
            return cluster["east"];
        }

        public async ValueTask DisposeAsync()
        {
            await stop.CancelAsync();
            await cluster.DisposeAsync();
            await Task.WhenAll(runners).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            stop.Dispose();
            permits.Dispose();
        }

        private async Task EnqueueAsync(string datacenter)
        {
            JobGraph graph = new();
            JobOptions shared = new() { ConcurrencyKey = "shared" };
            graph.Add("first", "work");
            graph.Add("grows", "grow", ["first"]);
            graph.Add("keyed", "work", ["first"], shared);
            graph.Add("risky", random.Next(3) == 0 ? "fail" : "work", ["first"], shared);
            graph.Add("join", "work", ["grows", "keyed", "risky"]);
            graph.OnFailure("work");
            string id = $"g{graphs++}";
            await Jobs(datacenter).EnqueueAsync(graph, new() { Key = id });
            Acknowledged.Add(id);
        }

        private async Task RestartAsync(string datacenter)
        {
            cluster.Heal();
            await cluster.KillAsync(datacenter);
            cluster.Restart(datacenter);
            StartWorker(datacenter);
        }

        private void StartWorker(string datacenter)
        {
            // A long KeepDone, so that all jobs are there at the end.
            JobWorkerOptions options = new()
            {
                DrainTimeout = TimeSpan.Zero,
                KeepDone = TimeSpan.FromDays(30),
                TakeoverDelay = TimeSpan.Zero,
            };
            runners.Add(
                new LoomJobs(cluster.StartProcess(datacenter).Store, "q").RunAsync(RunAsync, options, stop.Token)
            );
        }

        private async Task RunAsync(JobClaim job, CancellationToken token)
        {
            await permits.WaitAsync(token);
            string payload = job.GetPayload<string>();
            if (payload == "fail")
            {
                await job.FailAsync("as planned", retry: false, token);
            }
            else if (payload == "grow")
            {
                JobGraph more = new();
                more.Add("second", "work", [more.Add("first", "work")]);
                job.AddSteps(more);
            }
        }
    }
}
