using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static System.TimeSpan;
using static Loom.Jobs.Tests.Steps.StepQueue;

namespace Loom.Jobs.Tests.Steps;

/// <summary>
/// Goal: work with <c>MaxAttempts = 1</c> runs at most once. If its outcome is unknown, its job is parked, and is neither
/// run again nor undone. A late result is kept (J17).
/// </summary>
[OnEachStore]
[Needs(Need.Memory)]
public sealed class AtMostOnceTests
{
    /// <summary>Where <c>MaxAttempts = 1</c> is set.</summary>
    public enum Form
    {
        PlainJob,
        Step,
        JobWithSteps,
        PlainChild,
        StepOfChild,
    }

    [Test]
    [Needs(Need.Memory | Need.TestStore)]
    public async Task A_result_that_comes_after_a_long_pause_is_kept([Values] Form form, [Values] bool hasOtherWorker)
    {
        await using StepQueue queue = new();
        Worker paused = queue.Start();
        await EnqueueAsync(queue, form, async token =>
        {
            paused.Process.Pause();
            await paused.Process.Simulated.WaitWhilePausedAsync(CancellationToken.None);
            token.ThrowIfCancellationRequested();
        });
        await queue.Test.RunJobsAsync();
        if (hasOtherWorker)
        {
            queue.Start();
        }

        await queue.Test.RunJobsAsync(FromHours(2));
        Assert.That(await queue.Jobs.IdsAsync(JobState.Parked), Has.Exactly(hasOtherWorker ? 1 : 0).Items);
        await paused.Process.ResumeAsync();

        await queue.ExpectAsync(JobState.Done, Notes(form, "charge", "ship"), FromMinutes(1));
        Assert.That(await queue.Test.Store.GetAsync("paid"), Is.Not.Null);
    }

    [Test]
    [Needs(Need.Memory | Need.TestStore)]
    public async Task A_refusal_that_comes_after_a_long_pause_is_kept([Values(Form.PlainJob, Form.Step)] Form form)
    {
        await using StepQueue queue = new();
        Worker paused = queue.Start();
        await EnqueueAsync(queue, form, async _ =>
        {
            paused.Process.Pause();
            await paused.Process.Simulated.WaitWhilePausedAsync(CancellationToken.None);
            throw new JobFailedException("declined");
        });
        await queue.Test.RunJobsAsync();
        queue.Start();
        await queue.Test.RunJobsAsync(FromHours(2));

        await paused.Process.ResumeAsync();

        JobInfo dead = await queue.ExpectAsync(JobState.Dead, Notes(form, "charge", "undo seat"), FromMinutes(1));
        Assert.That(dead.Error, Does.Contain("declined"));
    }

    [Test]
    [Needs(Need.Memory | Need.TestStore)]
    public async Task A_late_result_is_refused_once_another_worker_has_begun(
        [Values(Form.PlainJob, Form.Step)] Form form
    )
    {
        await using StepQueue queue = new();
        Worker paused = queue.Start();
        int runs = 0;
        await EnqueueAsync(queue, form, async _ =>
        {
            if (++runs > 1)
            {
                throw new JobFailedException("declined");
            }

            paused.Process.Pause();
            await paused.Process.Simulated.WaitWhilePausedAsync(CancellationToken.None);
        });
        await queue.Test.RunJobsAsync();
        queue.Start();
        await queue.Test.RunJobsAsync(FromHours(2));
        await queue.Jobs.RetryAsync(Id);
        await queue.Test.RunJobsAsync();

        await paused.Process.ResumeAsync();

        await queue.ExpectAsync(JobState.Dead, Notes(form, "charge, charge", "undo seat"), FromMinutes(1));
        Assert.That(await queue.Test.Store.GetAsync("paid"), Is.Null);
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task An_unknown_outcome_waits_for_a_person_even_past_the_deadline(
        [Values] Form form,
        [Values("death", "deployment", "timeout")] string cause,
        [Values("confirm", "retry", "cancel")] string decision
    )
    {
        await using StepQueue queue = new();
        string id = await InterruptAsync(queue, form, cause);

        Assert.That(await queue.Jobs.RetryAllAsync(JobState.Parked), Is.Zero);
        Assert.That(await queue.Jobs.CancelAllAsync(JobState.Parked), Is.Zero);
        Assert.That(await queue.Jobs.PurgeAsync(JobState.Parked), Is.Zero);
        await queue.Test.RunJobsAsync(FromMinutes(30));
        JobInfo parked = await queue.InfoAsync(id);
        Assert.That(
            (parked.State, parked.IsOutcomeUnknown, queue.Notes),
            Is.EqualTo((JobState.Parked, true, Notes(form, "charge")))
        );
        Assert.That(parked.Error, Does.Contain("confirm the job, and otherwise retry or cancel it"));

        switch (decision)
        {
            case "confirm":
                Assert.That(await queue.Jobs.ConfirmAsync(id));
                await queue.ExpectAsync(JobState.Done, Notes(form, "charge", "ship"));
                break;
            case "retry":
                Assert.That(await queue.Jobs.RetryAsync(id));
                await queue.ExpectAsync(JobState.Done, Notes(form, "charge, charge", "ship"));
                break;
            default:
                await queue.ExpectAsync(
                    id == Id ? JobState.Parked : JobState.Waiting,
                    Notes(form, "charge"),
                    FromDays(2)
                );

                Assert.That(await queue.Jobs.CancelAsync(id));
                JobState end = id == Id ? JobState.Cancelled : JobState.Dead;
                Assert.That((await queue.ExpectAsync(end, Notes(form, "charge", "undo seat"))).IsHalfDone);
                break;
        }
    }

    [Test]
    public async Task A_step_with_a_result_is_confirmed_only_with_one_that_it_can_read()
    {
        await using StepQueue queue = new();
        Worker dying = queue.Start();
        queue["main"] = async job =>
        {
            int payment = await job.StepAsync("charge", _ => DieAsync(), new StepOptions { MaxAttempts = 1 });
            await queue.Step(job, $"ship {payment}");
        };
        await queue.EnqueueAsync();
        await queue.Test.RunJobsAsync();
        await queue.ExpectAsync(JobState.Parked, "", FromMinutes(1));

        await queue.Jobs.ConfirmAsync(Id);
        Assert.That((await queue.ExpectAsync(JobState.Parked, "")).Error, Does.Contain("without its result"));
        await queue.Jobs.ConfirmAsync(Id, "seven");
        Assert.That((await queue.ExpectAsync(JobState.Parked, "")).Error, Does.Contain("does not fit"));
        await queue.Jobs.ConfirmAsync(Id, 7);

        await queue.ExpectAsync(JobState.Done, "ship 7");
        Assert.That(await queue.Jobs.ConfirmAsync(Id, 7), Is.False);

        Task<int> DieAsync()
        {
            queue.Start();
            dying.Kill();
            return Task.FromResult(1);
        }
    }

    [Test]
    public async Task An_undo_with_one_attempt_is_not_repeated_after_a_death()
    {
        await using StepQueue queue = new();
        Worker dying = queue.Start();
        queue["main"] = async job =>
        {
            await job.StepAsync(
                "charge",
                _ => queue.Note("charge"),
                _ => RefundAsync(),
                new StepOptions { MaxAttempts = 1 }
            );
            throw new JobFailedException("sold out");
        };
        await queue.EnqueueAsync();

        JobInfo dead = await queue.ExpectAsync(JobState.Dead, "charge, refund", FromMinutes(1));

        Assert.That(dead.Error, Does.Contain("may or may not").And.Contain("skip it"));
        Assert.That(await queue.Jobs.RetryAllAsync(JobState.Dead), Is.Zero);
        Assert.That(await queue.Jobs.SkipFailedUndoAsync(Id));
        Assert.That((await queue.ExpectAsync(JobState.Dead, "charge, refund")).IsHalfDone, Is.False);

        Task RefundAsync()
        {
            queue.Start();
            dying.Kill();
            return queue.Note("refund");
        }
    }

    [TestCase("nothing", JobState.Parked)]
    [TestCase("option", JobState.Dead)]
    [TestCase("exception", JobState.Dead)]
    public async Task The_time_limit_of_a_step_parks_its_job_unless_it_is_declared_a_failure(
        string declared,
        JobState state
    )
    {
        await using StepQueue queue = new();
        StepOptions options = new()
        {
            MaxAttempts = 1,
            Timeout = FromSeconds(1),
            MayStayUnfinished = declared == "option",
        };
        queue["main"] = job => job.StepAsync("wire", WireAsync, options);
        queue.Start();
        await queue.EnqueueAsync();
        await Wait.UntilAsync(() => queue.Notes == "wire", "the step runs");

        await queue.Test.AdvanceAsync(FromSeconds(1));

        await queue.ExpectAsync(state, "wire");

        async Task WireAsync(CancellationToken token)
        {
            await queue.Note("wire");
            await JobTesting.CancelledAsync(token);
            throw declared == "exception" ? new JobFailedException("not sent") : new IOException("aborted");
        }
    }

    [Test]
    public async Task A_deadline_that_passes_before_the_takeover_undoes_nothing([Values] Form form)
    {
        await using StepQueue queue = new();
        Worker dying = queue.Start(options => options.DrainTimeout = Zero);
        await EnqueueAsync(queue, form, token => Task.Delay(Timeout.Infinite, token));
        await Wait.UntilAsync(() => queue.Notes == Notes(form, "charge"), "the bank is called");
        dying.Kill();
        await queue.Test.RunJobsAsync(FromDays(2));

        queue.Start();
        await queue.Test.RunJobsAsync(FromDays(2));

        Assert.That(queue.Notes, Is.EqualTo(Notes(form, "charge")));
        Assert.That(
            await queue.Jobs.ListAsync(JobState.Parked).ToListAsync(),
            Has.One.Matches<JobInfo>(job => job!.IsOutcomeUnknown)
        );
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_handler_that_finishes_just_after_its_deadline_is_done()
    {
        await using StepQueue queue = new();
        queue.Start(options => options.DrainTimeout = FromHours(1));
        TaskCompletionSource answer = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await EnqueueAsync(queue, Form.PlainJob, answer.Task.WaitAsync);
        await Wait.UntilAsync(() => queue.Notes == "charge", "the bank is called");
        await queue.Test.AdvanceAsync(FromDays(1));
        await Wait.UntilAsync(async () => (await queue.InfoAsync()).EndsAs is not null, "the job is stopped");

        answer.SetResult();

        await queue.ExpectAsync(JobState.Done, "charge");
    }

    [Test]
    public async Task A_retry_after_a_cancel_asks_again_before_it_repeats_the_work(
        [Values] bool isChild,
        [Values] bool terminates
    )
    {
        await using StepQueue queue = new();
        queue.Plain("charge", (_, token) => Task.WhenAll(queue.Note("charge"), Task.Delay(Timeout.Infinite, token)));
        JobOptions once = Of("charge") with { MaxAttempts = 1 };
        queue["main"] = job => job.CallChildAsync("charge", 1, once);
        queue.Start();
        await queue.EnqueueAsync(isChild ? null : once);
        await Wait.UntilAsync(() => queue.Notes == "charge", "the bank is called");
        await (terminates ? queue.Jobs.TerminateAsync(Id, undo: true) : queue.Jobs.CancelAsync(Id));
        Assert.That((await queue.ExpectAsync(JobState.Cancelled, "charge")).IsHalfDone);
        Assert.That(
            await Assert.CatchAsync<LoomException>(() => queue.Jobs.RestartAsync(Id)),
            Has.Message.Contains("'charge'")
        );

        await queue.Jobs.RetryAllAsync(JobState.Cancelled);
        await queue.Test.RunJobsAsync();

        Assert.That(await queue.Jobs.ConfirmAsync(isChild ? Id + "/:charge" : Id));
        await queue.ExpectAsync(JobState.Done, "charge");
    }

    [Test]
    public async Task A_version_that_allows_more_attempts_does_not_repeat_the_only_one()
    {
        await using StepQueue queue = new();
        await InterruptAsync(queue, Form.Step, "deployment");
        queue["main"] = async job =>
        {
            await queue.Step(job, "seat");
            await queue.Step(job, "charge", hasUndo: false);
        };

        // These two calls make a worker with this code look at the step.
        await queue.Jobs.TerminateAsync(Id, undo: false);
        await queue.Jobs.RetryAsync(Id);

        await queue.ExpectAsync(JobState.Parked, "seat, charge");
    }

    [Test]
    public async Task A_step_whose_own_writes_fail_is_not_taken_for_failed()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            await queue.Step(job, "seat");
            await job.StepAsync("charge", _ => ChargeAsync(job), new StepOptions { MaxAttempts = 1 });
        };

        JobInfo parked = await queue.BeginAsync();

        Assert.That((parked.IsOutcomeUnknown, queue.Notes), Is.EqualTo((true, "seat, charge")));
        Assert.That(parked.Error, Does.Contain("has returned, but its own writes have failed: no such account"));

        Task ChargeAsync(WorkflowContext job)
        {
            job.CommitWithStep(_ =>
                queue.Notes.Length > 0 ? throw new IOException("no such account") : Task.CompletedTask
            );
            return queue.Note("charge");
        }
    }

    [Test]
    public async Task A_job_in_doubt_is_not_replaced()
    {
        await using StepQueue queue = new();
        await InterruptAsync(queue, Form.PlainJob, "death");
        queue.Plain("next", (_, _) => queue.Note("next"));

        await queue.EnqueueAsync(Of("next") with { ReplaceExisting = true });

        await queue.ExpectAsync(JobState.Parked, "charge");
        await queue.Jobs.ConfirmAsync(Id);
        await queue.ExpectAsync(JobState.Done, "charge, next");
    }

    /// <summary>Returns all notes of a job, given those of its charge and of what follows in a workflow.</summary>
    private static string Notes(Form form, string charge, string? after = null) =>
        form == Form.PlainJob ? charge : $"seat, {charge}, {after}".TrimEnd(' ', ',');

    /// <summary>Interrupts the first charge, starts another worker, and returns the id of the job that is in doubt.</summary>
    private static async Task<string> InterruptAsync(StepQueue queue, Form form, string cause)
    {
        Worker first = queue.Start(options => options.DrainTimeout = Zero);
        int runs = 0;
        await EnqueueAsync(queue, form, token => ++runs == 1 ? GetNoAnswerAsync(token) : Task.CompletedTask);
        await Wait.UntilAsync(() => runs == 1, "the bank is called");
        if (cause == "death")
        {
            first.Kill();
        }

        await (cause == "timeout" ? queue.Test.RunJobsAsync() : first.StopAsync());
        queue.Start();
        await queue.Test.RunJobsAsync(FromMinutes(1));
        return form is Form.PlainChild or Form.StepOfChild ? Id + "/:charge" : Id;

        // This is how HttpClient reports its timeout.
        Task GetNoAnswerAsync(CancellationToken token) =>
            cause == "timeout"
                ? throw new TaskCanceledException("100 seconds have passed.")
                : Task.Delay(Timeout.Infinite, token);
    }

    /// <summary>Enqueues a job that charges once, calls <paramref name="bank"/>, and commits the key 'paid'.</summary>
    private static Task EnqueueAsync(StepQueue queue, Form form, Func<CancellationToken, Task> bank)
    {
        queue.Plain("charge", async (job, token) =>
        {
            await queue.Note("charge");
            await bank(token);
            await job.CompleteAsync(t => t.Put("paid", 1), token);
        });
        queue["main"] = async job =>
        {
            await queue.Step(job, "seat");
            await (
                form switch
                {
                    Form.PlainChild => job.CallChildAsync("charge", 1, Of("charge") with { MaxAttempts = 1 }),
                    Form.StepOfChild => job.CallChildAsync("charge", 1, Of("child")),
                    _ => StepAsync(job),
                }
            );
            await queue.Step(job, "ship", hasUndo: false);
        };
        queue["child"] = StepAsync;
        JobOptions options = Of(form == Form.PlainJob ? "charge" : "main") with
        {
            Deadline = queue.Test.Time.GetUtcNow().AddDays(1),
        };
        return queue.EnqueueAsync(
            form is Form.PlainJob or Form.JobWithSteps ? options with { MaxAttempts = 1 } : options
        );

        Task StepAsync(WorkflowContext job) =>
            job.StepAsync(
                "charge",
                token => ChargeAsync(job, token),
                new StepOptions { MaxAttempts = form == Form.JobWithSteps ? null : 1 }
            );

        async Task ChargeAsync(WorkflowContext job, CancellationToken token)
        {
            await queue.Note("charge");
            await bank(token);
            job.CommitWithStep(t => t.Put("paid", 1));
        }
    }
}
