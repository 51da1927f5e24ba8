using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static System.TimeSpan;
using static Loom.Jobs.Tests.Steps.StepQueue;

namespace Loom.Jobs.Tests.Steps;

/// <summary>Goal: a job that goes no further takes back what it has done, and no retry goes on from half of it.</summary>
[OnEachStore]
[Needs(Need.Memory)]
public sealed class UndoTests
{
    [TestCase("step", JobState.Dead)]
    [TestCase("handler", JobState.Dead)]
    [TestCase("deadline", JobState.Dead)]
    [TestCase("cancel", JobState.Cancelled)]
    public async Task Finished_steps_are_undone_the_last_one_first(string cause, JobState end)
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            await job.StepAsync(
                "network",
                _ => Task.FromResult("10.0"),
                undo: (subnet, _) => queue.Note("undo " + subnet)
            );
            await queue.Step(job, "mail", hasUndo: false);
            await queue.Step(job, "vm");
            await (
                cause == "step" ? job.StepAsync("x", _ => Task.FromException(new JobFailedException("no")))
                : cause == "handler" ? throw new JobFailedException("no")
                : job.DelayAsync("pause", FromDays(9))
            );
        };
        await queue.BeginAsync(new() { MaxAttempts = 2, Deadline = queue.Test.Store.Time.GetUtcNow().AddDays(1) });

        if (cause == "cancel")
        {
            await queue.Jobs.CancelAsync(Id);
        }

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
    public async Task A_retry_of_a_job_that_had_nothing_to_undo_goes_on_with_the_step_that_failed()
    {
        await using StepQueue queue = new();
        bool isBroken = true;
        queue["main"] = async job =>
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
    public async Task A_cancel_is_final_and_a_retry_repeats_only_the_undo_that_failed()
    {
        await using StepQueue queue = new();
        bool isBroken = true;
        queue["main"] = async job =>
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
        await Assert.ThatAsync(
            () => queue.Jobs.EnqueueAsync("x", Of("main") with { Id = Id, ReplaceExisting = true }),
            ErrorCode.IsThrown(LoomErrorCode.JobAlreadyExists)
        );
        Assert.That(
            await queue.Jobs.TryEnqueueAsync("x", Of("main") with { Id = Id, ReplaceExisting = true }),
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
        queue["main"] = async job =>
        {
            await job.StepAsync(
                "pay",
                async _ =>
                {
                    await queue.Jobs.CancelAsync(Id, CancellationToken.None);
                    await queue.Note($"pay while {(await queue.InfoAsync()).State}");
                },
                undo: _ => queue.Note("refund")
            );
            job.CommitWithCompletion(t => t.Put("shipped", 1));
        };

        JobInfo ended = await queue.BeginAsync();

        Assert.That((ended.State, queue.Notes), Is.EqualTo((JobState.Cancelled, "pay while Running, refund")));
        Assert.That(queue.Test.Store.Local().Get("shipped"u8.ToArray()), Is.Null);
    }

    [Test]
    public async Task A_job_that_replaces_one_with_steps_begins_after_its_end_and_keeps_the_order()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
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
        await queue.Test.RunJobsAsync(FromDays(8));
        Assert.That(queue.Keys, Is.Empty);
    }
}
