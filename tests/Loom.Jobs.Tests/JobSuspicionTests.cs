using Loom.Testing;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.TestSupport.JobTesting;

namespace Loom.Jobs.Tests;

/// <summary>J4: only a job that may have ended its process is a suspect.</summary>
[OnEachStore]
[Needs(Need.Memory)]
internal sealed class JobSuspicionTests
{
    private static readonly TimeSpan Outage = TimeSpan.FromSeconds(30);

    [Test]
    [Category(Tier.Slow)]
    [Needs(Need.OwnStore)]
    public async Task Two_outages_of_the_quorum_make_no_job_a_suspect([Values] bool savesProgress)
    {
        const int Count = 24;
        await using LoomTestCluster cluster = new();
        using CancellationTokenSource stop = new();
        int running = 0;
        Task[] workers =
        [
            .. cluster.Datacenters.Select(name =>
                new JobQueue(cluster[name], "q").RunWorkerAsync(
                    HandleAsync,
                    new() { DrainTimeout = TimeSpan.Zero },
                    stop.Token
                )
            ),
        ];
        JobQueue jobs = new(cluster["east"], "q");
        await jobs.EnqueueManyAsync(Enumerable.Range(0, Count), _ => Plain);
        Task UntilRunningAsync(int count) =>
            Wait.UntilAsync(() => Volatile.Read(ref running) == count, () => $"{running} handlers run, not {count}");

        for (int outage = 0; outage < 2; outage++)
        {
            await UntilRunningAsync(Count);
            cluster.Cut("east");
            cluster.Cut("west");
            await cluster.AdvanceAsync(Outage);
            await UntilRunningAsync(0);
            cluster.Heal();
        }

        await UntilRunningAsync(Count);
        await cluster.AdvanceAsync(Outage);
        Assert.That(
            (await jobs.AllAsync()).Select(job => (job.State, job.Attempts, job.Takeovers)),
            Is.All.EqualTo((JobState.Running, 1, 0))
        );
        await jobs.EnqueuePlainAsync(new() { Id = "short" });
        await jobs.UntilAsync("short", JobState.Done);
        await stop.CancelAsync();
        await Task.WhenAll(workers).WaitAsync(Limit);

        async Task HandleAsync(JobContext job, CancellationToken token)
        {
            if (job.Id != "short")
            {
                await (savesProgress ? job.HeartbeatAsync(1, token) : Task.CompletedTask);
                Interlocked.Increment(ref running);
                await Task.Delay(Timeout.Infinite, token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                Interlocked.Decrement(ref running);
                token.ThrowIfCancellationRequested();
            }
        }
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_worker_that_was_cut_off_and_is_back_does_not_count_against_its_job()
    {
        await using LoomTestCluster cluster = new();
        JobQueue jobs = new(cluster["south"], "q");
        await using ManualWorker east = new JobQueue(cluster["east"], "q").OpenManualWorker(),
            west = new JobQueue(cluster["west"], "q").OpenManualWorker();
        await jobs.EnqueuePlainAsync(new() { Id = "j" });
        JobContext job = await east.NextAsync();

        foreach (
            (string cut, ManualWorker next) in ((string, ManualWorker)[])
                [("east", west), ("west", east), ("east", west)]
        )
        {
            cluster.Cut(cut);
            await cluster.AdvanceAsync(Outage);
            await Wait.UntilAsync(async () => await jobs.InfoAsync("j") is { State: JobState.Waiting }, "a takeover");
            Assert.That((await jobs.InfoAsync("j")).DueAt, Is.Null, "a suspect would wait");
            (JobContext lost, job) = (job, await next.NextAsync());
            cluster.Heal();
            await lost.Held.DisposeAsync();
            await Wait.UntilAsync(() => next.Parts.View.Lives(lost.Held.Worker.Id), "the worker is back");

            // A lease whose grant began in the outage has already run out. The clock must wait for the next one.
            await Wait.UntilAsync(async () => (await lost.Held.Worker.Lease.ForClaimAsync(default)).Lease.Lives);
        }

        Assert.That((job.Info.Takeovers, job.Held.Record.IsSuspect), Is.EqualTo((3, false)));
    }

    [Test]
    [Category(Tier.Full)]
    public async Task A_job_that_makes_progress_outlives_a_worker_each_day_for_a_year()
    {
        await using RunningQueue queue = new();
        await queue.Jobs.EnqueuePlainAsync(new() { Id = "j" });
        for (int day = 0; day < 365; day++)
        {
            await using ManualWorker doomed = queue.Jobs.OpenManualWorker(
                new() { SilenceTimeout = TimeSpan.FromDays(9) }
            );
            JobContext job = await doomed.NextAsync();
            Assert.That((job.GetProgress<int>(), job.Held.Record.IsSuspect), Is.EqualTo((day, false)));
            await job.HeartbeatAsync(day + 1);
            await queue.Test.AdvanceAsync(TimeSpan.FromDays(1));
        }
    }

    [Test]
    public async Task A_job_that_reports_progress_and_then_crashes_pauses_longer_each_time_and_is_put_aside()
    {
        await using RunningQueue queue = new();
        await queue.Jobs.EnqueuePlainAsync(new() { Id = "j" });
        DateTimeOffset began = queue.Test.Time.GetUtcNow();
        int deaths = 0;
        while (true)
        {
            await using ManualWorker doomed = queue.Jobs.OpenManualWorker(
                new() { SilenceTimeout = TimeSpan.FromDays(9) }
            );
            await Wait.UntilAsync(async () => (await queue.Jobs.InfoAsync("j")).State != JobState.Running);
            JobInfo waiting = await queue.Jobs.InfoAsync("j");
            if (waiting.State == JobState.Dead)
            {
                break;
            }

            await queue.Test.AdvanceAsync(waiting.DueAt - queue.Test.Time.GetUtcNow() ?? TimeSpan.Zero);
            await (await doomed.NextAsync()).HeartbeatAsync(++deaths);
        }

        Assert.That(deaths, Is.EqualTo(10));
        Assert.That(queue.Test.Time.GetUtcNow() - began, Is.GreaterThan(TimeSpan.FromHours(2)));
    }

    [Test]
    public async Task Suspects_run_apart_from_each_other_and_beside_other_jobs()
    {
        await using RunningQueue queue = new();
        string[] suspects = [.. Enumerable.Range(0, 16).Select(i => $"long {i:00}")];
        await queue.Jobs.EnqueueManyAsync(suspects, id => Plain with { Id = id });
        await CrashAsync(queue, suspects.Length);
        await CrashAsync(queue, suspects.Length);
        using SemaphoreSlim ends = new(0);
        queue.Handler = (job, token) => suspects.Contains(job.Id) ? ends.WaitAsync(token) : Task.CompletedTask;
        await queue.Start().Test.AdvanceAsync(TimeSpan.FromSeconds(30));
        await queue.Jobs.UntilAsync(suspects[0], JobState.Running);

        await queue.Jobs.EnqueueManyAsync(Enumerable.Range(0, 30), i => Plain with { Id = $"mail {i}" });
        await Wait.UntilAsync(
            async () => (await queue.Jobs.IdsAsync(JobState.Done)).Length == 30,
            "all mails are sent"
        );
        Assert.That(queue.Begun.Intersect(suspects), Has.Exactly(1).Items);
        ends.Release(suspects.Length);
        await queue.Test.RunJobsAsync();

        Assert.That(await queue.Jobs.IdsAsync(JobState.Done), Has.Length.EqualTo(46));
    }

    [TestCase(5, JobState.Waiting)]
    [TestCase(10, JobState.Dead)]
    public async Task A_suspect_that_dies_beside_ever_new_jobs_gets_ten_tries(int deaths, JobState expected)
    {
        await using RunningQueue queue = new();
        await queue.Jobs.EnqueuePlainAsync(new() { Id = "suspect" });
        for (int death = 1; death <= deaths; death++)
        {
            string neighbour = await queue.Jobs.EnqueuePlainAsync();
            await CrashAsync(queue, jobs: 2);
            await using ManualWorker next = queue.Jobs.OpenManualWorker();
            await Wait.UntilAsync(async () => (await queue.Jobs.IdsAsync(JobState.Running)).Length == 0, "takeovers");
            await queue.Jobs.CancelAsync(neighbour);
            await queue.Test.AdvanceAsync(TimeSpan.FromHours(2));
        }

        JobInfo suspect = await queue.Jobs.InfoAsync("suspect");
        Assert.That((suspect.State, suspect.Takeovers), Is.EqualTo((expected, deaths)));
    }

    /// <summary>Lets a worker claim so many jobs, and die with them.</summary>
    private static async Task CrashAsync(RunningQueue queue, int jobs)
    {
        await using ManualWorker doomed = queue.Jobs.OpenManualWorker();
        for (int i = 0; i < jobs; i++)
        {
            await doomed.NextAsync();
        }
    }
}
