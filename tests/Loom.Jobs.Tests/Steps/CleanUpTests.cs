using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static System.TimeSpan;
using static Loom.Jobs.Tests.Steps.StepQueue;

namespace Loom.Jobs.Tests.Steps;

/// <summary>Goal: a clean-up runs to its end, or its job says that it has not (J13).</summary>
[OnEachStore]
[Needs(Need.Memory)]
public sealed class CleanUpTests
{
    [Test]
    [Category(Tier.Slow)]
    public async Task A_refund_is_retried_through_a_cancel_and_a_deadline(
        [Values(JobState.Cancelled, JobState.Dead)] JobState end
    )
    {
        await using StepQueue queue = new();
        queue.Broken.Add("deposit");
        bool isDown = true;
        queue["main"] = async job =>
        {
            await queue.Fragile(job, "withdraw");
            try
            {
                await queue.Fragile(job, "deposit");
            }
            catch (StepFailedException)
            {
                await job.CleanUpAsync("c", () =>
                    job.StepAsync("refund", _ => isDown ? throw new IOException() : queue.Note("refund"))
                );
                throw;
            }
        };
        await queue.BeginAsync(new() { Deadline = queue.Test.Time.GetUtcNow().AddMinutes(1) });
        await (end == JobState.Cancelled ? queue.Jobs.CancelAsync(Id) : Task.CompletedTask);
        await queue.ExpectAsync(JobState.Waiting, "withdraw", FromHours(1));

        isDown = false;

        JobInfo ended = await queue.ExpectAsync(end, "withdraw, refund", FromHours(3));
        Assert.That(ended.Error ?? "", Does.Not.Contain("refund"));
    }

    [Test]
    public async Task A_cancel_interrupts_each_running_step_but_that_of_a_clean_up()
    {
        await using StepQueue queue = new();
        TaskCompletionSource interrupted = new();
        queue["main"] = async job =>
        {
            await Task.WhenAll(
                job.StepAsync("work", WorkAsync),
                job.CleanUpAsync("c", () => job.StepAsync("refund", RefundAsync))
            );
        };
        queue.Start(options => options.DrainTimeout = Zero);
        await queue.EnqueueAsync();
        await Wait.UntilAsync(() => queue.Notes == "begun, begun", "both run");

        await queue.Jobs.CancelAsync(Id);

        await queue.ExpectAsync(JobState.Cancelled, "begun, begun, refunded");

        async Task WorkAsync(CancellationToken token)
        {
            await queue.Note("begun");
            await JobTesting.CancelledAsync(token);
            interrupted.SetResult();
        }

        async Task RefundAsync(CancellationToken token)
        {
            await queue.Note("begun");
            await interrupted.Task;
            await queue.Test.Store.PutAsync("refund", 1, token);
            await queue.Note("refunded");
        }
    }

    [Test]
    public async Task A_failed_refund_keeps_its_job_and_its_retry_repeats_nothing_else([Values] bool skips)
    {
        await using StepQueue queue = new();
        queue.Broken.Add("deposit");
        queue.Broken.Add("refund");
        queue["main"] = async job =>
        {
            await queue.Fragile(job, "withdraw");
            try
            {
                await queue.Fragile(job, "deposit");
            }
            catch (StepFailedException)
            {
                await queue.CleanUp(job, "refund");
                throw;
            }
        };
        await queue.BeginAsync();

        await queue.ExpectAsync(JobState.Dead, "withdraw", FromHours(1000));
        Assert.That((await queue.RunAsync()).Error, Does.Contain("The clean-up 'refund#1' has failed"));

        queue.Broken.Clear();
        Assert.That(await (skips ? queue.Jobs.SkipFailedUndoAsync(Id) : queue.Jobs.RetryAsync(Id)));
        await queue.ExpectAsync(JobState.Dead, skips ? "withdraw" : "withdraw, refund");
        Assert.That((await queue.RunAsync()).Error, Does.Contain("deposit is broken"));
    }

    [Test]
    public async Task A_skip_applies_to_one_of_two_failed_clean_ups()
    {
        await using StepQueue queue = new();
        queue.Broken.Add("a");
        queue.Broken.Add("b");
        queue["main"] = async job =>
        {
            await Task.WhenAll(queue.CleanUp(job, "a"), queue.CleanUp(job, "b"));
        };
        await queue.BeginAsync();

        await queue.Jobs.SkipFailedUndoAsync(Id);
        await queue.ExpectAsync(JobState.Dead, "");
        await queue.Jobs.SkipFailedUndoAsync(Id);
        await queue.ExpectAsync(JobState.Done, "");
    }

    [Test]
    public async Task A_refund_that_a_cancel_refuses_is_reported_and_runs_once_it_is_a_clean_up([Values] bool skips)
    {
        await using StepQueue queue = new();
        queue.Broken.Add("hotel");
        bool isMended = false;
        queue["main"] = async job =>
        {
            await queue.Step(job, "seat");
            try
            {
                await Task.WhenAll(queue.Fragile(job, "hotel"), job.WaitForSignalAsync<Approval>(FromDays(99)));
            }
            catch
            {
                await (isMended ? queue.CleanUp(job, "refund") : queue.Fragile(job, "refund"));
                throw;
            }
        };
        await queue.BeginAsync();

        await queue.Jobs.CancelAsync(Id);
        await queue.ExpectAsync(JobState.Dead, "seat, undo seat");
        Assert.That((await queue.RunAsync()).Error, Does.Contain("'refund' was refused"));

        isMended = !skips;
        queue.Broken.Clear();
        Assert.That(await (skips ? queue.Jobs.SkipFailedUndoAsync(Id) : queue.Jobs.RetryAsync(Id)));
        await queue.ExpectAsync(JobState.Cancelled, skips ? "seat, undo seat" : "seat, undo seat, refund");
    }

    [Test]
    public async Task A_loop_that_catches_the_cancel_orders_nothing_more()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            for (int n = 1; n <= 3; n++)
            {
                try
                {
                    await queue.Fragile(job, $"order {n}");
                    await job.WaitForSignalAsync<Approval>(FromDays(99));
                }
                catch (Exception) when (n < 3) { }
            }
        };
        await queue.BeginAsync();

        await queue.Jobs.CancelAsync(Id);

        await queue.ExpectAsync(JobState.Dead, "order 1");
    }

    [Test]
    public async Task The_call_after_a_clean_up_receives_the_cancel_that_came_meanwhile()
    {
        await using StepQueue queue = new();
        queue["child"] = job => queue.Fragile(job, "released");
        queue["main"] = async job =>
        {
            await Task.WhenAll(job.WaitForSignalAsync<Approval>(FromDays(99)), GoOnAsync());

            async Task GoOnAsync()
            {
                await job.CleanUpAsync("c", () =>
                    job.CallChildAsync("a", 1, Of("child") with { Delay = FromHours(1) })
                );
                await queue.Step(job, "ship");
            }
        };
        await queue.BeginAsync();

        await queue.Jobs.CancelAsync(Id);

        await queue.ExpectAsync(JobState.Cancelled, "released", FromHours(2));
    }

    [Test]
    public async Task A_workflow_may_handle_its_own_wrong_cast()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            object text = "text";
            try
            {
                job.SetResult((int)text);
            }
            catch (InvalidCastException)
            {
                await queue.Step(job, "handled");
            }
        };
        await queue.BeginAsync();

        await queue.ExpectAsync(JobState.Done, "handled");
    }

    [Test]
    public async Task Only_a_retry_repeats_a_failed_clean_up()
    {
        await using StepQueue queue = new();
        queue.Broken.Add("a");
        queue.Broken.Add("b");
        queue["main"] = async job =>
        {
            await Task.WhenAll(queue.CleanUp(job, "a"), queue.CleanUp(job, "b"));
        };
        await queue.BeginAsync();

        queue.Broken.Clear();
        await queue.Jobs.SkipFailedUndoAsync(Id);
        await queue.ExpectAsync(JobState.Dead, "");
        await queue.Jobs.CancelAsync(Id);
        JobInfo dead = await queue.ExpectAsync(JobState.Dead, "");
        await queue.Jobs.RetryAsync(Id);
        await queue.ExpectAsync(
            JobState.Cancelled,
            dead.Error!.Contains("'a#1'", StringComparison.Ordinal) ? "a" : "b"
        );
    }

    [Test]
    public async Task The_failed_clean_up_of_a_child_holds_its_parent([Values] bool skips)
    {
        await using StepQueue queue = new();
        queue.Broken.Add("release");
        queue["child"] = async job =>
        {
            await queue.CleanUp(job, "release");
            await queue.Step(job, "last");
        };
        queue["main"] = async job =>
        {
            await queue.Step(job, "first");
            try
            {
                await job.CallChildAsync("c", 1, Of("child"));
            }
            catch (StepFailedException)
            {
                await queue.Step(job, "caught");
            }
        };
        await queue.BeginAsync();

        await queue.ExpectAsync(JobState.Dead, "first", FromHours(1000));
        Assert.That((await queue.RunAsync()).Error, Does.Contain("release is broken"));

        queue.Broken.Clear();
        Assert.That(await (skips ? queue.Jobs.SkipFailedUndoAsync(Id) : queue.Jobs.RetryAsync(Id)));
        await queue.ExpectAsync(JobState.Done, skips ? "first, last" : "first, release, last");
    }

    [Test]
    public async Task A_clean_up_whose_child_has_a_failed_undo_can_be_finished([Values] bool skips)
    {
        await using StepQueue queue = new();
        queue.Broken.Add("undo a");
        queue.Broken.Add("b");
        queue["child"] = async job =>
        {
            await queue.Fragile(job, "a", hasUndo: true);
            await queue.Fragile(job, "b");
        };
        queue["main"] = async job =>
        {
            await job.CleanUpAsync("c", () => job.CallChildAsync("c", 1, Of("child")));
        };
        await queue.BeginAsync();

        await queue.ExpectAsync(JobState.Dead, "a");

        queue.Broken.Clear();
        Assert.That(await (skips ? queue.Jobs.SkipFailedUndoAsync(Id) : queue.Jobs.RetryAsync(Id)));
        await queue.ExpectAsync(JobState.Dead, skips ? "a" : "a, undo a");

        // The child's step is undone, so a retry must not run it again.
        await queue.Jobs.RetryAsync(Id);
        JobInfo refused = await queue.ExpectAsync(JobState.Dead, skips ? "a" : "a, undo a");
        Assert.That(refused.Error, Does.Contain("Clean up by hand, and skip it"));

        Assert.That(await queue.Jobs.SkipFailedUndoAsync(Id));
        await queue.ExpectAsync(JobState.Done, skips ? "a" : "a, undo a");
    }

    [Test]
    public async Task The_retry_of_a_clean_up_that_throws_does_not_repeat_the_step_before_it()
    {
        await using StepQueue queue = new();
        queue.Broken.Add("deposit");
        queue["main"] = async job =>
        {
            try
            {
                await queue.Fragile(job, "deposit");
            }
            finally
            {
                await job.CleanUpAsync("c", () => Task.FromException(new JobFailedException("No.")));
            }
        };
        await queue.BeginAsync();

        queue.Broken.Clear();
        await queue.Jobs.RetryAsync(Id);

        await queue.ExpectAsync(JobState.Dead, "");
    }

    [Test]
    public async Task A_failed_clean_up_is_reported_while_another_one_waits()
    {
        await using StepQueue queue = new();
        queue.Broken.Add("a");
        queue["main"] = async job =>
        {
            await Task.WhenAll(queue.CleanUp(job, "a"), job.CleanUpAsync("b", async () =>
                {
                    await job.DelayAsync("pause", FromHours(1));
                    await queue.Fragile(job, "b");
                }));
        };
        await queue.BeginAsync();

        await queue.ExpectAsync(JobState.Dead, "");
        await queue.Jobs.SkipFailedUndoAsync(Id);
        await queue.ExpectAsync(JobState.Done, "b", FromHours(1));
    }

    [Test]
    public async Task A_clean_up_that_has_acted_on_its_failure_asks_for_a_skip()
    {
        await using StepQueue queue = new();
        queue.Broken.Add("a");
        queue["main"] = async job =>
        {
            await job.CleanUpAsync("c", async () =>
            {
                try
                {
                    await queue.Fragile(job, "a");
                }
                finally
                {
                    await queue.Fragile(job, "b");
                }
            });
        };
        await queue.BeginAsync();

        await queue.Jobs.RetryAsync(Id);
        Assert.That((await queue.RunAsync()).Error, Does.Contain("Clean up by hand, and skip it"));

        await queue.Jobs.SkipFailedUndoAsync(Id);
        await queue.ExpectAsync(JobState.Done, "b");
    }
}
