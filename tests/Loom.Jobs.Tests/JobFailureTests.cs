using System.Collections.Concurrent;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.TestSupport.JobTesting;

namespace Loom.Jobs.Tests;

/// <summary>What a job remembers of its attempts, and what follows its death.</summary>
[OnEachStore]
internal sealed class JobFailureTests
{
    [Test]
    [Needs(Need.Memory)]
    public async Task A_job_keeps_the_first_lines_of_its_last_ten_failures()
    {
        await using RunningQueue queue = new RunningQueue().Start(1, options =>
            (options.Name, options.RetryPolicy) = ("w", (_, _) => TimeSpan.Zero)
        );
        queue.Handler = (job, token) =>
            job.Info.Attempts switch
            {
                < 12 => job.FailAsync($"no {job.Info.Attempts}\r\n   at Send()", retry: true, token),
                12 => job.FailAsync(new string('x', 300), retry: true, token),
                _ => Task.CompletedTask,
            };
        await queue.Jobs.EnqueuePlainAsync(new() { Id = "j" });
        await queue.Jobs.UntilAsync("j", JobState.Done);

        JobInfo job = await queue.Jobs.InfoAsync("j");
        Assert.That(job.Failures.Select(one => one.Attempt), Is.EqualTo(Enumerable.Range(3, 10)));
        Assert.That(
            job.Failures[0],
            Is.EqualTo(
                new JobFailure
                {
                    Attempt = 3,
                    EndedAt = job.CreatedAt,
                    Worker = "w",
                    Error = "no 3",
                }
            )
        );
        Assert.That(job.Failures[^1].Error, Has.Length.EqualTo(200));
        Assert.That(job, Is.EqualTo(await queue.Jobs.InfoAsync("j")).And.Not.EqualTo(job with { Failures = [] }));
        Assert.That(
            JobRecord.Read(queue.Test.Store.Local().Get(queue.Jobs.Keys.Done["j"])!.Value).ToInfo("q", "j").Failures,
            Is.EqualTo(job.Failures),
            "the store holds no more than the caller sees"
        );
    }

    [Test]
    [Needs(Need.Memory)]
    public async Task An_attempt_that_was_lost_with_its_worker_is_a_failure_and_a_postponed_one_is_none()
    {
        await using SuiteStore test = new();
        JobQueue jobs = new(test.Store, "q");
        await jobs.EnqueuePlainAsync(new() { Id = "j" });
        await using (ManualWorker first = jobs.OpenManualWorker(new() { Name = "first" }))
        {
            await (await first.NextAsync()).PostponeAsync(TimeSpan.Zero);
            _ = await first.NextAsync();
            Assert.That((await jobs.InfoAsync("j")).Failures, Is.Empty);
        }

        await using ManualWorker second = jobs.OpenManualWorker();
        JobContext job = await second.NextAsync();
        Assert.That(
            (await jobs.InfoAsync("j")).Failures,
            Is.EqualTo([
                new JobFailure
                {
                    Attempt = 1,
                    EndedAt = job.Info.CreatedAt,
                    Worker = "first",
                    Error = "The worker died, or lost its lease.",
                },
            ])
        );
    }

    [Test]
    [Needs(Need.OwnStore)]
    public void Failures_that_cannot_be_read_are_none() =>
        Assert.That(
            new JobRecord { Failures = B("[1") }
                .ToInfo("q", "j")
                .Failures,
            Is.Empty
        );

    [Test]
    public async Task A_hook_that_hangs_holds_up_no_claim_and_ends_before_its_worker()
    {
        await using SuiteStore test = new();
        JobQueue jobs = new(test.Store, "q");
        await jobs.EnqueuePlainAsync(new() { Id = "lost" });
        for (int death = 0; death < 4; death++)
        {
            await using ManualWorker dying = jobs.OpenManualWorker(new() { RepeatedCrashDelay = TimeSpan.Zero });
            _ = await dying.NextAsync();
        }

        ConcurrentQueue<string> heard = [];
        async Task HangAsync(JobInfo dead, CancellationToken token)
        {
            heard.Enqueue(dead.Id);
            await Task.Delay(Timeout.Infinite, token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await Task.Delay(50, CancellationToken.None);
            heard.Enqueue("ended");
        }

        await using (ManualWorker worker = jobs.OpenManualWorker(new() { OnDead = HangAsync }))
        {
            Task<JobContext> next = worker.NextAsync();
            await Wait.UntilAsync(() => !heard.IsEmpty, "the hook has begun");
            await jobs.EnqueuePlainAsync();
            await (await next).CompleteAsync();
        }

        Assert.That(heard, Is.EqualTo((string[])["lost", "ended"]));
    }

    [Test]
    [Needs(Need.Memory)]
    public async Task A_job_behind_one_that_waits_for_its_next_attempt_does_not_make_its_queue_stalled()
    {
        await using SuiteStore test = new();
        JobQueue jobs = new(test.Store, "q");
        await jobs.EnqueueManyAsync([1, 2], _ => Plain with { OrderKey = "ann" });
        await using (
            ManualWorker worker = jobs.OpenManualWorker(new() { RetryPolicy = (_, _) => TimeSpan.FromHours(2) })
        )
        {
            await (await worker.NextAsync()).FailAsync("no");
        }

        await test.AdvanceAsync(TimeSpan.FromHours(1));
        Assert.That((await QueueSurvey.OfAsync(test.Store.Local(), jobs, default)).OldestDueSeconds, Is.Zero);
        await test.AdvanceAsync(TimeSpan.FromHours(2));
        Assert.That(
            (await QueueSurvey.OfAsync(test.Store.Local(), jobs, default)).OldestDueSeconds,
            Is.GreaterThan(3000)
        );
    }

    [Test]
    [Needs(Need.Memory)]
    public async Task All_dead_jobs_are_retried_with_their_children_and_no_other()
    {
        await using RunningQueue queue = new RunningQueue().Start();
        bool fails = true;
        queue.Handler = (job, token) =>
            job.Id == "parent" ? job.RunChildAsync("child", 1, Plain)
            : fails ? job.FailAsync("no", retry: false, token)
            : Task.CompletedTask;
        await queue.Jobs.EnqueuePlainAsync(new() { Id = "parent" });
        await queue.Jobs.EnqueuePlainAsync(new() { Id = "plain" });
        await queue.Jobs.EnqueuePlainAsync(new() { Id = "cancelled", Delay = TimeSpan.FromDays(1) });
        await queue.Jobs.CancelAsync("cancelled");
        await queue.Test.RunJobsAsync();

        fails = false;
        Assert.That(await queue.Jobs.RetryAllAsync(JobState.Dead), Is.EqualTo(2));
        await queue.Test.RunJobsAsync();
        Assert.That(
            await queue.Jobs.IdsAsync(JobState.Done),
            Is.EqualTo((string[])["parent", "parent/:child", "plain"])
        );
    }
}
