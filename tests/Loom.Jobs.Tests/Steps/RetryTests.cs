using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static System.TimeSpan;
using static Loom.Jobs.Tests.Steps.StepQueue;

namespace Loom.Jobs.Tests.Steps;

/// <summary>Goal: a retry withdraws the failures that have ended a job and no others, or is refused. Only a restart repeats a step.</summary>
[OnEachStore]
[Needs(Need.Memory)]
public sealed class RetryTests
{
    [Test]
    public async Task A_retry_after_a_clean_up_is_refused_until_a_caller_declares_it_harmless(
        [Values("clean-up", "step", "own exception", "child", "fan-out")] string form
    )
    {
        await using StepQueue queue = new();
        queue.Broken.Add("ship");
        queue["order"] = OrderAsync;
        queue["main"] = form == "child" ? job => job.CallChildAsync("order", 1, Of("order")) : OrderAsync;
        await queue.BeginAsync();

        await RefusedAsync(queue.Jobs.RetryAsync(Id), "the step 'alarm'");
        Assert.That(await queue.Jobs.RetryAllAsync(JobState.Dead), Is.Zero);
        await queue.ExpectAsync(JobState.Dead, "charge, alarm");

        // The shipment fails once more. The clean-up has finished, so it does not run again.
        Assert.That(await queue.Jobs.RetryAfterCleanUpAsync(Id));
        await queue.ExpectAsync(JobState.Dead, "charge, alarm");

        queue.Broken.Clear();
        Assert.That(await queue.Jobs.RetryAfterCleanUpAsync(Id));
        await queue.ExpectAsync(JobState.Done, "charge, alarm, ship");

        async Task OrderAsync(WorkflowContext job)
        {
            await queue.Step(job, "charge", hasUndo: false);
            try
            {
                await (
                    form == "fan-out"
                        ? job.FanOutAsync("all", () => queue.Fragile(job, "ship"))
                        : queue.Fragile(job, "ship")
                );
            }
            catch (StepFailedException)
            {
                await (form == "step" ? queue.Fragile(job, "alarm") : queue.CleanUp(job, "alarm"));
                if (form == "own exception")
                {
                    throw new JobFailedException("The order has failed.");
                }

                throw;
            }
        }
    }

    [Test]
    public async Task A_retry_after_a_cancel_and_its_refund_is_refused()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            await queue.Step(job, "charge", hasUndo: false);
            try
            {
                await job.DelayAsync("pack", FromDays(1));
            }
            catch (JobCanceledException)
            {
                await queue.CleanUp(job, "refund");
                throw;
            }
        };
        await queue.BeginAsync();
        await queue.Jobs.CancelAsync(Id);
        await queue.ExpectAsync(JobState.Cancelled, "charge, refund");

        await RefusedAsync(queue.Jobs.RetryAsync(Id), "the step 'refund'");
    }

    [Test]
    public async Task A_refund_that_cannot_be_told_from_parallel_work_parks_the_retried_job()
    {
        await using StepQueue queue = new();
        queue.Broken.Add("ship");
        queue["main"] = async job =>
        {
            try
            {
                await Task.WhenAll(queue.Fragile(job, "ship"), job.DelayAsync("pack", FromHours(1)));
            }
            catch (StepFailedException)
            {
                await queue.Fragile(job, "refund");
                throw;
            }
        };
        await queue.BeginAsync(advance: FromHours(1));
        queue.Broken.Clear();

        await queue.Jobs.RetryAsync(Id);

        JobInfo parked = await queue.ExpectAsync(JobState.Parked, "refund");
        Assert.That(parked.Error, Does.Contain("'refund'").And.Contain("TerminateAsync"));
        await queue.Jobs.TerminateAsync(Id, undo: true);
        await queue.ExpectAsync(JobState.Cancelled, "refund");
    }

    [Test]
    public async Task A_step_that_was_undone_after_its_failure_runs_again_with_a_new_key_and_no_other_does()
    {
        await using StepQueue queue = new();
        List<string> keys = [];
        queue["main"] = async job =>
        {
            await queue.Step(job, "charge", hasUndo: false);
            await job.StepAsync(
                "ship",
                _ =>
                {
                    keys.Add(job.IdempotencyKey);
                    return keys.Count < 3 ? throw new JobFailedException("no van") : queue.Note("ship");
                },
                _ => queue.Note("recall")
            );
        };
        await queue.BeginAsync();

        await queue.Jobs.RetryAsync(Id);
        await queue.ExpectAsync(JobState.Dead, "charge, recall, recall");
        await queue.Jobs.RetryAsync(Id);

        await queue.ExpectAsync(JobState.Done, "charge, recall, recall, ship");
        Assert.That(keys, Is.Unique, "the other system would answer an old key with the shipment that was recalled");
    }

    [Test]
    public async Task An_undone_job_starts_anew_only_by_a_restart_that_has_named_the_steps_which_it_repeats(
        [Values] bool isInChild
    )
    {
        await using StepQueue queue = new();
        queue.Broken.Add("ship");
        List<string> keys = [];
        queue["order"] = OrderAsync;
        queue["main"] = isInChild ? job => job.CallChildAsync("order", 1, Of("order")) : OrderAsync;
        await queue.BeginAsync();
        queue.Broken.Clear();

        await RefusedAsync(queue.Jobs.RetryAsync(Id), "The undo of its step 'charge' has run");
        await RefusedAsync(queue.Jobs.RetryAfterCleanUpAsync(Id), "call RestartAsync");
        await RefusedAsync(
            queue.Jobs.RestartAsync(Id),
            isInChild ? "twice: 'order/:mail', 'order/:ship'." : "twice: 'mail', 'ship'."
        );
        await queue.ExpectAsync(JobState.Dead, "mail, charge, refund");

        Assert.That(await queue.Jobs.RestartAsync(Id, repeatsSteps: true));
        await queue.ExpectAsync(JobState.Done, "mail, charge, refund, mail, charge, ship");
        Assert.That(keys, Is.Unique, "the other system must not take the second charge for the first");
        Assert.That(await queue.Jobs.RestartAsync(Id, repeatsSteps: true), Is.False);

        async Task OrderAsync(WorkflowContext job)
        {
            await queue.Step(job, "mail", hasUndo: false);
            await job.StepAsync(
                "charge",
                _ =>
                {
                    keys.Add(job.IdempotencyKey);
                    return queue.Note("charge");
                },
                undo: _ => queue.Note("refund")
            );
            await queue.Fragile(job, "ship");
        }
    }

    [Test]
    public async Task A_restart_does_not_forget_an_undo_that_is_owed()
    {
        await using StepQueue queue = new();
        queue.Broken.UnionWith(["undo charge", "ship"]);
        queue["main"] = async job =>
        {
            await queue.Fragile(job, "charge", hasUndo: true);
            await queue.Fragile(job, "ship");
        };
        await queue.BeginAsync();

        await RefusedAsync(queue.Jobs.RestartAsync(Id, repeatsSteps: true), "Retry or cancel it first");

        queue.Broken.Clear();
        await queue.Jobs.RetryAsync(Id);
        await queue.ExpectAsync(JobState.Dead, "charge, undo charge");
        Assert.That(await queue.Jobs.RestartAsync(Id, repeatsSteps: true));
        await queue.ExpectAsync(JobState.Done, "charge, undo charge, charge, ship");
    }

    [Test]
    public async Task One_retry_reaches_each_failed_branch_of_parallel_work()
    {
        await using StepQueue queue = new();
        queue.Broken.UnionWith(["a", "b"]);
        queue["main"] = job => Task.WhenAll(queue.Fragile(job, "a"), queue.Fragile(job, "b"), LongerAsync(job));
        await queue.BeginAsync(advance: FromHours(1));
        queue.Broken.Clear();

        await queue.Jobs.RetryAsync(Id);

        Assert.That((await queue.RunAsync()).State, Is.EqualTo(JobState.Done));
        Assert.That(queue.Notes.Split(", "), Is.EquivalentTo(["a", "b", "c"]));

        async Task LongerAsync(WorkflowContext job)
        {
            await job.DelayAsync("pause", FromHours(1));
            await queue.Fragile(job, "c");
        }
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
            Task.WhenAll(
                job.WaitForSignalAsync<Approval>(FromDays(1), "a"),
                job.WaitForSignalAsync<Approval>(FromDays(2), "b")
            )
        );
        Assert.That((await queue.BeginAsync(advance: FromDays(3))).State, Is.EqualTo(JobState.Dead));

        await queue.Jobs.RetryAsync(Id);

        Assert.That((await queue.RunAsync()).State, Is.EqualTo(JobState.Waiting));
        await queue.Jobs.SignalAsync(Id, new Approval("ann"), new SignalOptions { Key = "a" });
        await queue.Jobs.SignalAsync(Id, new Approval("bob"), new SignalOptions { Key = "b" });
        Assert.That((await queue.RunAsync()).State, Is.EqualTo(JobState.Done));
    }

    private static async Task RefusedAsync(Task call, string text) =>
        Assert.That(
            await Assert.CatchAsync<LoomException>(() => call),
            ErrorCode.Is(LoomErrorCode.RetryRefused).And.Message.Contains(text)
        );
}
