using Loom.TestSupport;
using NUnit.Framework;
using static System.TimeSpan;
using static Loom.Jobs.Tests.Steps.StepQueue;

namespace Loom.Jobs.Tests.Steps;

/// <summary>Goal: a job that goes no further takes back what it has done, and no retry goes on from half of it.</summary>
public sealed class UndoTests
{
    [TestCase("step", JobState.Dead)]
    [TestCase("handler", JobState.Dead)]
    [TestCase("deadline", JobState.Dead)]
    [TestCase("cancel", JobState.Cancelled)]
    public async Task Finished_steps_are_undone_the_last_one_first(string cause, JobState end)
    {
        await using StepQueue queue = new();
        queue["main"] = async (job, _) =>
        {
            await job.StepAsync(
                "network",
                _ => Task.FromResult("10.0"),
                undo: (subnet, _) => queue.Note("undo " + subnet)
            );
            await queue.Step(job, "mail", hasUndo: false);
            await queue.Step(job, "vm");
            await (
                cause == "step" ? job.StepAsync("x", _ => job.FailAsync("no", retry: false, default))
                : cause == "handler" ? throw new IOException("no")
                : job.DelayAsync("pause", FromDays(9))
            );
        };
        await queue.BeginAsync(new() { MaxAttempts = 2, Deadline = queue.Test.Store.Time.GetUtcNow().AddDays(1) });

        _ = cause == "cancel" && await queue.Jobs.CancelAsync(Id);
        JobInfo ended = await queue.RunAsync(FromDays(1));

        Assert.That((ended.State, ended.IsUndone, ended.EndsAs), Is.EqualTo((end, true, default(JobState?))));
        Assert.That(queue.Notes, Is.EqualTo("mail, vm, undo vm, undo 10.0"));
        Assert.That(
            (await queue.Jobs.ListStepsAsync(Id)).Take(3).Select(step => step.UndoState),
            Is.EqualTo([JobUndoState.Done, JobUndoState.None, JobUndoState.Done])
        );
        await queue.Test.RunJobsAsync(FromDays(15));
        Assert.That(queue.Keys, Is.Empty);
    }

    [Test]
    public async Task A_retry_after_the_refund_charges_again_before_it_ships()
    {
        await using StepQueue queue = new();
        bool isBroken = true;
        List<string> keys = [];
        queue["main"] = async (job, _) =>
        {
            await job.StepAsync(
                "charge",
                _ =>
                {
                    keys.Add(job.IdempotencyKey);
                    return queue.Note("charge");
                },
                undo: _ => queue.Note("refund")
            );
            await (isBroken ? queue.Fail(job, "ship") : queue.Step(job, "ship"));
        };
        await queue.BeginAsync();

        isBroken = false;
        await queue.Jobs.RetryAsync(Id);

        Assert.That((await queue.RunAsync()).State, Is.EqualTo(JobState.Done));
        Assert.That(queue.Notes, Is.EqualTo("charge, ship, refund, charge, ship"));
        Assert.That(keys, Is.Unique, "the other system must not take the second charge for the first");
    }

    [Test]
    public async Task A_retry_of_a_job_that_had_nothing_to_undo_goes_on_with_the_step_that_failed()
    {
        await using StepQueue queue = new();
        bool isBroken = true;
        queue["main"] = async (job, _) =>
        {
            await queue.Step(job, "a", hasUndo: false);
            await (isBroken ? queue.Fail(job, "b") : queue.Step(job, "b"));
        };
        Assert.That(
            (await queue.BeginAsync()).Error,
            Does.StartWith("The step 'b' has failed").And.Contain("b is broken")
        );

        isBroken = false;
        await queue.Jobs.RetryAsync(Id);

        Assert.That(((await queue.RunAsync()).State, queue.Notes), Is.EqualTo((JobState.Done, "a, b, b")));
    }

    [Test]
    public async Task A_retry_does_not_take_back_a_failure_on_which_the_handler_has_acted()
    {
        await using StepQueue queue = new();
        queue["main"] = async (job, _) =>
        {
            try
            {
                await job.WaitForSignalAsync<int>("paid", FromDays(1));
                await queue.Step(job, "ship");
            }
            catch (StepFailedException)
            {
                await queue.Step(job, "release the goods", hasUndo: false);
                throw;
            }
        };
        await queue.BeginAsync(advance: FromDays(1));

        await queue.Jobs.RetryAsync(Id);

        Assert.That(((await queue.RunAsync()).State, queue.Notes), Is.EqualTo((JobState.Dead, "release the goods")));
    }

    [Test]
    public async Task A_cancel_is_final_and_a_retry_repeats_only_the_undo_that_failed()
    {
        await using StepQueue queue = new();
        bool isBroken = true;
        queue["main"] = async (job, _) =>
        {
            await queue.Step(job, "a");
            await job.StepAsync(
                "b",
                _ => queue.Note("b"),
                _ => isBroken ? throw new IOException("locked") : queue.Note("undo b")
            );
            await queue.Step(job, "c");
            await job.DelayAsync("pause", FromMinutes(1));
            await queue.Step(job, "d");
        };
        await queue.BeginAsync(new() { MaxAttempts = 3 });
        await queue.Jobs.CancelAsync(Id);

        JobInfo dead = await queue.RunAsync(FromHours(1));
        Assert.That(
            (dead.State, dead.EndsAs, queue.Notes),
            Is.EqualTo((JobState.Dead, JobState.Cancelled, "a, b, c, undo c"))
        );
        Assert.That(dead.Error, Does.StartWith("The undo of the step 'b' has failed").And.Contain("locked"));
        Assert.That(
            (await queue.Jobs.EnqueueAsync("x", Of("main") with { Id = Id, ReplaceExisting = true })).WasAdded,
            Is.False
        );

        isBroken = false;
        await queue.Jobs.RetryAsync(Id);
        Assert.That((await queue.RunAsync()).State, Is.EqualTo(JobState.Cancelled));
        Assert.That(queue.Notes, Is.EqualTo("a, b, c, undo c, undo b, undo a"));
    }

    [Test]
    public async Task A_step_that_succeeds_after_the_cancel_is_recorded_and_undone()
    {
        await using StepQueue queue = new();
        queue["main"] = async (job, ct) =>
        {
            await job.StepAsync(
                "pay",
                async _ =>
                {
                    await queue.Jobs.CancelAsync(Id, ct);
                    await queue.Note($"pay while {(await queue.InfoAsync()).State}");
                },
                undo: _ => queue.Note("refund")
            );
            await job.CompleteAsync(t => t.Put("shipped", 1), ct);
        };

        JobInfo ended = await queue.BeginAsync();

        Assert.That((ended.State, queue.Notes), Is.EqualTo((JobState.Cancelled, "pay while Running, refund")));
        Assert.That(queue.Test.Store.Get("shipped"u8.ToArray()), Is.Null);
    }

    [Test]
    public async Task A_failure_stops_the_branches_beside_it_at_once()
    {
        await using StepQueue queue = new();
        TaskCompletionSource polls = new(TaskCreationOptions.RunContinuationsAsynchronously);
        async Task InvoiceAsync(JobContext job)
        {
            await job.DelayAsync("trial", FromDays(30));
            await queue.Step(job, "invoice");
        }

        queue["main"] = async (job, _) =>
        {
            await queue.Step(job, "network");
            await Task.WhenAll(
                InvoiceAsync(job),
                job.StepAsync("poll", ct =>
                    polls.TrySetResult() ? Task.Delay(Timeout.Infinite, ct) : queue.Note("again")
                ),
                job.StepAsync("vm", _ =>
                    polls.Task.ContinueWith(_ => throw new IOException("full"), TaskScheduler.Default)
                )
            );
        };
        queue.Start(options => options.DrainTimeout = FromMilliseconds(1));
        await queue.EnqueueAsync(new() { MaxAttempts = 1 });

        Assert.That(
            ((await queue.EndAsync()).Info.State, queue.Notes),
            Is.EqualTo((JobState.Dead, "network, undo network"))
        );
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_version_with_a_new_step_in_front_undoes_an_old_job_and_runs_nothing()
    {
        await using StepQueue queue = new();
        bool isNew = false;
        queue["main"] = async (job, _) =>
        {
            await (
                isNew ? job.StepAsync<string>("key", _ => throw new AssertionException("it ran")) : Task.CompletedTask
            );
            await queue.Step(job, "disk");
            await job.WaitForSignalAsync<int>("approve", FromDays(3));
            await queue.Note("outside of a step");
        };
        await queue.BeginAsync();

        isNew = true;
        await queue.Jobs.CancelAsync(Id);

        Assert.That(((await queue.RunAsync()).State, queue.Notes), Is.EqualTo((JobState.Cancelled, "disk, undo disk")));
    }

    [Test]
    public async Task An_undo_that_a_version_has_dropped_fails_visibly_and_runs_when_the_step_is_back()
    {
        await using StepQueue queue = new();
        async Task WithStepAsync(JobContext job, CancellationToken ct)
        {
            await queue.Step(job, "disk");
            await job.DelayAsync("pause", FromDays(1));
        }

        queue["main"] = WithStepAsync;
        await queue.BeginAsync(new() { MaxAttempts = 1 });

        queue["main"] = (_, _) => Task.CompletedTask;
        await queue.Jobs.CancelAsync(Id);

        JobInfo dead = await queue.RunAsync();
        Assert.That(dead.State, Is.EqualTo(JobState.Dead));
        Assert.That(dead.Error, Does.Contain("has not come to the step 'disk'").And.Contain("Deploy a version"));

        queue["main"] = WithStepAsync;
        await queue.Jobs.RetryAsync(Id);
        Assert.That(((await queue.RunAsync()).State, queue.Notes), Is.EqualTo((JobState.Cancelled, "disk, undo disk")));
    }

    [Test]
    public async Task A_job_that_replaces_one_with_steps_begins_after_its_end_and_keeps_the_order()
    {
        await using StepQueue queue = new();
        queue["main"] = async (job, _) =>
        {
            await queue.Step(job, job.GetPayload<string>());
            await job.DelayAsync("pause", FromDays(1));
        };
        await queue.BeginAsync();

        await queue.Jobs.EnqueueAsync("second", Of("main") with { Id = Id, ReplaceExisting = true });
        await queue.RunAsync();
        Assert.That(queue.Notes, Is.EqualTo("payload"));

        Assert.That(
            ((await queue.RunAsync(FromDays(2))).State, queue.Notes),
            Is.EqualTo((JobState.Done, "payload, second"))
        );
        await queue.Test.RunJobsAsync(FromHours(2));
        Assert.That(queue.Keys, Is.Empty);
    }

    [Test]
    public async Task A_job_that_was_put_aside_for_a_mistake_is_undone_by_a_cancel()
    {
        await using StepQueue queue = new();
        queue["main"] = async (job, _) =>
        {
            await queue.Step(job, "a");
            await queue.Step(job, "a");
        };
        Assert.That((await queue.BeginAsync()).Error, Does.Contain("or cancel it to undo its steps"));

        Assert.That(await queue.Jobs.CancelAsync(Id));

        await Wait.UntilAsync(async () => (await queue.InfoAsync()).State == JobState.Cancelled, "it is cancelled");
        Assert.That(queue.Notes, Is.EqualTo("a, undo a"));
    }
}
