using Loom.Jobs.Tests.Steps;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static System.TimeSpan;
using static Loom.Jobs.Tests.Steps.StepQueue;

namespace Loom.Jobs.Tests;

/// <summary>Goal: a job that cannot continue is counted as such, and holds up no parent for ever (J14, J16).</summary>
[OnEachStore]
[Needs(Need.Memory)]
public sealed class StuckJobTests
{
    [Test]
    public async Task A_parked_job_is_counted_and_listed_as_parked_until_a_fix_continues_it()
    {
        await using StepQueue queue = new(_ => throw new FormatException("a bug"));
        await queue.BeginAsync();
        JobFilter parked = new() { State = JobState.Parked, ErrorContains = "a bug" };

        Assert.That(await queue.Jobs.GetStatusAsync(), Is.EqualTo(new JobQueueStatus { Parked = 1 }));
        Assert.That((await queue.Jobs.ListAsync(parked).SingleAsync()).State, Is.EqualTo(JobState.Parked));
        Assert.That(await queue.Jobs.ListAsync(JobState.Waiting).CountAsync(), Is.Zero);

        queue["main"] = _ => Task.CompletedTask;
        queue.Start();
        await queue.EndAsync();
        Assert.That(await queue.Jobs.GetStatusAsync(), Is.EqualTo(new JobQueueStatus { Done = 1 }));
    }

    [Test]
    public async Task A_kind_without_a_worker_is_named_while_other_jobs_of_its_queue_run()
    {
        await using StepQueue queue = new();
        queue.Plain("main", async (job, ct) =>
        {
            UnservedJobs found = await UnservedJobs.ReadAsync(queue.Jobs, await queue.Jobs.GetStatusAsync(ct), ct);
            job.SetResult($"{found.Count}: {found.Kinds}");
        });
        await queue.EnqueueAsync(Of("fax"), "due");
        await queue.EnqueueAsync(Of("telex") with { Delay = FromDays(1) }, "later");
        await queue.EnqueueAsync(Of("main") with { Delay = FromDays(1) }, "served");
        await queue.EnqueueAsync();

        queue.Start(options => options.Kinds = ["main"]);

        Assert.That((await queue.EndAsync()).GetResult<string>(), Is.EqualTo("2: fax, telex"));
    }

    [Test]
    public async Task A_poller_dies_only_of_errors_in_a_row()
    {
        await using StepQueue queue = new();
        int runs = 0;
        queue.Plain("main", (job, ct) =>
            ++runs % 2 == 1 || runs > 10 ? throw new IOException("no route") : job.PostponeAsync(FromHours(1), ct)
        );

        JobInfo info = await queue.BeginAsync(new() { MaxAttempts = 3 }, FromDays(1));

        Assert.That((info.State, runs), Is.EqualTo((JobState.Dead, 13)));
    }

    [Test]
    public async Task A_parent_ends_at_its_deadline_although_its_child_died_with_the_last_worker()
    {
        await using StepQueue queue = new();
        queue["main"] = job => CallAsync(queue, job);
        queue.Plain("child", (_, ct) => Task.WhenAll(queue.Note("child"), Task.Delay(Timeout.Infinite, ct)));
        await queue.BeginAsync(new() { Deadline = queue.Test.Store.Time.GetUtcNow().AddHours(1) });
        Worker last = queue.Start(options => options.DrainTimeout = FromMilliseconds(1), "other");
        await Wait.UntilAsync(() => queue.Notes == "charge, child", "the child runs");
        last.Kill();
        await last.StopAsync();

        JobInfo info = await queue.RunAsync(FromMinutes(61));

        Assert.That((info.State, queue.Notes), Is.EqualTo((JobState.Dead, "charge, child, undo charge")));
    }

    [Test]
    public async Task A_cancelled_parent_says_that_no_worker_undoes_its_child(
        [Values] bool isChildDone,
        [Values] bool isBackInTime
    )
    {
        await using StepQueue queue = new();
        queue["main"] = job => CallAsync(queue, job);
        queue["child"] = async job =>
        {
            await queue.Step(job, "book");
            await (isChildDone ? Task.CompletedTask : job.DelayAsync("rest", FromDays(1)));
        };
        Worker last = queue.Start(queue: "other");
        await queue.BeginAsync(advance: FromHours(1));
        await last.StopAsync();
        await queue.Jobs.CancelAsync(Id);

        JobInfo info = await queue.RunAsync(FromMinutes(isBackInTime ? 4 : 6));
        queue.Start(queue: "other");
        if (!isBackInTime)
        {
            Assert.That(info.State, Is.EqualTo(JobState.Dead));
            Assert.That(info.Error, Does.Contain("The queue other has no worker"));
            Assert.That(queue.Keys, Has.One.Contains("/awaits-undo/"));
            await queue.Jobs.RetryAsync(Id);
        }

        Assert.That((await queue.RunAsync()).State, Is.EqualTo(JobState.Cancelled));
        Assert.That(queue.Notes, Is.EqualTo("charge, book, undo book, undo charge"));
        Assert.That(queue.Keys, Has.None.Contains("/awaits-undo/"));
    }

    [Test]
    public async Task A_clean_up_whose_child_has_no_worker_fails_after_a_cancel_and_can_be_retried()
    {
        await using StepQueue queue = new(job =>
            job.CleanUpAsync("close", () => job.CallChildAsync("c", 1, Of("child"), "other"))
        );
        queue["child"] = job => queue.Step(job, "refund", hasUndo: false);
        await queue.BeginAsync();
        await queue.Jobs.CancelAsync(Id);

        Assert.That((await queue.RunAsync(FromMinutes(6))).Error, Does.Contain("has no worker"));
        queue.Start(queue: "other");
        await queue.Jobs.RetryAsync(Id);
        Assert.That(((await queue.RunAsync()).State, queue.Notes), Is.EqualTo((JobState.Cancelled, "refund")));
    }

    [Test]
    public async Task The_deadline_of_a_child_fires_without_a_worker([Values] bool isPaused, [Values] bool hasRun)
    {
        await using StepQueue queue = new();
        DateTimeOffset deadline = queue.Test.Time.GetUtcNow().AddHours(1);
        queue["main"] = async job =>
        {
            await queue.Step(job, "charge");
            await job.CallChildAsync("c", 1, Of("child") with { Deadline = deadline }, "other");
        };
        queue.Plain("child", (_, ct) => Task.WhenAll(queue.Note("child"), Task.Delay(Timeout.Infinite, ct)));
        await queue.BeginAsync();
        if (hasRun)
        {
            Worker last = queue.Start(options => options.DrainTimeout = FromMilliseconds(1), "other");
            await Wait.UntilAsync(() => queue.Notes == "charge, child", "the child runs");
            last.Kill();
            await last.StopAsync();
        }

        await (isPaused ? queue.Test.Store.Jobs("other").PauseAsync() : Task.CompletedTask);
        Assert.That((await queue.RunAsync(FromMinutes(59))).State, Is.EqualTo(JobState.Waiting));

        JobInfo info = await queue.RunAsync(FromSeconds(70));

        Assert.That(info.State, Is.EqualTo(JobState.Dead));
        Assert.That(info.Error, Does.Contain("passed its deadline"));
        Assert.That(queue.Notes, Does.EndWith("undo charge"));
    }

    [Test]
    public async Task The_deadline_undoes_nothing_if_a_child_that_runs_at_most_once_died_with_the_last_worker()
    {
        await using StepQueue queue = new();
        JobOptions once = Of("child") with { MaxAttempts = 1, Deadline = queue.Test.Time.GetUtcNow().AddHours(1) };
        queue["main"] = async job =>
        {
            await queue.Step(job, "seat");
            await job.CallChildAsync("c", 1, once, "other");
        };
        queue.Plain("child", (_, ct) => Task.WhenAll(queue.Note("charge"), Task.Delay(Timeout.Infinite, ct)));
        await queue.BeginAsync();
        Worker last = queue.Start(options => options.DrainTimeout = FromMilliseconds(1), "other");
        await Wait.UntilAsync(() => queue.Notes == "seat, charge", "the child runs");
        last.Kill();
        await last.StopAsync();

        await queue.ExpectAsync(JobState.Waiting, "seat, charge", FromHours(3));

        JobDetails? child = await queue.Test.Store.Jobs("other").GetAsync(Id + JobKeys.ChildSeparator + "c");
        Assert.That(child!.Info.IsOutcomeUnknown, Is.True);
    }

    [Test]
    public async Task A_child_with_steps_that_passes_its_deadline_without_a_worker_awaits_its_undo()
    {
        await using StepQueue queue = new();
        DateTimeOffset deadline = queue.Test.Time.GetUtcNow().AddHours(1);
        queue["main"] = job => job.CallChildAsync("c", 1, Of("child") with { Deadline = deadline }, "other");
        queue["child"] = async job =>
        {
            await queue.Step(job, "book");
            await job.DelayAsync("rest", FromDays(1));
        };
        Worker last = queue.Start(queue: "other");
        await queue.BeginAsync();
        await last.StopAsync();

        JobInfo info = await queue.RunAsync(FromMinutes(75));

        Assert.That((info.State, queue.Notes), Is.EqualTo((JobState.Dead, "book")));
        Assert.That(info.Error, Does.Contain("The queue other has no worker"));
        Assert.That(queue.Keys, Has.One.Contains("/awaits-undo/"));
    }

    [Test]
    public async Task Callers_learn_of_a_deadline_in_a_queue_without_a_worker_and_the_next_worker_calls_its_hook()
    {
        await using StepQueue queue = new();
        await queue.EnqueueAsync(new() { Deadline = queue.Test.Time.GetUtcNow().AddHours(1) });
        Task<JobDetails> ended = queue.EndAsync();
        Assert.That((await queue.RunAsync(FromHours(1))).State, Is.EqualTo(JobState.Waiting));

        JobInfo info = await queue.RunAsync(FromSeconds(10));

        // The caller may set its timer just after the clock has moved.
        await Wait.UntilAsync(async () =>
        {
            await queue.RunAsync(FromMinutes(10));
            return ended.IsCompleted;
        });
        Assert.That((info.State, (await ended).Info.State), Is.EqualTo((JobState.Dead, JobState.Dead)));
        Assert.That(info.Error, Does.Contain("passed its deadline"));
        queue.Start(options => options.OnDead = (job, _) => queue.Note("dead " + job.Id));
        await Wait.UntilAsync(() => queue.Notes == "dead j", "the hook has run");
    }

    [Test]
    public async Task A_job_that_only_callers_have_seen_as_dead_can_be_retried([Values] bool restarts)
    {
        await using StepQueue queue = new();
        await queue.EnqueueAsync(new() { Deadline = queue.Test.Time.GetUtcNow().AddHours(1) });
        Assert.That((await queue.RunAsync(FromHours(2))).State, Is.EqualTo(JobState.Dead));

        await (restarts ? queue.Jobs.RestartAsync(Id) : queue.Jobs.RetryAsync(Id));
        queue.Start();

        Assert.That((await queue.RunAsync()).State, Is.EqualTo(JobState.Done));
    }

    private static async Task CallAsync(StepQueue queue, WorkflowContext job)
    {
        await queue.Step(job, "charge");
        await job.CallChildAsync("c", 1, Of("child"), "other");
        await job.DelayAsync("rest", FromDays(1));
    }
}
