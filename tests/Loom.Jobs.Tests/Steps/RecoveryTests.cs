using Loom.TestNodes;
using NUnit.Framework;
using static System.Threading.Timeout;
using static System.TimeSpan;
using static Loom.Jobs.Tests.Steps.StepQueue;

namespace Loom.Jobs.Tests.Steps;

/// <summary>Goal: a retry, a skip and a deployment after a failure repeat what has failed, and nothing else (J13).</summary>
[OnEachStore]
[Needs(Need.Memory)]
public sealed class RecoveryTests
{
    [Test]
    public async Task The_skip_of_a_clean_up_skips_no_undo()
    {
        await using StepQueue queue = new();
        queue.Broken.Add("clean up");
        queue["main"] = async job =>
        {
            await queue.Step(job, "a");
            try
            {
                await job.DelayAsync("pause", FromDays(1));
            }
            finally
            {
                await queue.Fragile(job, "clean up");
            }
        };
        await queue.BeginAsync();
        await queue.Jobs.CancelAsync(Id);
        await queue.RunAsync();

        Assert.That(await queue.Jobs.SkipFailedUndoAsync(Id));

        Assert.That(((await queue.RunAsync()).State, queue.Notes), Is.EqualTo((JobState.Cancelled, "a, undo a")));
    }

    [Test]
    public async Task The_skip_of_an_undo_in_a_child_leaves_the_later_steps_of_its_parent_to_be_undone()
    {
        await using StepQueue queue = new();
        queue.Broken.UnionWith(["boot", "undo disk"]);
        queue["vm"] = async job =>
        {
            await queue.Fragile(job, "disk", hasUndo: true);
            await queue.Fragile(job, "boot");
        };
        queue["main"] = async job =>
        {
            async Task LaterAsync()
            {
                await job.DelayAsync("pause", FromMinutes(1));
                await queue.Step(job, "dns");
            }

            await Task.WhenAll(job.CallChildAsync("vm", 1, Of("vm")), LaterAsync());
        };
        await queue.BeginAsync(advance: FromMinutes(5));

        Assert.That(await queue.Jobs.SkipFailedUndoAsync(Id));

        Assert.That(
            ((await queue.RunAsync()).EndsAs, queue.Notes),
            Is.EqualTo(((JobState?)null, "disk, dns, undo dns"))
        );
    }

    [Test]
    public async Task A_job_that_was_terminated_in_its_undo_cannot_go_on()
    {
        await using StepQueue queue = new();
        queue.Broken.Add("undo a");
        queue["main"] = async job =>
        {
            await queue.Fragile(job, "a", hasUndo: true);
            await queue.Step(job, "b");
            await job.DelayAsync("pause", FromDays(1));
        };
        await queue.BeginAsync();
        await queue.Jobs.CancelAsync(Id);
        await queue.RunAsync();
        await queue.Jobs.TerminateAsync(Id, undo: false);

        Assert.That(
            await Assert.CatchAsync<LoomException>(() => queue.Jobs.RetryAsync(Id)),
            Has.Message.Contains("by force")
        );

        // The caller's declaration is wrong, and the worker sees that.
        await queue.Jobs.RetryAfterCleanUpAsync(Id);
        JobInfo dead = await queue.ExpectAsync(JobState.Dead, "a, b, undo b", FromDays(2));
        Assert.That((dead.IsUndone, dead.IsHalfDone), Is.EqualTo((true, true)));
    }

    [Test]
    public async Task A_retry_leaves_the_failures_that_the_workflow_has_got_over(
        [Values("plain", "wrapped", "replaced")] string thrown
    )
    {
        await using StepQueue queue = new();
        queue.Broken.UnionWith(["mail", "sms", "ship"]);
        queue["main"] = async job =>
        {
            try
            {
                await Task.WhenAll(queue.Fragile(job, "mail"), queue.Fragile(job, "sms"));
            }
            catch (StepFailedException) { }

            await queue.Fragile(job, "charge");
            try
            {
                await queue.Fragile(job, "ship");
            }
            catch (StepFailedException failure) when (thrown != "plain")
            {
                throw new JobFailedException("It was not shipped.", thrown == "wrapped" ? failure : null);
            }
        };
        await queue.BeginAsync();
        queue.Broken.Clear();

        await queue.Jobs.RetryAsync(Id);

        Assert.That(((await queue.RunAsync()).State, queue.Notes), Is.EqualTo((JobState.Done, "charge, ship")));
    }

    [Test]
    public async Task A_step_whose_own_writes_fail_is_undone_with_its_result()
    {
        await using StepQueue queue = new();
        queue["main"] = job =>
            job.StepAsync(
                "vm",
                _ =>
                {
                    job.CommitWithStep(new Action<LoomTransaction>(_ => throw new JobFailedException("No quota.")));
                    return Task.FromResult("vm-7");
                },
                undo: (vm, _) => queue.Note("delete " + vm)
            );

        Assert.That(((await queue.BeginAsync()).State, queue.Notes), Is.EqualTo((JobState.Dead, "delete vm-7")));
    }

    [Test]
    public async Task A_step_that_runs_again_for_its_result_and_is_refused_needs_no_undo()
    {
        await using StepQueue queue = new();
        TaskCompletionSource begun = new();
        async Task<int> PayAsync(CancellationToken token)
        {
            await (begun.TrySetResult() ? Task.Delay(InfiniteTimeSpan, token) : Task.CompletedTask);
            throw new JobFailedException("The card is declined.");
        }

        queue["main"] = async job =>
        {
            await queue.Step(job, "a");
            await job.StepAsync("pay", PayAsync, undo: (_, _) => queue.Note("refund"));
        };
        Worker first = queue.Start(options => options.DrainTimeout = Zero);
        await queue.EnqueueAsync();
        await begun.Task;
        await first.StopAsync();

        await queue.Jobs.CancelAsync(Id);
        queue.Start();

        Assert.That(((await queue.RunAsync()).State, queue.Notes), Is.EqualTo((JobState.Cancelled, "a, undo a")));
    }

    [Test]
    public async Task A_time_limit_has_not_passed_because_a_version_has_held_the_job_up([Values] bool wasParked)
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            await queue.Step(job, "database");
            await (wasParked ? throw new FormatException() : job.DelayAsync("cool", FromDays(30)));
        };
        await queue.BeginAsync(advance: FromDays(5));
        queue["main"] = async job =>
        {
            job.DropStep("cool");
            await queue.Step(job, "database");
            await job.WaitForSignalAsync<Approval>(FromDays(3));
        };

        await queue.Jobs.RetryAsync(Id);

        Assert.That(
            ((await queue.RunAsync(FromDays(2))).State, queue.Notes),
            Is.EqualTo((JobState.Waiting, "database"))
        );
        Assert.That((await queue.RunAsync(FromDays(2))).State, Is.EqualTo(JobState.Dead));
    }

    [Test]
    public async Task A_workflow_gets_no_lock_outside_of_a_step()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            await using LockHandle held = await queue.Test.Store.LockAsync("stock");
            await queue.Step(job, "reserve");
        };

        Assert.That((await queue.BeginAsync()).Error, Does.Contain("Take it inside one step"));
        Assert.That(queue.Test.Store.Local().Range(KeyRange.Prefix("stock")).KeyValues, Is.Empty);
    }

    [Test]
    public async Task A_failure_tells_its_cause(
        [Values("step", "plain child", "child with steps", "signal")] string call
    )
    {
        await using StepQueue queue = new();
        queue.Broken.Add("pay");
        queue["child with steps"] = job => queue.Fragile(job, "pay");
        queue.Plain("plain child", (_, _) => throw new FileNotFoundException());
        queue["main"] = async job =>
        {
            try
            {
                await (
                    call switch
                    {
                        "step" => queue.Fragile(job, "pay"),
                        "signal" => job.WaitForSignalAsync<Approval>(Zero),
                        _ => job.CallChildAsync("child", 1, Of(call) with { MaxAttempts = 1 }),
                    }
                );
            }
            catch (StepFailedException failure)
            {
                job.SetResult($"{failure.IsCausedBy<IOException>()} {failure.IsCausedBy<TimeoutException>()}");
            }
        };

        await queue.BeginAsync();

        Assert.That(
            (await queue.EndAsync()).GetResult<string>(),
            Is.EqualTo(call == "signal" ? "False True" : "True False")
        );
    }
}
