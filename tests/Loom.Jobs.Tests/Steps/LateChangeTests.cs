using Loom.TestNodes;
using NUnit.Framework;
using static System.TimeSpan;
using static Loom.Jobs.Tests.Steps.StepQueue;

namespace Loom.Jobs.Tests.Steps;

/// <summary>Goal: a signal, a cancel and a replacement keep their promises when the job cannot act on them at once.</summary>
[OnEachStore]
[Needs(Need.Memory)]
public sealed class LateChangeTests
{
    [Test]
    public async Task A_job_that_waits_to_replace_a_dead_one_begins_when_that_one_is_removed()
    {
        await using StepQueue queue = new();
        queue["next"] = job => queue.Note($"next {job.GetPayload<string>().Length}");
        queue["main"] = async job =>
        {
            await job.StepAsync(
                "vm",
                _ => Task.CompletedTask,
                _ => throw new IOException("no"),
                new() { MaxAttempts = 1 }
            );
            await job.WaitForSignalAsync<Approval>(FromDays(1));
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
        queue["main"] = async job =>
        {
            await queue.Step(job, "charge");
            await job.DelayAsync("pause", FromDays(1));
        };
        await queue.BeginAsync();
        queue["main"] = job => Task.WhenAll(queue.Step(job, "charge"), queue.Step(job, "charge"));
        Assert.That((await queue.RunAsync(FromDays(1))).Error, Does.Contain("twice"));
        queue["main"] = async job =>
        {
            job.DropStep("pause");
            await queue.Step(job, "charge");
        };

        Assert.That(await queue.Jobs.CancelAsync(Id));

        Assert.That(
            ((await queue.RunAsync()).State, queue.Notes),
            Is.EqualTo((JobState.Cancelled, "charge, undo charge"))
        );
    }
}
