using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static System.TimeSpan;
using static Loom.TestSupport.JobTesting;

namespace Loom.Jobs.Tests;

/// <summary>The age of the oldest due job shows each queue that has stopped, and none that advances as it was told to.</summary>
[OnEachStore]
[Needs(Need.Memory)]
internal sealed class OverdueJobTests
{
    private static readonly JobWorkerOptions Patient = new() { SilenceTimeout = FromDays(1) };

    [Test]
    public async Task Jobs_that_never_end_fill_the_worker()
    {
        await using RunningQueue queue = new RunningQueue().Start();
        queue.Handler = (_, token) => Task.Delay(Timeout.Infinite, token);
        await queue.Jobs.EnqueueManyAsync(Enumerable.Range(0, 16), i => Plain with { Id = $"hangs {i:00}" });
        await Wait.UntilAsync(() => queue.Begun.Length == 16);
        await queue.Test.AdvanceAsync(FromHours(1));
        await ExpectAsync(queue, seconds: 0);

        await queue.Jobs.EnqueuePlainAsync(new() { Id = "mail" });
        await queue.Test.AdvanceAsync(FromMinutes(6));

        await ExpectAsync(
            queue,
            seconds: 360,
            "The job mail: Its workers may be full. The job hangs 00 has been running"
        );
        await queue.Jobs.TerminateAsync("hangs 00", undo: false);
        await queue.Jobs.UntilAsync("mail", JobState.Running);
        await ExpectAsync(queue, seconds: 0);
    }

    [TestCase("order", "its order key, and the job b has not ended")]
    [TestCase("key", "concurrency key is at its limit, and the job b has not ended")]
    [TestCase("limit", "The queue is at its concurrency limit, and the job b has not ended")]
    [TestCase("rate", "may be full")]
    public async Task A_wait_that_was_asked_for_counts_from_the_last_start(string way, string cause)
    {
        await using RunningQueue queue = new();
        await queue.Jobs.SetConcurrencyLimitAsync(way == "limit" ? 1 : null);
        await queue.Jobs.SetRateLimitAsync(way == "rate" ? new(1, FromMinutes(1)) : null);
        JobOptions options = Plain with
        {
            OrderKey = way == "order" ? "k" : null,
            ConcurrencyKey = way == "key" ? "k" : null,
        };
        await queue.Jobs.EnqueueManyAsync(["a", "b", "c"], id => options with { Id = id });
        await using ManualWorker worker = queue.Jobs.OpenManualWorker(Patient);
        JobContext first = await worker.NextAsync();
        await queue.Test.AdvanceAsync(FromHours(1));
        await first.CompleteAsync();
        await worker.NextAsync();
        await ExpectAsync(queue, seconds: 0);

        await queue.Test.AdvanceAsync(FromMinutes(10));

        await ExpectAsync(queue, seconds: way == "rate" ? 540 : 600, cause);
    }

    [Test]
    public async Task A_schedule_a_delayed_job_and_a_deadline_without_a_worker_count_unless_the_queue_is_paused(
        [Values("schedule", "delay", "deadline")] string what
    )
    {
        await using RunningQueue queue = new();
        DateTimeOffset due = queue.Test.Time.GetUtcNow().AddHours(1);
        await (
            what switch
            {
                "schedule" => queue.Jobs.ScheduleAsync("s", "@hourly", new Tick()),
                "delay" => queue.Jobs.EnqueuePlainAsync(new() { RunAt = due }),
                _ => (Task)queue.Jobs.EnqueuePlainAsync(new() { Delay = FromDays(1), Deadline = due }),
            }
        );
        await queue.Test.AdvanceAsync(FromHours(1));
        await ExpectAsync(queue, seconds: 0);

        await queue.Test.AdvanceAsync(FromMinutes(5));

        await ExpectAsync(queue, seconds: 300, "The queue has no worker.");
        await queue.Jobs.PauseAsync();
        await ExpectAsync(queue, seconds: 0);
    }

    [Test]
    public async Task A_job_that_returns_to_its_queue_is_due_from_then()
    {
        await using RunningQueue queue = new();
        await queue.Jobs.EnqueuePlainAsync();
        await using ManualWorker worker = queue.Jobs.OpenManualWorker(Patient);
        JobContext job = await worker.NextAsync();
        await queue.Test.AdvanceAsync(FromHours(1));
        await job.Held.DisposeAsync();

        await queue.Test.AdvanceAsync(FromSeconds(20));

        await ExpectAsync(queue, seconds: 20, "No job is running");
    }

    private static async Task ExpectAsync(RunningQueue queue, double seconds, string text = "")
    {
        QueueReport report = await QueueSurvey.OfAsync(queue.Test.Store.Local(), queue.Jobs, default);
        Assert.That(report.OldestDueSeconds, Is.EqualTo(seconds));
        Assert.That($"{report.OldestDue}: {report.OldestDueCause}", Does.Contain(text));
    }
}
