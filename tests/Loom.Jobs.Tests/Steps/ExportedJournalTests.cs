using Loom.TestNodes;
using NUnit.Framework;
using static System.TimeSpan;
using static Loom.Jobs.Tests.Steps.StepQueue;

namespace Loom.Jobs.Tests.Steps;

/// <summary>Goal: a test tells from the journal of a real job whether new code would continue it.</summary>
[OnEachStore]
[Needs(Need.Memory)]
public sealed class ExportedJournalTests
{
    [TestCase("nothing", null)]
    [TestCase("guarded step", null)]
    [TestCase("step", "asks for the step 'check'")]
    [TestCase("input", null)]
    [TestCase("undo", "no undo for the step 'charge'")]
    public async Task A_change_is_judged_by_a_waiting_and_by_a_finished_job(string change, string? error)
    {
        await using StepQueue queue = new();
        queue["child"] = _ => Task.CompletedTask;
        queue["main"] = job => new Checkout(queue, "nothing").RunAsync(job.GetPayload<string>(), job);
        queue.Start();
        await queue.Jobs.EnqueueAsync(new string('x', 1000), Of("main") with { Id = Id });

        foreach (JobState state in (JobState[])[JobState.Waiting, JobState.Done])
        {
            await queue.ExpectAsync(state, "charge", FromMinutes(40));
            string journal = (await queue.Jobs.ExportJournalAsync(Id))!;
            Task replay = WorkflowReplay.VerifyAsync(journal, new Checkout(queue, change));
            await replay.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            Assert.That(replay.Exception?.Message, error is null ? Is.Null : Does.Contain(error));
        }
    }

    [JobVersion(2)]
    private sealed class Checkout(StepQueue queue, string change) : IWorkflow<string>
    {
        public async Task RunAsync(string payload, WorkflowContext job)
        {
            if (change == "step" || (change == "guarded step" && job.IsVersionAtLeast(2)))
            {
                await queue.Step(job, "check");
            }

            int price = change == "input" ? 0 : payload.Length;
            await job.StepAsync(
                "charge",
                price,
                (_, _) => queue.Note("charge"),
                change == "undo" ? null : (_, _) => queue.Note("undo")
            );
            await job.CallChildAsync("pack", 1, Of("child"));
            await job.DelayAsync("pause", FromHours(1));
        }
    }
}
