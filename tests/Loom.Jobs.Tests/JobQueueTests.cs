using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.TestSupport.JobTesting;

namespace Loom.Jobs.Tests;

/// <summary>The life of a job on one store, by a clock that the test moves.</summary>
[OnEachStore]
internal sealed class JobQueueTests
{
    [Test]
    public async Task A_job_and_its_data_appear_together_or_not_at_all()
    {
        await using SuiteStore test = new();
        JobQueue jobs = new(test.Store, "mail");
        foreach (string attempt in (string[])["first", "second"])
        {
            await test.Store.CommitAsync(async t =>
            {
                if (await t.GetAsync("order") is null)
                {
                    t.Put("order", attempt);
                    t.Enqueue(jobs, B(attempt), Plain);
                }
            });
        }

        await Assert.ThrowsAsync<IOException>(async () =>
            await test.Store.CommitAsync(t =>
            {
                t.Enqueue(jobs, B("third"), Plain);
                throw new IOException();
            })
        );

        string[] ids = await jobs.IdsAsync();
        Assert.That(ids, Has.Length.EqualTo(1));
        Assert.That(S((await jobs.GetAsync(ids[0]))!.Payload), Is.EqualTo("first"));
    }

    [Test]
    [Needs(Need.Memory)]
    public async Task A_key_is_unique_while_the_job_waits_runs_and_is_remembered_and_then_nothing_is_left()
    {
        await using SuiteStore test = new();
        JobQueue jobs = new(test.Store, "mail");
        JobOptions once = new() { Id = "order/7", SkipIfExists = true };
        await using ManualWorker worker = jobs.OpenManualWorker(
            new() { DoneRetention = TimeSpan.FromMinutes(1), IdRetention = TimeSpan.Zero }
        );
        await jobs.EnqueuePlainAsync(B("one"), once);
        await jobs.EnqueuePlainAsync(B("two"), once);
        JobContext job = await worker.NextAsync();
        await jobs.EnqueuePlainAsync(B("three"), once);
        Assert.That((job.Id, S(job.Payload)), Is.EqualTo(("order/7", "one")));
        await job.HeartbeatAsync(B("half"));
        await job.CompleteAsync();

        await test.AdvanceAsync(TimeSpan.FromSeconds(59));
        await jobs.EnqueuePlainAsync(B("four"), once);
        Assert.That((await jobs.InfoAsync("order/7")).State, Is.EqualTo(JobState.Done));
        await test.AdvanceAsync(TimeSpan.FromSeconds(9));
        Assert.That(Keys(test.Store.Local()), Is.Empty);
        await jobs.EnqueuePlainAsync(B("five"), once);
        JobContext again = await worker.NextAsync();
        Assert.That((S(again.Payload), again.Progress.Length, again.Info.Attempts), Is.EqualTo(("five", 0, 1)));
    }

    [Test]
    [Needs(Need.Memory)]
    public async Task Jobs_run_by_priority_then_by_age_and_none_before_its_time()
    {
        await using SuiteStore test = new();
        JobQueue jobs = new(test.Store, "q");
        await jobs.EnqueuePlainAsync(
            new()
            {
                Id = "late",
                Priority = 9,
                Delay = TimeSpan.FromMinutes(1),
            }
        );
        await jobs.EnqueuePlainAsync(new() { Id = "low", Priority = -1 });
        await jobs.EnqueuePlainAsync(new() { Id = "z-old" });
        await jobs.EnqueuePlainAsync(new() { Id = "a-new" });
        await jobs.EnqueuePlainAsync(new() { Id = "high", Priority = 1 });
        await using ManualWorker worker = jobs.OpenManualWorker();
        foreach (string expected in (string[])["high", "z-old", "a-new", "low"])
        {
            Assert.That((await worker.NextAsync()).Id, Is.EqualTo(expected));
        }

        await test.AdvanceAsync(TimeSpan.FromSeconds(59));
        await worker.NothingIsDueAsync(jobs);
        Task<JobContext> waiting = worker.NextAsync();
        await test.AdvanceAsync(TimeSpan.FromSeconds(1));
        Assert.That((await waiting).Id, Is.EqualTo("late"));
    }

    [Test]
    [Needs(Need.Memory)]
    public async Task A_failing_job_waits_longer_each_time_is_put_aside_and_can_be_retried_from_its_progress()
    {
        await using SuiteStore test = new();
        JobQueue jobs = new(test.Store, "q");
        await using ManualWorker worker = jobs.OpenManualWorker(new() { MaxRetryDelay = TimeSpan.FromSeconds(3) });
        string id = await jobs.EnqueuePlainAsync(B("p"), new() { MaxAttempts = 4 });
        foreach (int seconds in (int[])[1, 2, 3])
        {
            JobContext failing = await worker.NextAsync();
            await failing.HeartbeatAsync(B("far"));
            await failing.FailAsync("no");
            Assert.That(
                (await jobs.InfoAsync(id)).DueAt - test.Time.GetUtcNow(),
                Is.InRange(TimeSpan.FromSeconds(seconds * 0.8), TimeSpan.FromSeconds(seconds))
            );
            await worker.NothingIsDueAsync(jobs);
            await test.AdvanceAsync(TimeSpan.FromSeconds(seconds));
        }

        JobContext last = await worker.NextAsync();
        await last.HeartbeatAsync(B("far"));
        await last.FailAsync(new string('x', 5_000));
        JobInfo dead = await jobs.InfoAsync(id);
        Assert.That((dead.State, dead.Attempts, dead.Error!.Length), Is.EqualTo((JobState.Dead, 4, 2_000)));
        await worker.NothingIsDueAsync(jobs);

        Assert.That(await jobs.RetryAsync(id));
        JobContext revived = await worker.NextAsync();
        Assert.That((S(revived.Payload), S(revived.Progress), revived.Info.Attempts), Is.EqualTo(("p", "far", 1)));
        Assert.That(await jobs.RetryAsync(id), Is.False, "it runs");
        Assert.That(await jobs.RemoveAsync(id), Is.False, "it runs");
        await revived.FailAsync("hopeless", retry: false);
        Assert.That(await jobs.RemoveAsync(id));
        Assert.That(Keys(test.Store.Local()), Is.Empty);
    }

    [Test]
    public async Task Cancelling_a_running_job_tells_its_worker_and_refuses_its_completion()
    {
        await using SuiteStore test = new();
        JobQueue jobs = new(test.Store, "q");
        await using ManualWorker worker = jobs.OpenManualWorker();
        string id = await jobs.EnqueuePlainAsync();
        JobContext job = await worker.NextAsync();
        Assert.That(await jobs.CancelAsync(id));
        await CancelledAsync(job.Held.Token);
        Assert.That(
            async () => await job.CompleteAsync(t => t.Put(B("result"), B("x"))),
            Throws.TypeOf<FenceLostException>()
        );
        Assert.That(test.Store.Local().Get(B("result")), Is.Null);
        await job.Held.DisposeAsync();
        Assert.That(async () => await job.Fenced.PutAsync("late", 1), Throws.TypeOf<FenceLostException>());
        Assert.That((await jobs.InfoAsync(id)).State, Is.EqualTo(JobState.Cancelled));
        Assert.That(await jobs.CancelAsync(id), Is.False);
        Assert.That(await jobs.CancelAsync("unknown"), Is.False);
    }

    [Test]
    public async Task A_transaction_that_throws_leaves_the_job_with_its_worker()
    {
        await using SuiteStore test = new();
        JobQueue jobs = new(test.Store, "q");
        await using ManualWorker worker = jobs.OpenManualWorker();
        string id = await jobs.EnqueuePlainAsync();
        JobContext job = await worker.NextAsync();
        await Assert.ThrowsAsync<IOException>(() => job.HeartbeatAsync(B("1"), _ => throw new IOException()));
        await Assert.ThrowsAsync<IOException>(() => job.CompleteAsync(_ => throw new IOException()));
        Assert.That((job.Progress.Length, (await jobs.InfoAsync(id)).State), Is.EqualTo((0, JobState.Running)));

        await job.CompleteAsync(t => t.Put("a", 1));
        Assert.That(test.Store.Local().Get<int>("a"), Is.EqualTo(1));
        Assert.That(async () => await job.FailAsync("late"), Throws.InvalidOperationException);
        await worker.NothingIsDueAsync(jobs);
        Assert.That(
            job.Held.Token.IsCancellationRequested,
            Is.False,
            "a handler may go on after it has completed its job"
        );
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_list_has_every_job_once_with_its_state_over_several_pages_and_queues_are_apart()
    {
        await using SuiteStore test = new();
        JobQueue jobs = new(test.Store, "q");
        await new JobQueue(test.Store, "q-2").EnqueuePlainAsync();
        await test.Store.PutAsync(B("loom/jobs/stray"), default);
        foreach (int[] some in Enumerable.Range(0, 1_100).Chunk(100))
        {
            await test.Store.CommitAsync(t =>
                Array.ForEach(some, i => t.Enqueue(jobs, i, Plain with { Id = $"{i:D4}", Priority = i == 700 ? 1 : 0 }))
            );
        }

        await using ManualWorker worker = jobs.OpenManualWorker();
        await worker.NextAsync();
        await (await worker.NextAsync()).CompleteAsync();
        Assert.That(await jobs.IdsAsync(), Has.Length.EqualTo(1_100).And.Unique);
        Assert.That(await jobs.IdsAsync(JobState.Running), Is.EqualTo((string[])["0700"]));
        Assert.That(await jobs.IdsAsync(JobState.Done), Is.EqualTo((string[])["0000"]));
        Assert.That(await jobs.IdsAsync(JobState.Waiting), Has.Length.EqualTo(1_098));
        Assert.That(await JobQueue.ListNamesAsync(test.Store), Is.EquivalentTo((string[])["q", "q-2"]));
    }

    [Test]
    [Needs(Need.Memory)]
    public async Task A_record_that_another_program_wrote_is_put_aside_and_stops_no_worker(
        [Values("", "null", "[1]", "{\"state\":\"sleeping\"}")] string value
    )
    {
        await using SuiteStore test = new();
        JobQueue jobs = new(test.Store, "q");
        await test.Store.PutAsync(jobs.Keys.Ready["x"], B(value));
        await test.Store.PutAsync(B("loom/jobs/q/live/schedule/x"), B(value));
        await using ManualWorker worker = jobs.OpenManualWorker();
        await worker.NothingIsDueAsync(jobs);
        await test.AdvanceAsync(TimeSpan.Zero);
        Assert.That(
            await jobs.InfoAsync("x"),
            Has.Property("State").EqualTo(JobState.Dead).And.Property("Error").Contains("cannot be read")
        );
    }

    [Test]
    public async Task Bad_input_is_refused_and_writes_nothing()
    {
        await using SuiteStore test = new();
        JobQueue jobs = new(test.Store, "q");
        Assert.That(() => new JobQueue(test.Store, "a/b"), Throws.ArgumentException);
        Assert.That(() => jobs.OpenManualWorker(new() { MaxConcurrency = 0 }), Throws.InstanceOf<ArgumentException>());
        foreach (
            JobOptions bad in (JobOptions[])
                [
                    new() { Id = "" },
                    new() { Id = "\ud800" },
                    new() { Delay = TimeSpan.MaxValue },
                    new() { Delay = TimeSpan.FromSeconds(-1) },
                    new() { MaxAttempts = 0 },
                    new() { Id = "a/:b" },
                    new() { ReplaceExisting = true },
                    new() { ConcurrencyLimit = 2 },
                    new() { Deadline = default(DateTimeOffset) },
                    new() { Deadline = DateTimeOffset.MaxValue },
                    new() { RunAt = default(DateTimeOffset) },
                    new() { RunAt = DateTimeOffset.MaxValue },
                    new() { RunAt = DateTimeOffset.UnixEpoch, Delay = TimeSpan.FromSeconds(1) },
                    new() { RunAt = DateTimeOffset.UnixEpoch, Deadline = DateTimeOffset.UnixEpoch },
                ]
        )
        {
            Assert.That(async () => await jobs.EnqueuePlainAsync(bad), Throws.InstanceOf<ArgumentException>());
        }

        foreach (string cron in (string[])["", "often", "61 * * * *", "0 0 30 2 *", "H * * * *"])
        {
            Assert.That(async () => await jobs.ScheduleAsync("s", cron, new Tick()), Throws.ArgumentException, cron);
        }

        Assert.That(
            async () => await jobs.ScheduleAsync("s", "@daily", new Tick(), new() { TimeZone = "Mars/Olympus" }),
            Throws.ArgumentException.With.Property(nameof(ArgumentException.ParamName)).EqualTo("zone")
        );
        Assert.That(Keys(test.Store.Local()), Is.Empty);
    }
}
