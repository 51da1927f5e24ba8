using Loom.TestNodes;
using NUnit.Framework;
using static System.TimeSpan;
using static Loom.Jobs.Tests.Steps.StepQueue;

namespace Loom.Jobs.Tests.Steps;

/// <summary>Goal: a retry takes back the failures that have ended a job, and no others.</summary>
[OnEachStore]
[Needs(Need.Memory)]
public sealed class RetryTests
{
    [Test]
    public async Task A_child_that_its_parent_has_undone_begins_anew_in_its_order()
    {
        await using StepQueue queue = new();
        bool isBroken = true;
        queue["child"] = async job =>
        {
            await job.StepAsync(
                "vm",
                _ => queue.Note("vm"),
                _ => isBroken ? throw new IOException("no") : queue.Note("undo vm"),
                new() { MaxAttempts = 1 }
            );
            await (isBroken ? queue.Fail(job, "boot") : queue.Step(job, "boot"));
        };
        queue["main"] = job => job.CallChildAsync("a", "", Of("child") with { OrderKey = "rack" });
        Assert.That((await queue.BeginAsync()).EndsAs, Is.EqualTo(JobState.Dead));
        isBroken = false;
        await queue.Jobs.RetryAsync(Id);
        Assert.That(await queue.RunAsync() is { State: JobState.Dead, EndsAs: null });

        await queue.Jobs.RetryAsync(Id);

        Assert.That((await queue.RunAsync()).State, Is.EqualTo(JobState.Done));
        Assert.That(queue.Notes, Is.EqualTo("vm, boot, undo vm, vm, boot"));
        Assert.That((await queue.InfoAsync(Id + "/:a")).OrderKey, Is.EqualTo("rack"));
    }

    [Test]
    public async Task A_retry_of_a_job_that_waits_does_not_take_back_a_later_cancel_of_its_child()
    {
        await using StepQueue queue = new();
        queue["child"] = async job =>
        {
            await queue.Step(job, "charge");
            await job.DelayAsync("pause", FromDays(1));
        };
        queue["main"] = job => job.CallChildAsync("a", "", Of("child"));
        await queue.BeginAsync();
        await queue.Jobs.RetryAsync(Id);
        await queue.RunAsync();

        await queue.Jobs.CancelAsync(Id + "/:a");

        Assert.That(((await queue.RunAsync()).State, queue.Notes), Is.EqualTo((JobState.Dead, "charge, undo charge")));
    }

    [Test]
    public async Task A_retry_waits_again_for_all_signals_that_have_timed_out_side_by_side()
    {
        await using StepQueue queue = new(job =>
            Task.WhenAll(job.WaitForSignalAsync<Approval>(FromDays(1)), job.WaitForSignalAsync<Approval>(FromDays(2)))
        );
        Assert.That((await queue.BeginAsync(advance: FromDays(3))).State, Is.EqualTo(JobState.Dead));

        await queue.Jobs.RetryAsync(Id);

        Assert.That((await queue.RunAsync()).State, Is.EqualTo(JobState.Waiting));
        await queue.Jobs.SignalAsync(Id, new Approval("ann"));
        await queue.Jobs.SignalAsync(Id, new Approval("bob"));
        Assert.That((await queue.RunAsync()).State, Is.EqualTo(JobState.Done));
    }
}
