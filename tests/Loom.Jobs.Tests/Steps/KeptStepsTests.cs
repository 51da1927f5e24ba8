using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static System.TimeSpan;
using static Loom.Jobs.Tests.Steps.StepQueue;

namespace Loom.Jobs.Tests.Steps;

/// <summary>Goal: nothing drops a finished step in silence, and the advice of each refusal works.</summary>
[OnEachStore]
[Needs(Need.Memory)]
public sealed class KeptStepsTests
{
    [Test]
    public async Task A_purge_leaves_a_waiting_job_with_steps_and_its_child()
    {
        await using StepQueue queue = new(job => job.CallChildAsync("vm", 1, Of("vm") with { Delay = FromDays(1) }));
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
        queue["main"] = async job =>
        {
            await job.StepAsync(
                "a",
                _ => Task.CompletedTask,
                _ => isBroken ? throw new IOException("locked") : Task.CompletedTask
            );
            await queue.Fail(job, "b");
        };
        queue["next"] = _ => Task.CompletedTask;
        await queue.BeginAsync(new() { MaxAttempts = 1 });
        async Task ReplaceAsync() =>
            await queue.Test.Store.CommitAsync(t =>
                t.Enqueue(queue.Jobs, 1, Of("next") with { Id = Id, ReplaceExisting = true })
            );
        Assert.That(
            await Assert.CatchAsync<LoomException>(ReplaceAsync),
            ErrorCode.Is(LoomErrorCode.JobAlreadyExists).And.Message.Contains("Retry or remove")
        );

        isBroken = false;
        Assert.That(retries ? await queue.Jobs.RetryAsync(Id) : await queue.Jobs.RemoveAsync(Id));
        await queue.Test.RunJobsAsync();
        await ReplaceAsync();

        Assert.That((await queue.RunAsync()).State, Is.EqualTo(JobState.Done));
    }

    [Test]
    public async Task No_undo_passes_a_step_whose_result_was_not_stored([Values] bool isLarge)
    {
        await using StepQueue queue = new();
        bool isMended = false;
        queue["main"] = async job =>
        {
            await queue.Step(job, "network");
            await (
                isMended ? VmAsync(7)
                : isLarge ? VmAsync(new byte[3 << 20])
                : VmAsync(new Stack<int>([1, 2]))
            );
            Task VmAsync<T>(T result) =>
                job.StepAsync("vm", _ => Task.FromResult(result), (vm, _) => queue.Note($"undo vm {vm}"));
        };
        await queue.BeginAsync();

        Assert.That(await queue.Jobs.CancelAsync(Id));
        Assert.That(((await queue.RunAsync()).State, queue.Notes), Is.EqualTo((JobState.Dead, "network")));
        isMended = true;
        await queue.Jobs.RetryAsync(Id);

        Assert.That(
            ((await queue.RunAsync()).State, queue.Notes),
            Is.EqualTo((JobState.Cancelled, "network, undo vm 7, undo network"))
        );
    }

    [Test]
    public async Task A_step_that_has_lost_its_worker_runs_again_for_its_undo([Values] bool blocks)
    {
        await using StepQueue queue = new();
        List<string> keys = [];
        TaskCompletionSource hasBegun = new(TaskCreationOptions.RunContinuationsAsynchronously);
        queue["main"] = async job =>
        {
            await queue.Step(job, "network");
            await job.StepAsync(
                "vm",
                async ct =>
                {
                    keys.Add(job.IdempotencyKey);
                    int run = keys.Count;
                    hasBegun.TrySetResult();
                    await (
                        run switch
                        {
                            1 => blocks && ct.WaitHandle.WaitOne()
                                ? Task.FromCanceled(ct)
                                : Task.Delay(Timeout.Infinite, ct),
                            2 => throw new IOException("busy"),
                            _ => Task.CompletedTask,
                        }
                    );
                    return 7;
                },
                (_, _) => queue.Note("undo vm")
            );
            await queue.Step(job, "dns");
        };
        StepQueue.Worker first = queue.Start();
        await queue.EnqueueAsync();

        // The journal shows a step with an undo before its function is called. A kill between the two would leave the
        // first run, which never ends by itself, to the next worker.
        await hasBegun.Task.WaitAsync(Wait.Timeout);
        await queue.Test.AdvanceAsync(FromSeconds(1));
        Assert.That(await queue.Jobs.ListStepsAsync(Id), Has.Count.EqualTo(2));

        first.Kill();
        await queue.Jobs.CancelAsync(Id);
        queue.Start();

        Assert.That((await queue.RunAsync(FromMinutes(1))).State, Is.EqualTo(JobState.Cancelled));
        Assert.That(queue.Notes, Is.EqualTo("network, undo vm, undo network"));
        Assert.That(keys, Is.EqualTo([keys[0], keys[0], keys[0]]));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_step_that_cannot_run_again_for_its_undo_is_skipped()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            await queue.Step(job, "network");
            await job.StepAsync(
                "vm",
                _ => queue.Note("vm 3").ContinueWith(_ => new byte[3 << 20], TaskScheduler.Default),
                (_, _) => queue.Note("undo vm")
            );
        };
        await queue.BeginAsync();
        await queue.Jobs.CancelAsync(Id);
        await queue.EndAsync();

        Assert.That(await queue.Jobs.SkipFailedUndoAsync(Id));

        Assert.That((await queue.EndAsync()).Info.State, Is.EqualTo(JobState.Cancelled));
        Assert.That(queue.Notes, Is.EqualTo("network, vm 3, vm 3, undo network"));
    }

    [Test]
    public async Task A_step_that_returns_a_task_goes_on_when_it_awaits_it()
    {
        await using StepQueue queue = new(job => job.StepAsync("price", _ => Task.FromResult(Task.FromResult(7))));
        Assert.That((await queue.BeginAsync()).Error, Does.Contain("Await it, and give its result"));

        queue["main"] = job => job.StepAsync("price", _ => Task.FromResult(7));
        await queue.Jobs.RetryAsync(Id);

        Assert.That((await queue.RunAsync()).State, Is.EqualTo(JobState.Done));
    }

    [Test]
    public async Task An_undo_behind_code_that_throws_runs_when_that_code_is_mended()
    {
        await using StepQueue queue = new();
        bool throws = false;
        queue["main"] = async job =>
        {
            await (throws ? throw new IOException("no settings") : queue.Step(job, "charge"));
            await job.DelayAsync("pause", FromDays(1));
        };
        await queue.BeginAsync(new() { MaxAttempts = 1 });
        throws = true;
        await queue.Jobs.CancelAsync(Id);
        Assert.That((await queue.RunAsync()).Error, Does.Contain("outside of a step").And.Contain("no settings"));

        throws = false;
        await queue.Jobs.RetryAsync(Id);

        Assert.That(
            ((await queue.RunAsync()).State, queue.Notes),
            Is.EqualTo((JobState.Cancelled, "charge, undo charge"))
        );
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_skip_is_only_for_the_undo_that_the_error_names()
    {
        await using StepQueue queue = new(async job =>
        {
            await Task.WhenAll(job.CallChildAsync("a", 1, Of("vm")), job.CallChildAsync("b", 1, Of("vm")));
            await job.DelayAsync("pause", FromDays(1));
        });
        queue["vm"] = job => job.StepAsync("vm", _ => Task.CompletedTask, _ => throw new IOException("locked"));
        await queue.BeginAsync(new() { MaxAttempts = 1 });
        await queue.Jobs.CancelAsync(Id);
        List<bool> namesA = [];

        while (await queue.RunAsync() is { State: JobState.Dead } dead && namesA.Count < 3)
        {
            namesA.Add(dead.Error!.Contains("child 'a'", StringComparison.Ordinal));
            await queue.Jobs.SkipFailedUndoAsync(Id);
        }

        Assert.That(namesA, Is.EquivalentTo([true, false]));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task An_undo_that_this_version_lacks_fails_and_can_be_skipped([Values] bool isInChild)
    {
        await using StepQueue queue = new();
        bool hasUndo = true;
        queue["vm"] = job => queue.Step(job, "vm", hasUndo);
        queue["main"] = async job =>
        {
            await queue.Step(job, "network");
            await (isInChild ? job.CallChildAsync("vm", 1, Of("vm")) : queue.Step(job, "vm", hasUndo));
            await job.DelayAsync("pause", FromDays(1));
        };
        await queue.BeginAsync(new() { MaxAttempts = 1 });
        Assert.That(await queue.Jobs.SkipFailedUndoAsync(Id), Is.False);

        hasUndo = false;
        await queue.Jobs.CancelAsync(Id);
        Assert.That((await queue.RunAsync()).Error, Does.Contain("no undo").And.Contain("skip it"));
        await queue.Jobs.RetryAsync(Id);
        Assert.That(((await queue.RunAsync()).State, queue.Notes), Is.EqualTo((JobState.Dead, "network, vm")));

        Assert.That(await queue.Jobs.SkipFailedUndoAsync(Id));
        Assert.That(
            ((await queue.RunAsync()).State, queue.Notes),
            Is.EqualTo((JobState.Cancelled, "network, vm, undo network"))
        );
    }

    [Test]
    public async Task A_child_has_the_same_idempotency_key_in_a_copy_of_the_store()
    {
        string[] notes = new string[2];
        IReadOnlyList<KeyValue> backup = [];
        for (int copy = 0; copy < notes.Length; copy++)
        {
            await using StepQueue queue = new(job => job.CallChildAsync("vm", 1, Of("vm")));
            queue["vm"] = job => job.StepAsync("create", _ => queue.Note(job.IdempotencyKey));
            if (copy == 0)
            {
                await queue.EnqueueAsync();
                backup = queue.Test.Store.Local().Range(KeyRange.All).KeyValues;
            }

            foreach (KeyValue pair in backup)
            {
                await queue.Test.Store.PutAsync(pair.Key, pair.Value);
            }

            queue.Start();
            await queue.Test.RunJobsAsync(FromHours(1));
            notes[copy] = queue.Notes;
        }

        Assert.That(notes[1], Is.EqualTo(notes[0]).And.Length.EqualTo(32));
    }

    [Test]
    public async Task A_result_of_the_job_that_cannot_be_stored_undoes_nothing([Values] bool isLarge)
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            await queue.Step(job, "charge");
            if (isLarge)
            {
                job.SetResult(new byte[3 << 20]);
            }
            else
            {
                job.SetResult(new Stack<int>([1, 2]));
            }
        };

        JobInfo dead = await queue.BeginAsync(advance: FromDays(3));

        Assert.That((dead.IsParked, queue.Notes), Is.EqualTo((true, "charge")));
    }

    [Test]
    public async Task A_step_whose_entry_cannot_be_read_does_not_run_again()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            await queue.Step(job, "charge");
            await job.DelayAsync("pause", FromDays(1));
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
        await using StepQueue queue = new(job =>
            job.CallChildAsync("vm", job.GetPayload<string>(), Of("vm"), queue: "machines")
        );
        queue["vm"] = async job =>
        {
            await job.DelayAsync("boot", FromMinutes(1));
            await queue.Step(job, "of " + job.GetPayload<string>());
        };
        queue.Start(queue: "machines");
        queue.Start(queue: "other");
        await queue.BeginAsync();

        await queue.Test.Store.Jobs("other").EnqueueAsync("other", Of("main") with { Id = Id });
        await queue.Test.RunJobsAsync(FromMinutes(10));

        JobInfo second = (await queue.Test.Store.Jobs("other").GetAsync(Id))!.Info;
        Assert.That((second.State, queue.Notes), Is.EqualTo((JobState.Done, "of payload, of other")));
        Assert.That(second.Failures[0].Error, Does.Contain("of another parent"));
    }
}
