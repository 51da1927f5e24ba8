using System.Collections.Concurrent;
using System.Text;
using Loom.Raft;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.Jobs.Tests.Steps.StepQueue;

namespace Loom.Jobs.Tests.Steps;

/// <summary>
/// Goal: a step and its undo run once in a worker that lives, whatever becomes of the responses to its writes.
/// Method: a job with steps and children is undone, and each of its writes has the fault in turn.
/// </summary>
public sealed class StepResponseTests
{
    [Test]
    [Category(Tier.Slow)]
    public async Task A_write_without_its_response_repeats_no_step_and_no_undo(
        [Values("applied", "not applied", "deduplicated")] string fault
    )
    {
        for (int place = 1; await RunAsync(fault, place) >= place; place++) { }
    }

    /// <summary>Returns the number of writes.</summary>
    private static async Task<int> RunAsync(string fault, int place)
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        JobQueue jobs = new(store, "q");
        await jobs.EnqueueAsync("", Of("main") with { Id = Id });
        await jobs.SignalAsync(Id, new Approval("ann"));
        (int writes, ConcurrentQueue<string> ran) = (0, []);
        RaftException lost = new(RaftErrorCode.DeadlineExceeded, "lost", WriteOutcome.Unknown);
        node.Fault = isWrite =>
        {
            bool isHit = isWrite && ++writes == place;
            node.Deduplicates = isHit && fault == "deduplicated";
            return isHit && fault == "not applied" ? lost : null;
        };
        node.LostResponse = () => writes == place && fault == "applied" ? lost : null;

        Task Work(WorkflowContext job, string name)
        {
            ran.Enqueue(name);
            if (!name.EndsWith("plain", StringComparison.Ordinal))
            {
                job.CommitWithStep(async t => await t.UpdateAsync<int>("count/" + name, count => count + 1));
            }

            return Task.CompletedTask;
        }

        Task Step(WorkflowContext job, string name) =>
            job.StepAsync(name, _ => Work(job, name), _ => Work(job, "undo " + name));
        async Task HandleAsync(WorkflowContext job)
        {
            string name = job.GetPayload<string>();
            await Task.WhenAll(Step(job, name + "1"), Step(job, name + "plain"));
            if (job.Id == Id)
            {
                await job.WaitForSignalAsync<Approval>(TimeSpan.FromDays(1));
                await Task.WhenAll(job.CallChildAsync("a", "a", Of("main")), job.CallChildAsync("b", "b", Of("main")));
                throw new JobFailedException("no");
            }
        }

        using CancellationTokenSource stop = new();
        Task worker = jobs.RunWorkerAsync(
            (job, _) => job.RunWorkflowAsync(HandleAsync),
            new() { SilenceTimeout = TimeSpan.FromHours(1) },
            stop.Token
        );
        JobInfo end = (await jobs.WaitForCompletionAsync(Id).WaitAsync(Wait.Timeout))!.Info;
        await stop.CancelAsync();
        await worker;

        string story = $"write {place}: {string.Join(", ", ran)}";
        Assert.That((end.State, end.IsUndone, end.Error), Is.EqualTo((JobState.Dead, true, "no")), story);
        Assert.That(ran, Is.Unique.And.Count.EqualTo(12), story);
        Assert.That(
            store.Range(KeyRange.Prefix("count/")).KeyValues.Select(pair => Encoding.UTF8.GetString(pair.Value.Span)),
            Is.EqualTo(Enumerable.Repeat("1", 6)),
            story
        );
        return writes;
    }
}
