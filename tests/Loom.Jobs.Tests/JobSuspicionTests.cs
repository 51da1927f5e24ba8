using Loom.Testing;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.TestSupport.JobTesting;

namespace Loom.Jobs.Tests;

/// <summary>J4: only a job that may have ended its process runs alone.</summary>
[OnEachStore]
[Needs(Need.Memory)]
internal sealed class JobSuspicionTests
{
    private static readonly TimeSpan Outage = TimeSpan.FromSeconds(10);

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
        await jobs.EnqueueManyAsync(Enumerable.Range(0, Count), _ => Plain with { MaxAttempts = 1 });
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

        Assert.That((job.Info.Takeovers, job.Held.Record.RunsAlone), Is.EqualTo((3, false)));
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
                new() { LeaseTimeToLive = TimeSpan.FromDays(9) }
            );
            JobContext job = await doomed.NextAsync();
            Assert.That((job.GetProgress<int>(), job.Held.Record.RunsAlone), Is.EqualTo((day, false)));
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
                new() { LeaseTimeToLive = TimeSpan.FromDays(9) }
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
    public async Task The_progress_of_a_suspect_lets_other_jobs_run_beside_it()
    {
        await using RunningQueue queue = new();
        await queue.Jobs.EnqueuePlainAsync(new() { Id = "suspect" });
        for (int death = 0; death < 2; death++)
        {
            await using ManualWorker doomed = queue.Jobs.OpenManualWorker();
            await doomed.NextAsync();
        }

        TaskCompletionSource<JobContext> suspect = new(TaskCreationOptions.RunContinuationsAsynchronously);
        queue.Handler = (job, token) =>
            job.Id == "suspect" && suspect.TrySetResult(job) ? Task.Delay(Timeout.Infinite, token) : Task.CompletedTask;
        await queue.Start().Test.AdvanceAsync(TimeSpan.FromSeconds(30));
        JobContext alone = await suspect.Task.WaitAsync(Limit);
        await queue.Jobs.EnqueuePlainAsync(new() { Id = "other" });
        await queue.Test.AdvanceAsync(TimeSpan.FromMinutes(1));

        await alone.HeartbeatAsync(1, t => t.Put("half", 1));
        Revision progressed = queue.Test.Store.Local().Get("half")!.ModRevision;
        await queue.Jobs.UntilAsync("other", JobState.Done);
        Assert.That(
            queue.Test.Store.Local().Range(new(queue.Jobs.Keys.Ready.All) { Revision = progressed }).TotalCount,
            Is.EqualTo(1),
            "the other job has waited until then"
        );
        Assert.That((await queue.Jobs.InfoAsync("suspect")).State, Is.EqualTo(JobState.Running));
    }
}
