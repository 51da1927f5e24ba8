using Loom.TestSupport;
using NUnit.Framework;
using static System.TimeSpan;
using static Loom.Jobs.Tests.Steps.StepQueue;

namespace Loom.Jobs.Tests.Steps;

/// <summary>Goal: a signal, a cancel and a replacement keep their promises when the job cannot act on them at once.</summary>
public sealed class LateChangeTests
{
    [Test]
    public async Task A_signal_after_the_timeout_is_refused_although_no_worker_has_noticed_it()
    {
        await using StepQueue queue = new((job, _) => job.WaitForSignalAsync<bool>("approve", FromDays(1)));
        await queue.BeginAsync();
        await queue.Jobs.PauseAsync();
        await queue.RunAsync(FromDays(2));

        LoomException? refusal = await Assert.CatchAsync<LoomException>(async () =>
            await queue.Jobs.SignalAsync(Id, "approve", true)
        );

        Assert.That(refusal!.Code, Is.EqualTo(LoomErrorCode.SignalRefused));
    }

    [Test]
    public async Task A_cancel_reaches_a_handler_that_computes_after_a_step()
    {
        await using StepQueue queue = new();
        TaskCompletionSource<bool> cancelled = new(TaskCreationOptions.RunContinuationsAsynchronously);
        TaskCompletionSource computes = new(TaskCreationOptions.RunContinuationsAsynchronously);
        queue["main"] = async (job, ct) =>
        {
            await queue.Step(job, "first");
            computes.SetResult();
            cancelled.SetResult(ct.WaitHandle.WaitOne(Wait.Timeout));
            ct.ThrowIfCancellationRequested();
        };
        queue.Start(options => options.DrainTimeout = FromMilliseconds(10));
        await queue.EnqueueAsync();
        await computes.Task.WaitAsync(Wait.Timeout);

        await queue.Jobs.CancelAsync(Id);

        Assert.That(await cancelled.Task);
        Assert.That((await queue.EndAsync()).Info.State, Is.EqualTo(JobState.Cancelled));
    }

    [Test]
    public async Task A_job_that_waits_to_replace_a_dead_one_begins_when_that_one_is_removed()
    {
        await using StepQueue queue = new();
        queue["next"] = (job, _) => queue.Note($"next {job.GetPayload<string>().Length}");
        queue["main"] = async (job, _) =>
        {
            await job.StepAsync(
                "vm",
                _ => Task.CompletedTask,
                _ => throw new IOException("no"),
                new() { MaxAttempts = 1 }
            );
            await job.WaitForSignalAsync<bool>("approve", FromDays(1));
        };
        await queue.BeginAsync();
        await queue.Jobs.EnqueueAsync(new string('x', 1000), Of("next") with { Id = Id, ReplaceExisting = true });
        Assert.That((await queue.RunAsync(FromDays(400))).Error, Does.Contain("The undo"), "it outlives DeadRetention");

        Assert.That(await queue.Jobs.RemoveAsync(Id));
        await queue.Test.RunJobsAsync(FromDays(15));

        Assert.That(queue.Notes, Is.EqualTo("next 1000"));
        Assert.That(queue.Keys, Is.Empty);
    }

    [Test]
    public async Task A_cancel_undoes_a_job_whose_new_version_has_a_mistake_in_its_first_line()
    {
        await using StepQueue queue = new();
        queue["main"] = async (job, _) =>
        {
            await queue.Step(job, "charge");
            await job.DelayAsync("pause", FromDays(1));
        };
        await queue.BeginAsync();
        queue["main"] = (job, _) => Task.WhenAll(queue.Step(job, "charge"), queue.Step(job, "charge"));
        Assert.That((await queue.RunAsync(FromDays(1))).Error, Does.Contain("twice"));
        queue["main"] = (job, _) => queue.Step(job, "charge");

        Assert.That(await queue.Jobs.CancelAsync(Id));

        Assert.That(
            ((await queue.RunAsync()).State, queue.Notes),
            Is.EqualTo((JobState.Cancelled, "charge, undo charge"))
        );
    }
}
