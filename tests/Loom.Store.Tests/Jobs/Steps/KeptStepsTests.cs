using NUnit.Framework;
using static System.TimeSpan;
using static Loom.Store.Tests.Jobs.Steps.StepQueue;

namespace Loom.Store.Tests.Jobs.Steps;

/// <summary>Goal: nothing drops a finished step in silence, and the advice of each refusal works.</summary>
public sealed class KeptStepsTests
{
    [Test]
    public async Task A_purge_leaves_a_waiting_job_with_steps_and_its_child()
    {
        await using StepQueue queue = new((job, _) => job.CallAsync("vm", 1, Of("vm") with { Delay = FromDays(1) }));
        await queue.BeginAsync();
        await queue.EnqueueAsync(new() { Delay = FromDays(1) }, "plain");

        Assert.That(await queue.Jobs.PurgeAsync(JobState.Waiting), Is.EqualTo(1));

        Assert.That(await queue.Jobs.IdsAsync(), Is.EquivalentTo([Id, Id + "/:vm"]));
    }

    [Test]
    public async Task A_job_whose_undo_has_failed_is_replaced_only_after_a_retry_or_a_remove([Values] bool retries)
    {
        await using StepQueue queue = new();
        bool isBroken = true;
        queue["main"] = async (job, _) =>
        {
            await job.StepAsync(
                "a",
                _ => Task.CompletedTask,
                _ => isBroken ? throw new IOException("locked") : Task.CompletedTask
            );
            await queue.Fail(job, "b");
        };
        queue["next"] = (_, _) => Task.CompletedTask;
        await queue.BeginAsync(new() { MaxAttempts = 1 });
        async Task ReplaceAsync() =>
            await queue.Test.Store.CommitAsync(t =>
                queue.Jobs.Enqueue(t, 1, Of("next") with { Key = Id, Replace = true })
            );
        Assert.That(
            (await Assert.CatchAsync<LoomException>(ReplaceAsync))!.Message,
            Does.Contain("Retry or remove that job first")
        );

        isBroken = false;
        Assert.That(retries ? await queue.Jobs.RetryAsync(Id) : await queue.Jobs.RemoveAsync(Id));
        await queue.Test.RunJobsAsync();
        await ReplaceAsync();

        Assert.That((await queue.RunAsync()).State, Is.EqualTo(JobState.Done));
    }

    [Test]
    public async Task A_step_whose_entry_cannot_be_read_does_not_run_again()
    {
        await using StepQueue queue = new();
        queue["main"] = async (job, _) =>
        {
            await queue.Step(job, "charge");
            await job.SleepAsync("pause", FromDays(1));
        };
        await queue.BeginAsync();

        await queue.Test.Store.PutAsync(
            queue.Keys.Single(key => key.EndsWith("/charge", StringComparison.Ordinal)),
            "other bytes"
        );

        JobInfo dead = await queue.RunAsync(FromDays(1));
        Assert.That((dead.State, queue.Notes), Is.EqualTo((JobState.Dead, "charge")));
        Assert.That(dead.Error, Does.Contain("Check what the job has done, and remove it"));
        Assert.That(await queue.Jobs.RemoveAsync(Id));
        Assert.That(queue.Keys, Is.Empty);
    }

    [Test]
    public async Task A_child_waits_until_that_of_another_parent_has_left_its_id()
    {
        await using StepQueue queue = new((job, _) => job.CallAsync("vm", 1, Of("vm"), queue: "machines"));
        queue["vm"] = async (job, _) =>
        {
            await job.SleepAsync("boot", FromMinutes(1));
            await queue.Step(job, "of " + job.Info.ParentQueue);
        };
        queue.Start(queue: "machines");
        queue.Start(queue: "other");
        await queue.BeginAsync();

        await queue.Test.Store.Jobs("other").EnqueueAsync(1, Of("main") with { Key = Id });
        await queue.Test.RunJobsAsync(FromMinutes(10));

        JobInfo second = (await queue.Test.Store.Jobs("other").GetAsync(Id))!.Info;
        Assert.That((second.State, queue.Notes), Is.EqualTo((JobState.Done, "of q, of other")));
        Assert.That(second.Error, Does.Contain("of another parent"));
    }
}
