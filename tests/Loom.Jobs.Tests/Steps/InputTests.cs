using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static System.TimeSpan;
using static Loom.Jobs.Tests.Steps.StepQueue;

namespace Loom.Jobs.Tests.Steps;

/// <summary>Goal: an undo has the input, and a replay the answers for versions, that the first run had (J12).</summary>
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
    public async Task Another_input_parks_nothing_and_a_cancel_refunds_the_recorded_one()
    {
        await using StepQueue queue = new();
        int price = 100;
        queue["main"] = async job =>
        {
            await job.StepAsync("charge", price, (sum, _) => queue.Note($"+{sum}"), (sum, _) => queue.Note($"-{sum}"));
            await job.StepAsync("mail", $"paid {price}", (text, _) => queue.Note(text));
            await job.WaitForSignalAsync<Approval>(FromDays(99));
            await job.StepAsync("ship", price, (sum, _) => queue.Note($"ship {sum}"));
            await job.DelayAsync("later", FromDays(99));
        };
        await queue.BeginAsync();

        price = 150;
        await queue.Jobs.SignalAsync(Id, new Approval("ann"));
        await queue.ExpectAsync(JobState.Waiting, "+100, paid 100, ship 150");

        await queue.Jobs.CancelAsync(Id);
        await queue.ExpectAsync(JobState.Cancelled, "+100, paid 100, ship 150, -100");
    }

    [Test]
    public async Task A_step_that_has_begun_keeps_its_input_only_if_it_has_an_undo([Values] bool hasUndo)
    {
        await using StepQueue queue = new();
        string machine = "old";
        bool isDown = true;
        queue["main"] = job =>
            job.StepAsync(
                "create",
                machine,
                (name, _) => isDown ? throw new IOException("down") : queue.Note(name),
                undo: hasUndo ? (name, _) => queue.Note($"undo {name}") : null
            );
        await queue.BeginAsync();

        machine = "new";
        isDown = false;

        await queue.ExpectAsync(JobState.Done, hasUndo ? "old" : "new", FromMinutes(1));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_talk_of_100_turns_stores_each_turn_once()
    {
        await using StepQueue queue = new(async job =>
        {
            List<string> talk = [];
            for (int turn = 0; turn < 100; turn++)
            {
                talk.Add(await job.StepAsync($"turn {turn}", talk, (_, _) => Task.FromResult(new string('x', 2000))));
            }
        });

        Assert.That((await queue.BeginAsync()).State, Is.EqualTo(JobState.Done));

        IReadOnlyList<KeyValue> stored = queue.Test.Store.Local().Range(KeyRange.All).KeyValues;
        long bytes = stored.Sum(pair => pair.Key.Length + pair.Value.Length);
        TestContext.Out.WriteLine($"stored bytes: {bytes}");
        Assert.That(bytes, Is.InRange(200_000, 250_000));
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
    public async Task An_input_that_is_too_large_to_store_matters_only_for_a_step_with_an_undo()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            await job.StepAsync("a", new byte[2 << 20], (_, _) => queue.Note("a"));
            await job.StepAsync("b", new byte[2 << 20], (_, _) => queue.Note("b"), (_, _) => queue.Note("undo b"));
        };
        await queue.BeginAsync();

        await queue.ExpectAsync(JobState.Parked, "a");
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
