using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.TestSupport.JobTesting;

namespace Loom.Jobs.Tests;

/// <summary>J3: a living worker keeps the place of a job until its handler has returned.</summary>
[OnEachStore]
[Needs(Need.Memory)]
internal sealed class JobHangTests
{
    [Test]
    public async Task A_handler_that_ignores_its_time_limit_keeps_one_place_counts_as_running_and_holds_its_key(
        [Values] bool isOrder
    )
    {
        await using RunningQueue queue = new RunningQueue().Start(configure: options => options.MaxConcurrency = 2);
        TaskCompletionSource hanging = new();
        queue.Handler = (job, _) => job.Id == "hangs" ? hanging.Task : Task.CompletedTask;
        JobOptions ann = isOrder ? new() { OrderKey = "ann" } : new() { ConcurrencyKey = "ann" };
        await queue.Jobs.EnqueuePlainAsync(ann with { Id = "hangs", Timeout = TimeSpan.FromMinutes(1) });
        await Wait.UntilAsync(() => queue.Begun.Length == 1);
        await queue.Jobs.EnqueuePlainAsync(ann with { Id = "same key" });

        await queue.Test.AdvanceAsync(TimeSpan.FromHours(1));
        await queue.Jobs.EnqueuePlainAsync(new() { Id = "other", Priority = -1 });
        await queue.Jobs.UntilAsync("other", JobState.Done);
        (string[] begun, JobQueueStatus status) = (queue.Begun, await queue.Jobs.GetStatusAsync());
        hanging.SetException(new IOException());
        Assert.That(begun, Is.EqualTo((string[])["hangs", "other"]));
        Assert.That(
            status,
            Is.EqualTo(
                new JobQueueStatus
                {
                    Running = 1,
                    Waiting = 1,
                    Done = 1,
                }
            )
        );

        await queue.Test.RunJobsAsync();
        Assert.That((await queue.Jobs.InfoAsync("hangs")).Error, Does.Contain("its time limit of 00:01:00"));
        Assert.That(
            (await queue.Jobs.InfoAsync("same key")).State,
            Is.EqualTo(isOrder ? JobState.Waiting : JobState.Done)
        );
    }

    [Test]
    public async Task A_cancel_and_a_retry_never_run_a_job_twice_at_once()
    {
        await using RunningQueue queue = new RunningQueue().Start(2);
        TaskCompletionSource hanging = new();
        TaskCompletionSource<CancellationToken> began = new(TaskCreationOptions.RunContinuationsAsynchronously);
        queue.Handler = (_, token) => began.TrySetResult(token) ? hanging.Task : Task.CompletedTask;
        await queue.Jobs.EnqueuePlainAsync(new() { Id = "j", ConcurrencyKey = "ann" });
        CancellationToken first = await began.Task.WaitAsync(Limit);
        await queue.Jobs.EnqueuePlainAsync(new() { Id = "same key", ConcurrencyKey = "ann" });

        Assert.That(await queue.Jobs.CancelAsync("j"));
        await CancelledAsync(first);
        bool wasRetried = await queue.Jobs.RetryAsync("j");
        await queue.Jobs.EnqueuePlainAsync(new() { Id = "other", Priority = -1 });
        await queue.Jobs.UntilAsync("other", JobState.Done);
        (string[] begun, JobInfo job) = (queue.Begun, await queue.Jobs.InfoAsync("j"));
        hanging.SetResult();
        Assert.That(begun, Is.EqualTo((string[])["j", "other"]));
        Assert.That(
            (wasRetried, job.State, job.EndsAs),
            Is.EqualTo((false, JobState.Running, (JobState?)JobState.Cancelled))
        );

        await queue.Test.RunJobsAsync();
        Assert.That(
            (await queue.Jobs.InfoAsync("j")).State,
            Is.EqualTo(JobState.Cancelled),
            "although its handler has returned"
        );
        Assert.That(await queue.Jobs.RetryAsync("j"));
        await queue.Test.RunJobsAsync();
        Assert.That(queue.Begun[2..], Is.EqualTo((string[])["same key", "j"]));
    }
}
