using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static System.TimeSpan;
using static Loom.Jobs.Tests.Steps.StepQueue;

namespace Loom.Jobs.Tests.Steps;

/// <summary>Goal: a replay has the inputs and the answers for versions that the first run had (J12).</summary>
[OnEachStore]
[Needs(Need.Memory)]
public sealed class InputTests
{
    [Test]
    public async Task Each_undo_of_a_loop_gets_its_own_input()
    {
        await using StepQueue queue = new() { DoneRetention = FromDays(1) };
        queue["main"] = async job =>
        {
            List<int> made = [];
            for (int i = 0; i < 2; i++)
            {
                made.Add(i);
                await job.StepAsync(
                    $"vm{i}",
                    (Number: i, All: made),
                    (vm, _) => Task.FromResult(vm.Number + 10),
                    (vm, id, _) => queue.Note($"{vm.Number} {vm.All.Count} {id}")
                );
            }

            throw new JobFailedException("No.");
        };
        await queue.BeginAsync();

        await queue.ExpectAsync(JobState.Dead, "1 2 11, 0 1 10");
    }

    [Test]
    public async Task Another_input_parks_the_job_and_a_cancel_refunds_the_recorded_one()
    {
        await using StepQueue queue = new() { DoneRetention = FromDays(1) };
        int price = 100;
        queue["main"] = async job =>
        {
            await job.StepAsync("charge", price, (sum, _) => queue.Note($"+{sum}"), (sum, _) => queue.Note($"-{sum}"));
            await job.WaitForSignalAsync<Approval>(FromDays(99));
            await queue.Step(job, "ship");
        };
        await queue.BeginAsync();

        price = 150;
        await queue.Jobs.SignalAsync(Id, new Approval("ann"));
        await queue.ExpectAsync(JobState.Parked, "+100");
        Assert.That((await queue.RunAsync()).Error, Does.Contain("another input"));

        await queue.Jobs.CancelAsync(Id);
        await queue.ExpectAsync(JobState.Cancelled, "+100, -100");
    }

    [Test]
    public async Task A_dictionary_in_another_order_is_the_same_input()
    {
        await using StepQueue queue = new() { DoneRetention = FromDays(1) };
        string[] keys = ["x", "y"];
        queue["main"] = async job =>
        {
            await job.StepAsync("a", keys.ToDictionary(key => key), (_, _) => queue.Note("a"));
            await job.WaitForSignalAsync<Approval>(FromDays(99));
        };
        await queue.BeginAsync();

        keys = ["y", "x"];
        await queue.Jobs.SignalAsync(Id, new Approval("ann"));

        await queue.ExpectAsync(JobState.Done, "a");
    }

    [Test]
    public async Task A_step_that_has_moved_runs_once_also_when_its_first_guard_is_gone([Values(2, 3)] int last)
    {
        await using StepQueue queue = new() { DoneRetention = FromDays(1) };
        queue["main"] = async job =>
        {
            if (queue.Version == 2 && job.IsVersionAtLeast(2))
            {
                await queue.Step(job, "charge");
            }

            await job.WaitForSignalAsync<Approval>(FromDays(99));
            await job.DelayAsync("pause", FromHours(1));
            if (!job.IsVersionAtLeast(2))
            {
                await queue.Step(job, "charge");
            }
        };
        await queue.BeginAsync();

        queue.Version = 2;
        await queue.Jobs.SignalAsync(Id, new Approval("ann"));
        await queue.RunAsync();
        queue.Version = last;

        await queue.ExpectAsync(JobState.Done, "charge", FromHours(2));
    }

    [Test]
    public async Task An_older_version_does_not_take_a_job_that_a_newer_one_has_continued()
    {
        await using StepQueue queue = new() { DoneRetention = FromDays(1) };
        queue.Version = 2;
        queue["main"] = async job =>
        {
            if (queue.Version == 2)
            {
                queue.Version = 1;
                await job.ContinueAsNewAsync("next");
            }
        };
        await queue.BeginAsync();

        await queue.ExpectAsync(JobState.Parked, "");
        Assert.That((await queue.RunAsync()).Error, Does.Contain("Deploy version 2"));
    }

    [Test]
    public async Task A_step_with_one_attempt_does_not_run_again_after_a_death()
    {
        await using StepQueue queue = new() { DoneRetention = FromDays(1) };
        queue["main"] = async job =>
        {
            await job.StepAsync(
                "wire",
                async token =>
                {
                    await queue.Note("wire");
                    await JobTesting.CancelledAsync(token);
                    token.ThrowIfCancellationRequested();
                },
                new StepOptions { MaxAttempts = 1 }
            );
        };
        Worker first = queue.Start();
        await queue.EnqueueAsync();
        await Wait.UntilAsync(() => queue.Notes == "wire", "the step runs");

        first.Kill();
        queue.Start();

        await queue.ExpectAsync(JobState.Dead, "wire", FromHours(1));
        Assert.That((await queue.RunAsync()).Error, Does.Contain("may or may not"));
    }

    [Test]
    public async Task The_signal_of_a_dropped_wait_does_not_end_the_next_one()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            if (queue.Version == 1)
            {
                await job.WaitForSignalAsync<Approval>(FromDays(99));
            }
            else
            {
                job.DropStep("approve#1");
            }

            await job.DelayAsync("pause", FromHours(1));
            await job.WaitForSignalAsync<Approval>(FromDays(99));
        };
        await queue.BeginAsync();

        await queue.Jobs.SignalAsync(Id, new Approval("ann"));
        await queue.RunAsync();
        queue.Version = 2;

        await queue.ExpectAsync(JobState.Waiting, "", FromHours(1));
    }

    [Test]
    public async Task A_step_whose_input_cannot_be_stored_does_not_run()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            await job.StepAsync("a", new byte[2 << 20], (_, _) => queue.Note("a"));
        };
        await queue.BeginAsync();

        await queue.ExpectAsync(JobState.Parked, "");
    }

    [Test]
    public async Task A_new_version_takes_the_path_of_a_worker_that_has_died_in_an_unrecorded_step()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            string name = queue.Version > 1 && job.IsVersionAtLeast(2) ? "new" : "old";
            await job.StepAsync(name, async token =>
            {
                bool hangs = queue.Version == 1;
                await queue.Note(name);
                await Task.Delay(hangs ? Timeout.Infinite : 0, token);
            });
            await queue.Step(job, $"{job.IsVersionAtLeast(3)}");
        };
        Worker first = queue.Start(options => options.WorkflowVersions = new Dictionary<string, int> { ["main"] = 1 });
        await queue.EnqueueAsync();
        await Wait.UntilAsync(() => queue.Notes == "old", "the step runs");

        first.Kill();
        queue.Version = 3;
        queue.Start();

        await queue.ExpectAsync(JobState.Done, "old, old, True", FromHours(0.5));
    }
}
