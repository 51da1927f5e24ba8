using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static System.TimeSpan;
using static Loom.Jobs.Tests.Steps.StepQueue;

namespace Loom.Jobs.Tests.Steps;

/// <summary>Goal: a stop reaches the whole job at once, its workflow can clean up, and an operator can end any job (J13).</summary>
[OnEachStore]
[Needs(Need.Memory)]
public sealed class StopTests
{
    [Test]
    [Category(Tier.Slow)]
    public async Task No_descendant_begins_after_a_cancel([Values] bool hasMiddle)
    {
        await using StepQueue queue = new();
        int begun = 0;
        queue.Plain("mail", (_, ct) =>
            ++begun == 50 ? queue.Jobs.CancelAsync(Id, CancellationToken.None) : Task.CompletedTask
        );
        Task MailAllAsync(WorkflowContext job) =>
            Task.WhenAll(
                Enumerable.Range(0, 400).Select(i => job.CallChildAsync($"{i}", i, Of("mail"), queue: "mails"))
            );
        queue["middle"] = MailAllAsync;
        queue["main"] = hasMiddle ? job => job.CallChildAsync("all", 1, Of("middle")) : MailAllAsync;
        Worker parents = queue.Start();
        await queue.EnqueueAsync();
        await queue.RunAsync();

        // No worker is left that could pass the cancel on.
        await parents.StopAsync();
        queue.Start(options => options.MaxConcurrency = 1, "mails");
        await queue.RunAsync();
        Assert.That(begun, Is.EqualTo(50));

        queue.Start();
        Assert.That(((await queue.RunAsync()).State, begun), Is.EqualTo((JobState.Cancelled, 50)));
        await queue.Test.RunJobsAsync(FromDays(15));
        Assert.That(queue.Keys, Is.Empty);
    }

    [Test]
    public async Task A_cancel_reaches_a_running_child_although_no_worker_is_free()
    {
        await using StepQueue queue = new(job => job.CallChildAsync("long", 1, Of("long")));
        queue.Plain("long", (_, ct) => Task.WhenAll(queue.Note("runs"), Task.Delay(Timeout.Infinite, ct)));
        queue.Start(options => options.MaxConcurrency = 1);
        await queue.EnqueueAsync();
        await Wait.UntilAsync(() => queue.Notes == "runs");

        await queue.Jobs.CancelAsync(Id);

        Assert.That((await queue.EndAsync()).Info.State, Is.EqualTo(JobState.Cancelled));
    }

    /// <summary>A job's record says that it has steps only when its first claim has ended, here after the cancel.</summary>
    [Test]
    public async Task A_cancel_during_the_first_claim_reaches_a_running_child_although_no_worker_is_free()
    {
        await using StepQueue queue = new();
        Task RunUntilCancelledAsync(CancellationToken token) =>
            Task.WhenAll(queue.Note("runs"), Task.Delay(Timeout.Infinite, token));
        queue["main"] = job =>
            Task.WhenAll(
                job.CallChildAsync("long", 1, Of("long")),
                job.StepAsync("keeps the claim", token => RunUntilCancelledAsync(token))
            );
        queue.Plain("long", (_, token) => RunUntilCancelledAsync(token));
        Worker parents = queue.Start(options => options.Kinds = ["main"]);
        queue.Start(options => options.Kinds = ["long"]);
        await queue.EnqueueAsync();
        await Wait.UntilAsync(() => queue.Notes == "runs, runs");

        parents.Kill();
        await queue.Jobs.CancelAsync(Id);
        await queue.Test.AdvanceAsync(FromMinutes(1));

        JobDetails child = await queue.EndAsync(Id + JobKeys.ChildSeparator + "long");
        Assert.That(child.Info.State, Is.EqualTo(JobState.Cancelled));
    }

    [TestCase("failure", JobState.Dead)]
    [TestCase("cancel", JobState.Cancelled)]
    [TestCase("deadline", JobState.Dead)]
    public async Task Catch_and_finally_run_and_take_further_steps(string cause, JobState end)
    {
        await using StepQueue queue = new();
        queue.Test.KillsWorkerAfterEachStep = true;
        queue["child"] = job => queue.Step(job, "tell the customer", hasUndo: false);
        queue["main"] = async job =>
        {
            await queue.Step(job, "open");
            try
            {
                await queue.Step(job, "withdraw", hasUndo: false);
                await (cause == "failure" ? queue.Fail(job, "deposit") : job.DelayAsync("deposit", FromDays(9)));
            }
            catch
            {
                await job.CleanUpAsync("c", () => job.DelayAsync("pause", FromHours(1)));
                await queue.CleanUp(job, "refund");
                throw;
            }
            finally
            {
                await job.CleanUpAsync("c", () => job.CallChildAsync("tell", 1, Of("child")));
            }
        };
        await queue.BeginAsync(new() { Deadline = queue.Test.Time.GetUtcNow().AddDays(1) });
        if (cause == "cancel")
        {
            await queue.Jobs.CancelAsync(Id);
        }

        Assert.That((await queue.RunAsync(FromDays(2))).State, Is.EqualTo(end));
        Assert.That(
            queue.Notes.Replace("deposit, ", ""),
            Is.EqualTo("open, withdraw, refund, tell the customer, undo open")
        );
    }

    [Test]
    public async Task A_cancel_that_the_workflow_swallows_is_still_final()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            await queue.Step(job, "charge");
            await job.DelayAsync("pause", FromDays(1)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            job.CommitWithCompletion(t => t.Put("shipped", 1));
        };
        await queue.BeginAsync();
        await queue.Jobs.CancelAsync(Id);

        Assert.That(
            ((await queue.RunAsync()).State, queue.Notes),
            Is.EqualTo((JobState.Cancelled, "charge, undo charge"))
        );
        Assert.That(queue.Test.Store.Local().Get("shipped"), Is.Null);
    }

    [Test]
    public async Task A_clean_up_that_fails_is_repeated_or_skipped_and_the_job_never_goes_on([Values] bool skips)
    {
        await using StepQueue queue = new();
        bool isBroken = true;
        queue["main"] = async job =>
        {
            try
            {
                await job.DelayAsync("pause", FromDays(1));
                await queue.Step(job, "ship");
            }
            finally
            {
                await job.CleanUpAsync("c", () =>
                    isBroken ? queue.Fail(job, "clean") : queue.Step(job, "clean", hasUndo: false)
                );
            }
        };
        await queue.BeginAsync();
        await queue.Jobs.CancelAsync(Id);
        Assert.That(await queue.RunAsync() is { State: JobState.Dead, EndsAs: JobState.Cancelled });

        isBroken = false;
        await (skips ? queue.Jobs.SkipFailedUndoAsync(Id) : queue.Jobs.RetryAsync(Id));
        Assert.That(
            ((await queue.RunAsync(FromDays(2))).State, queue.Notes),
            Is.EqualTo((JobState.Cancelled, skips ? "clean" : "clean, clean"))
        );
    }

    [Test]
    public async Task A_retry_continues_a_cancelled_job_that_had_nothing_to_clean_up()
    {
        await using StepQueue queue = new();
        queue["child"] = job => job.DelayAsync("pause", FromDays(1));
        queue["main"] = async job =>
        {
            await queue.Step(job, "mail", hasUndo: false);
            await job.CallChildAsync("wait", 1, Of("child"));
            await queue.Step(job, "ship");
        };
        await queue.BeginAsync();
        await queue.Jobs.CancelAsync(Id);
        await queue.RunAsync();
        await queue.Jobs.RetryAsync(Id);

        Assert.That(
            ((await queue.RunAsync(FromDays(1))).State, queue.Notes),
            Is.EqualTo((JobState.Done, "mail, ship"))
        );
    }

    [Test]
    public async Task An_undo_that_needs_no_result_runs_for_a_step_that_has_only_begun(
        [Values("cancel", "failure", "death")] string end
    )
    {
        await using StepQueue queue = new();
        queue["main"] = job =>
            job.StepAsync(
                "vm",
                async ct =>
                {
                    await queue.Note("create");
                    await (
                        end == "failure" ? throw new JobFailedException("no boot") : Task.Delay(Timeout.Infinite, ct)
                    );
                    return "address";
                },
                undo: _ => queue.Note("delete")
            );
        Worker first = queue.Start(options => options.DrainTimeout = FromDays(1));
        await queue.EnqueueAsync();
        await Wait.UntilAsync(() => queue.Notes.StartsWith("create", StringComparison.Ordinal));
        if (end == "death")
        {
            first.Kill();
        }

        if (end != "failure")
        {
            await queue.Jobs.CancelAsync(Id);
        }

        queue.Start();
        await queue.RunAsync(FromMinutes(1));

        Assert.That(queue.Notes, Is.EqualTo("create, delete"));
    }

    [Test]
    public async Task A_step_that_ignores_its_token_does_not_hold_its_job()
    {
        await using StepQueue queue = new();
        queue["main"] = job =>
            job.StepAsync("deaf", _ => Task.WhenAll(queue.Note("runs"), new TaskCompletionSource().Task));
        queue.Start(options => options.DrainTimeout = FromMilliseconds(1));
        await queue.EnqueueAsync();
        await Wait.UntilAsync(() => queue.Notes == "runs");

        await queue.Jobs.CancelAsync(Id);

        Assert.That((await queue.EndAsync()).Info.State, Is.EqualTo(JobState.Cancelled));
    }

    [Test]
    public async Task Force_ends_a_job_whose_clean_up_waits_for_ever([Values] bool undo)
    {
        await using StepQueue queue = new();
        queue["child"] = async job =>
        {
            await queue.Step(job, "vm");
            try
            {
                await job.DelayAsync("boot", FromDays(9));
            }
            finally
            {
                await job.CleanUpAsync("c", () =>
                    job.CallChildAsync("report", 1, Of("report"), queue: "without workers")
                );
            }
        };
        queue["main"] = async job =>
        {
            await queue.Step(job, "network");
            await job.CallChildAsync("a", 1, Of("child"));
        };

        // Without the pause, the clean-up would fail after five minutes.
        await queue.Test.Store.Jobs("without workers").PauseAsync();
        await queue.BeginAsync();
        await queue.Jobs.CancelAsync(Id);
        Assert.That((await queue.RunAsync(FromDays(1))).State, Is.EqualTo(JobState.Waiting));

        Assert.That(await queue.Jobs.TerminateAsync(Id, undo));

        Assert.That((await (undo ? queue.RunAsync() : queue.InfoAsync())).State, Is.EqualTo(JobState.Cancelled));
        await queue.RunAsync();
        Assert.That(queue.Notes, Is.EqualTo(undo ? "network, vm, undo vm, undo network" : "network, vm"));
        Assert.That(await queue.Jobs.TerminateAsync(Id, undo), Is.False);
    }

    [Test]
    public async Task Force_takes_a_job_from_a_handler_that_never_returns([Values] bool undo)
    {
        await using StepQueue queue = new();
        TaskCompletionSource returns = new();
        queue.Plain("main", (_, _) => Task.WhenAll(queue.Note("runs"), returns.Task));
        queue.Start();
        await queue.EnqueueAsync();
        await Wait.UntilAsync(() => queue.Notes == "runs");

        await queue.Jobs.TerminateAsync(Id, undo);

        Assert.That((await queue.InfoAsync()).State, Is.EqualTo(JobState.Cancelled));
        returns.SetResult();
        Assert.That(((await queue.RunAsync()).State, queue.Notes), Is.EqualTo((JobState.Cancelled, "runs")));
    }
}
