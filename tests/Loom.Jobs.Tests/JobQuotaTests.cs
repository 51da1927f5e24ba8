using Loom.Jobs.Tests.Steps;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.TestSupport.JobTesting;

namespace Loom.Jobs.Tests;

/// <summary>A full store empties by itself. The clock stands still, so no history is old enough to be dropped for its age.</summary>
[OnEachStore]
internal sealed class JobQuotaTests
{
    [Test]
    [Category(Tier.Slow)]
    [Needs(Need.Memory)]
    public async Task A_backlog_at_the_quota_drains([Values(200, 4000)] int payloadBytes)
    {
        await using SuiteStore test = new(new LoomOptions { QuotaBytes = 300_000 });
        JobQueue jobs = new(test.Store, "q");
        JobQueue next = new(test.Store, "next");
        int count = await FillAsync(async i =>
            await jobs.EnqueuePlainAsync(new byte[payloadBytes], new() { Id = $"{i}" })
        );

        Assert.That(await jobs.CancelAsync("1"));
        await test.Store.PutAsync("other data", 1);
        await using ManualWorker worker = jobs.OpenManualWorker();
        for (int done = 1; done < count; done++)
        {
            JobContext job = await worker.NextAsync();
            await (done == 1 ? job.CompleteAsync(t => t.Enqueue(next, job.Payload, Plain)) : job.CompleteAsync());
        }

        Assert.That(await jobs.IdsAsync(JobState.Done), Has.Length.EqualTo(count - 1));
        await jobs.EnqueuePlainAsync(new byte[payloadBytes]);
    }

    [Test]
    [Category(Tier.Slow)]
    [Needs(Need.Memory)]
    public async Task A_backlog_of_parked_jobs_at_the_quota_drains_with_their_steps([Values(0, 1, 5)] int steps)
    {
        await using RunningQueue queue = new(new LoomOptions { QuotaBytes = 300_000 });
        JobOptions later = new() { Delay = TimeSpan.FromMinutes(5) };
        int ran = 0;
        queue.Handler = (plain, _) =>
            plain.RunWorkflowAsync(async job =>
            {
                for (int i = 0; i < steps; i++)
                {
                    await job.StepAsync($"{i}", _ => Task.FromResult(Interlocked.Increment(ref ran)));
                }
            });
        int count = await FillAsync(async _ => await queue.Jobs.EnqueuePlainAsync(later));

        // What is done may fill the quota for a while, so the clock must move.
        queue.Start(configure: options => options.DoneRetention = TimeSpan.FromMinutes(1));
        await Wait.UntilAsync(
            async () =>
            {
                await queue.Test.AdvanceAsync(TimeSpan.FromMinutes(1));
                return await queue.Jobs.GetStatusAsync() is { Waiting: 0, Running: 0 };
            },
            "the backlog has drained"
        );
        Assert.That((queue.Begun.Distinct().Count(), ran), Is.EqualTo((count, count * steps)));
    }

    [Test]
    [Needs(Need.Memory)]
    public async Task Steps_leave_a_reserve_in_which_other_jobs_run_and_their_own_job_is_undone()
    {
        await using StepQueue queue = new(options: new LoomOptions { QuotaBytes = 300_000 });
        int ran = 0;
        queue["main"] = async job =>
        {
            await queue.Step(job, "first");
            for (int i = 0; ; i++)
            {
                await job.StepAsync($"{i}", _ => Task.FromResult(new byte[3000 + Interlocked.Increment(ref ran)]));
            }
        };
        queue.Plain("plain", (_, _) => queue.Note("plain"));
        await queue.EnqueueAsync(StepQueue.Of("plain") with { Delay = TimeSpan.FromMinutes(5) }, id: "later");
        queue.Start(options => options.MaxConcurrency = 1);
        await queue.EnqueueAsync();

        JobInfo full = await queue.RunAsync(TimeSpan.FromMinutes(10));

        Assert.That((full.WaitDescription, queue.Notes), Is.EqualTo(("space in the store", "first, plain")));
        Assert.That(full.Error, Does.Contain("raise the quota"));
        Assert.That(
            await queue.Jobs.ListStepsAsync(StepQueue.Id),
            Has.Count.EqualTo(ran + 1),
            "Each step that ran is recorded."
        );
        await queue.Jobs.CancelAsync(StepQueue.Id);
        Assert.That(
            ((await queue.RunAsync()).State, queue.Notes),
            Is.EqualTo((JobState.Cancelled, "first, plain, undo first"))
        );
        Assert.That(queue.Test.Store.Local().Status.Alarms, Is.Empty);
    }

    [Test]
    [Needs(Need.Memory)]
    public async Task Many_jobs_of_one_step_leave_the_reserve_too_and_run_no_step_twice()
    {
        await using StepQueue queue = new(options: new LoomOptions { QuotaBytes = 1_500_000 });
        queue["main"] = job => job.StepAsync("only", async _ =>
            {
                await queue.Note(job.Id);
                await job.HeartbeatAsync(1);
                return new byte[20_000];
            });
        await queue.Test.Store.PutAsync("data", new byte[1_000_000]);
        await Task.WhenAll(Enumerable.Range(0, 30).Select(i => queue.EnqueueAsync(id: $"{i}")));

        queue.Start(options => options.MaxConcurrency = 2);
        await queue.Test.RunJobsAsync(TimeSpan.FromMinutes(2));

        Assert.That(queue.Notes.Split(", "), Is.Unique.And.Length.InRange(5, 25));
        Assert.That(queue.Test.Store.Local().Status.Alarms, Is.Empty);
    }

    [Test]
    [Category(Tier.Full)]
    [Needs(Need.Memory | Need.TestStore)]
    public Task A_handler_that_runs_for_days_does_not_fill_a_test_store() =>
        RunOneHandlerAsync(TimeSpan.FromDays(8), options: null);

    /// <summary>The heartbeats of these hours are many times the quota, so their history must be dropped.</summary>
    [Test]
    [Category(Tier.Slow)]
    [Needs(Need.Memory | Need.TestStore)]
    public Task A_handler_that_runs_for_hours_does_not_fill_a_small_test_store() =>
        RunOneHandlerAsync(TimeSpan.FromHours(3), new LoomOptions { QuotaBytes = 300_000 });

    [Test]
    [Needs(Need.Memory)]
    public async Task Only_new_jobs_from_outside_of_a_job_leave_the_reserve_free()
    {
        await using SuiteStore test = new(new LoomOptions { QuotaBytes = 300_000 });
        JobQueue jobs = test.Store.Jobs("q");
        JobQueue next = test.Store.Jobs("next");
        await jobs.EnqueuePlainAsync(new() { Id = "first" });
        await test.Store.PutAsync("data", new byte[245_000]);

        Func<Task>[] refused =
        [
            () => jobs.EnqueuePlainAsync(),
            () => jobs.EnqueuePlainAsync(new() { Id = "own" }),
            () => jobs.EnqueuePlainAsync(new() { Id = "first", ReplaceExisting = true }),
            () => jobs.EnqueueManyAsync([1, 2], _ => Plain),
            async () => await test.Store.CommitAsync(t => t.Enqueue(jobs, 1, Plain)),
            async () => await test.Store.CommitAsync(t => t.Enqueue(jobs, 1, Plain with { Id = "own" })),
        ];
        foreach (Func<Task> enqueue in refused)
        {
            LoomException refusal = (await Assert.CatchAsync<LoomException>(() => enqueue()))!;
            Assert.That(refusal.Code, Is.EqualTo(LoomErrorCode.BacklogFull));
        }

        await using ManualWorker worker = jobs.OpenManualWorker();
        JobContext job = await worker.NextAsync();
        await job.Fenced.CommitAsync(t => t.Enqueue(next, 1, Plain));
        await job.HeartbeatAsync(1, t => t.Enqueue(next, 2, Plain));
        await job.CompleteAsync(t => t.Enqueue(next, 3, Plain));
        Assert.That(await next.IdsAsync(), Has.Length.EqualTo(3));
        Assert.That(test.Store.Local().Status.Alarms, Is.Empty);
    }

    [Test]
    [Needs(Need.Memory)]
    public async Task Jobs_expire_while_the_store_refuses_all_puts()
    {
        await using RunningQueue queue = new();
        await using ManualWorker worker = queue.Jobs.OpenManualWorker(
            new() { DeadRetention = TimeSpan.FromMinutes(10) }
        );
        await queue.Jobs.EnqueuePlainAsync(1, new() { Id = "parked", Delay = TimeSpan.FromMinutes(5) });
        await queue.Jobs.EnqueuePlainAsync(2, new() { Id = "cancelled" });
        await queue.Jobs.CancelAsync("cancelled");
        await queue.Test.Store.Local().Maintenance.RaiseAlarmAsync(AlarmKind.NoSpace, new MemberId(1));

        await queue.Test.AdvanceAsync(TimeSpan.FromMinutes(11));
        Assert.That(await queue.Jobs.IdsAsync(), Is.EqualTo((string[])["parked"]));
    }

    [Test]
    [Needs(Need.Memory)]
    public async Task A_job_that_is_done_expires_with_its_steps_while_the_store_refuses_all_puts()
    {
        await using RunningQueue queue = new RunningQueue().Start(configure: options =>
            options.DoneRetention = TimeSpan.FromMinutes(1)
        );
        queue.Handler = (job, _) => job.RunWorkflowAsync(flow => flow.StepAsync("only", _ => Task.FromResult(1)));
        await queue.Jobs.EnqueuePlainAsync();
        await queue.Test.RunJobsAsync();
        await queue.Test.Store.Local().Maintenance.RaiseAlarmAsync(AlarmKind.NoSpace, new MemberId(1));

        await queue.Test.AdvanceAsync(TimeSpan.FromMinutes(3));
        Assert.That(Keys(queue.Test.Store.Local()), Is.Empty);
    }

    [Test]
    public async Task A_job_can_be_cancelled_while_the_store_refuses_all_puts()
    {
        await using SuiteStore test = new();
        JobQueue jobs = new(test.Store, "q");
        await jobs.EnqueuePlainAsync(B("payload"), new() { Id = "k" });
        await test.Store.Local().Maintenance.RaiseAlarmAsync(AlarmKind.NoSpace, new MemberId(1));

        Assert.That(await jobs.CancelAsync("k"));
        Assert.That(Keys(test.Store.Local()), Is.Empty);
    }

    [Test]
    [Needs(Need.Memory)]
    public async Task Entries_that_have_ended_make_room_at_once([Values] bool wasRefused)
    {
        await using SuiteStore test = new(new LoomOptions { QuotaBytes = 300_000 });
        async Task SetAsync(int i) =>
            await test.Store.PutAsync($"cache/{i}", new byte[10_000], TimeSpan.FromSeconds(5));
        await (wasRefused ? FillAsync(SetAsync) : Task.WhenAll(Enumerable.Range(0, 26).Select(SetAsync)));
        await test.AdvanceAsync(TimeSpan.FromSeconds(10));

        // The tasks look by the real clock, and take the alarm back.
        await Wait.UntilAsync(
            () => Task.FromResult(test.Store.Local().Status.Alarms.Count == 0),
            "the alarm has ended"
        );
        await test.Store.PutAsync("data", new byte[100_000]);
    }

    private static async Task RunOneHandlerAsync(TimeSpan duration, LoomOptions? options)
    {
        await using StepQueue queue = new(options: options);
        TaskCompletionSource begun = new();
        TaskCompletionSource over = new();
        queue.Plain("main", (_, token) =>
            begun.TrySetResult() ? over.Task.WaitAsync(token) : throw new JobFailedException("It ran twice.")
        );
        queue.Start();
        await queue.EnqueueAsync();
        await begun.Task;

        await queue.Test.AdvanceAsync(duration);
        over.SetResult();

        Assert.That((await queue.RunAsync()).State, Is.EqualTo(JobState.Done));
    }

    /// <summary>Returns how many writes the store took before it refused one for space.</summary>
    private static async Task<int> FillAsync(Func<int, Task> write)
    {
        for (int count = 0; ; count++)
        {
            try
            {
                await write(count);
            }
            catch (LoomException exception) when (exception.Code is LoomErrorCode.NoSpace or LoomErrorCode.BacklogFull)
            {
                return count;
            }
        }
    }
}
