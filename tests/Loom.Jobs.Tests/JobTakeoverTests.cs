using System.Collections.Concurrent;
using Loom.Testing;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.TestSupport.JobTesting;

namespace Loom.Jobs.Tests;

/// <summary>Workers that die, pause or stop, and datacenters that die.</summary>
[OnEachStore]
internal sealed class JobTakeoverTests
{
    private static readonly TimeSpan Promised = TimeSpan.FromSeconds(20);

    [Test]
    [Needs(Need.Memory)]
    [Category(Tier.Slow)]
    public async Task A_claim_never_ends_under_a_worker_that_is_alive()
    {
        await using SuiteStore test = new();
        JobQueue jobs = new(test.Store, "q");
        await using ManualWorker worker = jobs.OpenManualWorker();
        await jobs.EnqueuePlainAsync();
        JobContext job = await worker.NextAsync();
        await test.AdvanceAsync(TimeSpan.FromMinutes(31));
        await using ManualWorker other = jobs.OpenManualWorker();
        await other.NothingIsDueAsync(jobs);
        Assert.That(job.Held.Token.IsCancellationRequested, Is.False);
        await job.CompleteAsync();
    }

    [Test]
    [Needs(Need.Memory)]
    public async Task A_worker_that_wakes_up_cannot_write_and_its_successor_goes_on_from_its_progress()
    {
        await using SuiteStore test = new();
        JobQueue jobs = new(test.Store, "q");
        SuiteProcess sleeper = test.StartProcess();
        await using ManualWorker old = new JobQueue(sleeper.Store, "q").OpenManualWorker();
        await jobs.EnqueuePlainAsync(B("p"));
        JobContext stale = await old.NextAsync();
        await stale.HeartbeatAsync(B("step 2"));
        sleeper.Pause();
        await test.AdvanceAsync(Promised);
        Assert.That(await jobs.ListWorkersAsync(), Is.Empty, "its lease has ended");

        await using ManualWorker next = jobs.OpenManualWorker();
        JobContext job = await next.NextAsync();
        Assert.That((S(job.Progress), job.Info.Attempts, job.Info.Takeovers), Is.EqualTo(("step 2", 1, 1)));
        Assert.That(job.FencingToken, Is.GreaterThan(stale.FencingToken));
        await sleeper.ResumeAsync();
        JobInfo before = await jobs.InfoAsync(job.Id);
        Assert.That(async () => await stale.HeartbeatAsync(B("step 3")), Throws.TypeOf<FenceLostException>());
        Assert.That(async () => await stale.Fenced.PutAsync(B("x"), default), Throws.TypeOf<FenceLostException>());
        Assert.That(async () => await stale.FailAsync("no"), Throws.TypeOf<FenceLostException>());
        Assert.That(async () => await stale.CompleteAsync(), Throws.TypeOf<FenceLostException>());
        await stale.Held.DisposeAsync();
        JobDetails after = (await jobs.GetAsync(job.Id))!;
        Assert.That((after.Info.State, after.Info.Takeovers), Is.EqualTo((before.State, before.Takeovers)));
        Assert.That((S(after.Progress), test.Store.Local().Get(B("x"))), Is.EqualTo(("step 2", (KeyValue?)null)));

        await job.CompleteAsync();
        await next.DisposeAsync();
        await old.NothingIsDueAsync(jobs);
    }

    [Test]
    [Needs(Need.Memory)]
    public async Task A_job_that_kills_its_workers_is_put_aside()
    {
        await using SuiteStore test = new();
        JobQueue jobs = new(test.Store, "q");
        string id = await jobs.EnqueuePlainAsync(new() { MaxAttempts = 2 });
        for (int i = 0; i < 4; i++)
        {
            SuiteProcess victim = test.StartProcess();
            await using ManualWorker doomed = new JobQueue(victim.Store, "q").OpenManualWorker(
                new() { Name = $"w{i}", RepeatedCrashDelay = TimeSpan.Zero }
            );
            await doomed.NextAsync();
            victim.Kill();
            await test.AdvanceAsync(Promised);
        }

        await using ManualWorker worker = jobs.OpenManualWorker();
        JobInfo dead = (await jobs.WaitForCompletionAsync(id).WaitAsync(Limit))!.Info;
        await worker.NothingIsDueAsync(jobs);
        Assert.That((dead.State, dead.Attempts, dead.Takeovers), Is.EqualTo((JobState.Dead, 0, 4)));
        Assert.That(dead.Error, Does.Contain("w3 stopped answering"));
    }

    /// <summary>Each worker comes back, so only the last one ever counts as dead.</summary>
    [Test]
    [Needs(Need.Memory)]
    public async Task A_job_that_freezes_its_workers_uses_attempts_after_ten_takeovers()
    {
        await using SuiteStore test = new();
        JobQueue jobs = new(test.Store, "q");
        await using ManualWorker worker = jobs.OpenManualWorker();
        await jobs.EnqueuePlainAsync(new() { MaxAttempts = 2 });
        JobRecord job = (await worker.NextAsync()).Held.Waited;
        DateTimeOffset now = test.Time.GetUtcNow();
        while (job.IsOpen && job.Takeovers < 100)
        {
            job = job.Begun("w", workerId: 1, slot: 0, now)
                .Orphaned(["1"], hasProgressed: false, TimeSpan.Zero, now)
                .Settled(now);
        }

        Assert.That((job.State, job.Attempts, job.Takeovers), Is.EqualTo((JobState.Dead, 2, 12)));
    }

    [Test]
    public async Task A_handler_completes_by_returning_fails_by_throwing_and_gives_its_job_back_when_it_is_stopped()
    {
        await using SuiteStore test = new();
        JobQueue jobs = new(test.Store, "q");
        using CancellationTokenSource stop = new();
        Task running = jobs.RunWorkerAsync(
            (job, token) =>
                job.Id switch
                {
                    "returns" => Task.CompletedTask,
                    "throws" => throw new InvalidOperationException("broken"),
                    "times out" => throw new TaskCanceledException("its own limit"),
                    "ignores" => SwallowFailedCompletionAsync(job),
                    _ => Task.Delay(Timeout.Infinite, token),
                },
            new() { DrainTimeout = TimeSpan.Zero },
            stop.Token
        );
        foreach (string key in (string[])["returns", "throws", "times out", "ignores", "waits"])
        {
            await jobs.EnqueuePlainAsync(new() { Id = key, MaxAttempts = key == "waits" ? 2 : 1 });
        }

        await jobs.UntilAsync("returns", JobState.Done);
        await jobs.UntilAsync("throws", JobState.Dead);
        await jobs.UntilAsync("times out", JobState.Parked);
        await jobs.UntilAsync("ignores", JobState.Dead);
        await jobs.UntilAsync("waits", JobState.Running);
        await stop.CancelAsync();
        await running.WaitAsync(Limit);
        Assert.That((await jobs.InfoAsync("throws")).Error, Does.StartWith("System.InvalidOperationException: broken"));
        JobInfo back = await jobs.InfoAsync("waits");
        Assert.That((back.State, back.Attempts), Is.EqualTo((JobState.Waiting, 0)));
    }

    [Test]
    [Needs(Need.Memory)]
    public async Task A_caller_that_waits_for_a_job_learns_that_the_worker_or_the_store_has_closed()
    {
        SuiteStore test = new();
        JobQueue jobs = new(test.Store, "q");
        ManualWorker closed = jobs.OpenManualWorker();
        Task<JobContext> waiting = closed.NextAsync();
        await closed.DisposeAsync();
        Assert.That(async () => await waiting, Throws.TypeOf<ObjectDisposedException>());

        Task running = jobs.RunWorkerAsync((_, _) => Task.CompletedTask);
        await jobs.UntilAsync(await jobs.EnqueuePlainAsync(), JobState.Done);
        await test.DisposeAsync();
        Assert.That(
            async () => await running.WaitAsync(Limit),
            Throws.InstanceOf<LoomException>().Or.InstanceOf<ObjectDisposedException>()
        );
    }

    [Test]
    [Category(Tier.Slow)]
    [Needs(Need.OwnStore)]
    public async Task The_jobs_of_a_dead_datacenter_go_on_elsewhere_within_20_s_and_each_is_finished_once(
        [Values] bool itLeads
    )
    {
        const int Count = 200;
        await using LoomTestCluster cluster = new();
        string doomed = cluster.Datacenters.First(name => name == cluster.Leader == itLeads);
        string[] others = [.. cluster.Datacenters.Where(name => name != doomed)];
        JobQueue there = new(cluster[doomed], "q");
        await using ManualWorker old = there.OpenManualWorker();
        await Task.WhenAll(
            Enumerable
                .Range(0, Count)
                .Select(async _ =>
                {
                    await there.EnqueuePlainAsync();
                    JobContext job = await old.NextAsync();
                    await job.HeartbeatAsync(B(job.Id));
                })
        );
        ConcurrentBag<string> resumed = [];
        using CancellationTokenSource stop = new();
        Task[] workers =
        [
            .. others.Select(name => new JobQueue(cluster[name], "q").RunWorkerAsync(FinishAsync, null, stop.Token)),
        ];

        await cluster.KillAsync(doomed);
        await cluster.AdvanceAsync(Promised);
        JobQueue here = new(cluster[others[0]], "q");
        await Wait.UntilAsync(async () => (await here.IdsAsync(JobState.Done)).Length == Count, "all are done");
        await stop.CancelAsync();
        await Task.WhenAll(workers).WaitAsync(Limit);
        Assert.That(resumed, Is.EquivalentTo(await here.IdsAsync()));
        Assert.That(
            cluster[others[0]].Range(new(KeyRange.Prefix("result/"))).KeyValues.Select(pair => pair.Version),
            Has.Exactly(Count).Items.And.All.EqualTo(1)
        );

        async Task FinishAsync(JobContext job, CancellationToken token)
        {
            resumed.Add(S(job.Progress));
            await job.CompleteAsync(t => t.Put(B("result/" + job.Id), default), token);
        }
    }

    private static async Task SwallowFailedCompletionAsync(JobContext job) =>
        await job.CompleteAsync(_ => throw new IOException()).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
}
