using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.TestSupport.JobTesting;

namespace Loom.Jobs.Tests;

/// <summary>Recurring jobs. The test's clock begins on 1 January 2000, 00:00 UTC.</summary>
[OnEachStore]
[Needs(Need.Memory)]
internal sealed class JobScheduleTests
{
    [Test]
    [Category(Tier.Slow)]
    public async Task A_day_of_the_test_clock_fires_each_hour([Values] bool waitsForHandlers)
    {
        await using RunningQueue queue = new RunningQueue().Start(2, options =>
            options.DoneRetention = TimeSpan.FromDays(2)
        );
        await queue.Jobs.ScheduleAsync("s", "@hourly", new Tick());
        await (
            waitsForHandlers
                ? queue.Test.RunJobsAsync(TimeSpan.FromDays(1))
                : queue.Test.AdvanceAsync(TimeSpan.FromDays(1))
        );
        await queue.Test.RunJobsAsync();
        Assert.That(queue.Begun, Has.Length.EqualTo(24).And.Unique);
    }

    [Test]
    public async Task The_next_time_of_a_schedule_ends_the_backoff_of_the_job_that_holds_it_up([Values] bool inStep)
    {
        await using RunningQueue queue = new RunningQueue().Start(configure: options =>
            options.RetryDelay = TimeSpan.FromHours(1)
        );
        DateTimeOffset start = queue.Test.Time.GetUtcNow();
        List<double> successes = [];
        queue.Handler = (job, _) =>
            inStep ? job.RunWorkflowAsync(workflow => workflow.StepAsync("poll", _ => PollAsync())) : PollAsync();
        await queue.Jobs.ScheduleAsync("s", "* * * * *", new Tick(), new() { SkipIfRunning = true });

        await queue.Test.RunJobsAsync(TimeSpan.FromMinutes(7));

        Assert.That(successes.Distinct(), Is.EqualTo((double[])[5, 6, 7]));

        Task PollAsync()
        {
            double minute = (queue.Test.Time.GetUtcNow() - start).TotalMinutes;
            successes.Add(minute > 4.5 ? minute : throw new IOException("an outage"));
            return Task.CompletedTask;
        }
    }

    [TestCase(false, 5.0)]
    [TestCase(true, null)]
    public async Task The_next_time_of_a_schedule_ends_the_backoff_of_a_descendant_unless_it_cleans_up(
        bool cleansUp,
        double? firstSuccess
    )
    {
        await using RunningQueue queue = new RunningQueue().Start(configure: options =>
            options.RetryDelay = TimeSpan.FromHours(1)
        );
        DateTimeOffset start = queue.Test.Time.GetUtcNow();
        double? success = null;
        queue.Handler = (job, _) =>
            job.RunWorkflowAsync(workflow =>
                job.Info.Id.Split(JobKeys.ChildSeparator).Length switch
                {
                    1 when cleansUp => workflow.CleanUpAsync("refund", () =>
                        workflow.CallChildAsync("child", new Tick())
                    ),
                    1 or 2 => workflow.CallChildAsync("child", new Tick()),
                    _ => workflow.StepAsync("poll", _ => PollAsync()),
                }
            );
        await queue.Jobs.ScheduleAsync("s", "* * * * *", new Tick(), new() { SkipIfRunning = true });

        await queue.Test.RunJobsAsync(TimeSpan.FromMinutes(6));

        Assert.That(success, Is.EqualTo(firstSuccess));

        Task PollAsync()
        {
            double minute = (queue.Test.Time.GetUtcNow() - start).TotalMinutes;
            success ??= minute > 4.5 ? minute : throw new IOException("an outage");
            return Task.CompletedTask;
        }
    }

    [Test]
    public async Task A_next_time_that_lies_too_far_ahead_is_pulled_back_and_a_right_one_stays()
    {
        await using RunningQueue queue = new RunningQueue().Start(2);
        JobSchedule yearly = await queue.Jobs.ScheduleAsync("yearly", "@yearly", new Tick());
        JobSchedule hourly = await queue.Jobs.ScheduleAsync("s", "@hourly", new Tick());
        await queue.Test.Store.PutAsync(
            queue.Jobs.Keys.Schedule["s"],
            Timetable.ToBytes(hourly with { NextRunAt = hourly.NextRunAt.AddYears(1) })
        );
        async Task<DateTimeOffset[]> NextAfterAsync(TimeSpan time)
        {
            await queue.Test.RunJobsAsync(time);
            return [.. (await queue.Jobs.ListSchedulesAsync()).Select(one => one.NextRunAt)];
        }

        Assert.That(
            (await NextAfterAsync(TimeSpan.FromSeconds(10)))[0].Year,
            Is.EqualTo(2001),
            "the worker's date may be behind"
        );
        Assert.That(await NextAfterAsync(TimeSpan.FromSeconds(10)), Is.EqualTo([hourly.NextRunAt, yearly.NextRunAt]));
        await queue.Test.RunJobsAsync(TimeSpan.FromHours(1));
        Assert.That(queue.Begun, Is.EqualTo(["s@2000-01-01T01:00:00Z"]));
    }

    [Test]
    public async Task A_schedule_that_is_removed_and_added_again_still_skips_for_its_last_job([Values] bool isExtraJob)
    {
        await using RunningQueue queue = new RunningQueue().Start();
        queue.Handler = (job, token) => job.PostponeAsync(TimeSpan.FromDays(1), token);
        JobScheduleOptions skips = new() { SkipIfRunning = true };
        await queue.Jobs.EnqueueAsync(new Tick(), new() { Id = "s@example.com", Delay = TimeSpan.FromDays(1) });
        await queue.Jobs.ScheduleAsync("s", "@hourly", new Tick(), skips);
        if (isExtraJob)
        {
            await queue.Jobs.TriggerScheduleAsync("s");
        }

        await queue.Test.RunJobsAsync(TimeSpan.FromHours(1));
        await queue.Jobs.UnscheduleAsync("s");
        JobSchedule again = await queue.Jobs.ScheduleAsync("s", "@hourly", new Tick(), skips);
        await queue.Test.RunJobsAsync(TimeSpan.FromHours(2));
        Assert.That(queue.Begun.Distinct(), Is.EqualTo([again.LastJobId]));

        await queue.Jobs.CancelAsync(again.LastJobId!);
        await queue.Test.RunJobsAsync(TimeSpan.FromHours(1));
        Assert.That(queue.Begun[^1], Is.EqualTo("s@2000-01-01T04:00:00Z"));
    }

    [Test]
    public async Task Each_trigger_enqueues_one_job_and_keeps_the_next_time()
    {
        await using RunningQueue queue = new();
        JobSchedule before = await queue.Jobs.ScheduleAsync("s", "@daily", new Tick());
        string?[] ids = [await queue.Jobs.TriggerScheduleAsync("s"), await queue.Jobs.TriggerScheduleAsync("s")];
        Assert.That(await queue.Jobs.TriggerScheduleAsync("unknown"), Is.Null);
        Assert.That((await queue.Jobs.ListSchedulesAsync())[0].NextRunAt, Is.EqualTo(before.NextRunAt));

        await queue.Jobs.ScheduleAsync("s", "@daily", new Tick(), new() { SkipIfRunning = true });
        Assert.That(
            () => queue.Jobs.TriggerScheduleAsync("s"),
            ErrorCode.IsThrown(LoomErrorCode.JobAlreadyExists).And.Message.Contain(ids[1]!)
        );

        await queue.Start().Test.RunJobsAsync();
        Assert.That(queue.Begun, Is.Unique.And.EquivalentTo(ids));
        Assert.That(await queue.Jobs.TriggerScheduleAsync("s"), Is.Not.Null);
    }

    [Test]
    public async Task Schedules_that_are_due_together_fire_in_one_entry()
    {
        await using RunningQueue queue = new();
        for (int i = 0; i < 100; i++)
        {
            await queue.Jobs.ScheduleAsync($"s{i}", "@hourly", new Tick());
        }

        await using ManualWorker worker = queue.Jobs.OpenManualWorker();
        await queue.Test.AdvanceAsync(TimeSpan.FromHours(1));
        IReadOnlyList<KeyValue> fired = queue.Test.Store.Local().Range(new(queue.Jobs.Keys.Ready.All)).KeyValues;
        Assert.That(fired.CountBy(job => job.CreateRevision).Select(entry => entry.Value), Is.EqualTo([100]));
    }

    [Test]
    public async Task A_schedule_skips_its_times_while_its_last_job_has_not_ended()
    {
        await using RunningQueue queue = new RunningQueue().Start();
        queue.Handler = (job, token) =>
            queue.Begun.Length == 1 ? job.PostponeAsync(TimeSpan.FromMinutes(150), token) : Task.CompletedTask;
        await queue.Jobs.ScheduleAsync("s", "@hourly", new Tick(), new() { SkipIfRunning = true });
        await queue.Test.RunJobsAsync(TimeSpan.FromHours(5));
        Assert.That(queue.Begun.Select(id => id[13..15]), Is.EqualTo((string[])["01", "01", "04", "05"]));
    }

    [TestCase(JobCatchUp.Once, 1)]
    [TestCase(JobCatchUp.Each, 10)]
    public async Task A_schedule_in_a_paused_queue_enqueues_nothing_and_catches_up_as_it_is_told(
        JobCatchUp catchUp,
        int runs
    )
    {
        await using RunningQueue queue = new RunningQueue().Start(2);
        await queue.Jobs.ScheduleAsync("s", "@hourly", new Tick(), new() { CatchUp = catchUp });
        await queue.Jobs.PauseAsync();
        await queue.Test.RunJobsAsync(TimeSpan.FromHours(10.5));
        Assert.That(await queue.Jobs.IdsAsync(), Is.Empty);

        await queue.Jobs.ResumeAsync();
        await queue.Test.RunJobsAsync();
        Assert.That(queue.Begun, Has.Length.EqualTo(runs));
    }

    [Test]
    public async Task A_paused_schedule_leaves_its_times_out_stays_paused_through_a_change_and_holds_up_no_other()
    {
        await using RunningQueue queue = new RunningQueue().Start();
        await queue.Jobs.ScheduleAsync("a", "@hourly", new Tick());
        await queue.Jobs.ScheduleAsync("b", "@hourly", new Tick());
        Assert.That(await queue.Jobs.SetSchedulePausedAsync("a", isPaused: true));
        Assert.That(await queue.Jobs.SetSchedulePausedAsync("unknown", isPaused: true), Is.False);
        Assert.That((await queue.Jobs.ScheduleAsync("a", "@hourly", new Tick(), new() { Priority = 1 })).IsPaused);
        await queue.Test.RunJobsAsync(TimeSpan.FromHours(2.5));

        await queue.Jobs.SetSchedulePausedAsync("a", isPaused: false);
        await queue.Test.RunJobsAsync(TimeSpan.FromHours(1));
        Assert.That(
            queue.Begun.Select(id => id[0] + id[13..15]),
            Is.EquivalentTo((string[])["b01", "b02", "a03", "b03"])
        );
    }

    [Test]
    public async Task Three_workers_enqueue_each_time_once()
    {
        await using SuiteStore test = new();
        JobQueue jobs = new(test.Store, "q");
        await using ManualWorker one = jobs.OpenManualWorker(),
            two = jobs.OpenManualWorker(),
            three = jobs.OpenManualWorker();
        await jobs.ScheduleAsync("tick", "*/10 * * * * *", B("p"), new() { Priority = 3, Kind = "tick" });
        foreach (int second in (int[])[10, 20, 30])
        {
            await test.AdvanceAsync(TimeSpan.FromSeconds(10));
            JobContext job = await one.NextAsync();
            Assert.That(
                (job.Id, S(job.Payload), job.Info.Priority),
                Is.EqualTo(($"tick@2000-01-01T00:00:{second}Z", "p", 3))
            );

            // Forgotten at once, so only the schedule keeps a second worker from enqueueing it again.
            await job.CompleteAsync();
            await jobs.RemoveAsync(job.Id);
        }

        Assert.That(await jobs.UnscheduleAsync("tick"));
        Assert.That(await jobs.UnscheduleAsync("tick"), Is.False);
        await test.AdvanceAsync(TimeSpan.FromSeconds(10));
        await one.NothingIsDueAsync(jobs);
    }

    [TestCase(JobCatchUp.Once, "01")]
    [TestCase(JobCatchUp.Each, "01 02 03")]
    public async Task Times_that_passed_without_a_server_are_caught_up_although_the_server_sets_its_schedule_at_start(
        JobCatchUp catchUp,
        string hours
    )
    {
        await using SuiteStore test = new();
        JobQueue jobs = new(test.Store, "q");
        await jobs.ScheduleAsync("report", "@hourly", new Tick(), new() { CatchUp = catchUp });
        await test.AdvanceAsync(TimeSpan.FromHours(3.5));
        Revision before = test.Store.Local().Status.Revision;
        await jobs.ScheduleAsync("report", "@hourly", new Tick(), new() { CatchUp = catchUp });
        Assert.That(test.Store.Local().Status.Revision, Is.EqualTo(before), "the same schedule writes nothing");

        await using ManualWorker worker = jobs.OpenManualWorker();
        await Wait.UntilAsync(async () => (await jobs.ListSchedulesAsync())[0].NextRunAt.Hour == 4, "it has caught up");
        Assert.That(
            await jobs.IdsAsync(),
            Is.EqualTo(hours.Split(' ').Select(hour => $"report@2000-01-01T{hour}:00:00Z"))
        );
    }

    [Test]
    public async Task A_changed_schedule_takes_its_new_time_but_keeps_one_that_is_overdue()
    {
        await using SuiteStore test = new();
        JobQueue jobs = new(test.Store, "q");
        await jobs.ScheduleAsync("s", "0 5 * * *", new Tick());
        Assert.That((await jobs.ScheduleAsync("s", "0 1 * * *", new Tick())).NextRunAt.Hour, Is.EqualTo(1));
        await test.AdvanceAsync(TimeSpan.FromHours(2));
        Assert.That((await jobs.ScheduleAsync("s", "0 9 * * *", new Tick())).NextRunAt.Hour, Is.EqualTo(1));
    }

    [Test]
    public async Task A_schedule_keeps_its_local_time_and_one_with_an_unknown_zone_holds_up_no_other()
    {
        if (!TimeZoneInfo.TryFindSystemTimeZoneById("Europe/Berlin", out _))
        {
            TestRun.Lack("tzdata is not installed");
        }

        await using SuiteStore test = new();
        JobQueue jobs = new(test.Store, "q");
        await jobs.ScheduleAsync("a", "0 2 * * *", new Tick(), new() { TimeZone = "Europe/Berlin" });
        await jobs.ScheduleAsync("b", "0 2 * * *", new Tick(), new() { TimeZone = "Europe/Berlin" });
        byte[] key = B("loom/jobs/q/live/schedule/a");
        await test.Store.PutAsync(
            key,
            B(S(test.Store.Local().Get(key)!.Value).Replace("Berlin", "Atlantis", StringComparison.Ordinal))
        );
        await test.AdvanceAsync(TimeSpan.FromHours(1));
        await using ManualWorker worker = jobs.OpenManualWorker();
        Assert.That((await worker.NextAsync()).Id, Is.EqualTo("b@2000-01-01T01:00:00Z"));
    }
}
