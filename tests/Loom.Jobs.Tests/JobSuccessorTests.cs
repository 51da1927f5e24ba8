using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Jobs.Tests;

/// <summary>A job that enqueues the next one under its own id, in the transaction that completes it.</summary>
[OnEachStore]
[Needs(Need.Memory)]
internal sealed class JobSuccessorTests
{
    private static readonly JobOptions Own = new() { Id = "poll" };

    [Test]
    [Pairwise]
    [CountsRuns]
    public async Task Each_successor_runs_once(
        [Values] bool isWorkflow,
        [Values] bool replaces,
        [Values(1, 600)] int length
    )
    {
        await using RunningQueue queue = new();
        List<int> rounds = [];
        queue.Handler = (job, token) =>
        {
            Poll poll = job.GetPayload<Poll>();
            rounds.Add(poll.Round);
            void EnqueueNext(LoomTransaction t)
            {
                if (poll.Round < 3)
                {
                    JobOptions next = Own with { ReplaceExisting = replaces, Delay = TimeSpan.FromMinutes(5) };
                    t.Enqueue(queue.Jobs, poll with { Round = poll.Round + 1 }, next);
                }
            }

            return isWorkflow
                ? job.RunWorkflowAsync(async flow =>
                {
                    await flow.StepAsync("fetch", _ => Task.CompletedTask);
                    flow.CommitWithCompletion(EnqueueNext);
                })
                : job.CompleteAsync(EnqueueNext, token);
        };
        await queue.Jobs.EnqueueAsync(new Poll(1, new string('x', length)), Own);

        await queue.Start().Test.RunJobsAsync(TimeSpan.FromMinutes(11));

        Assert.That(rounds, Is.EqualTo((int[])[1, 2, 3]));
        Assert.That(await queue.Jobs.GetStatusAsync(), Is.EqualTo(new JobQueueStatus { Done = 1 }));
    }

    [Test]
    public async Task Only_the_run_of_the_function_that_commits_counts()
    {
        await using RunningQueue queue = new();
        await using ManualWorker worker = queue.Jobs.OpenManualWorker();
        await queue.Jobs.EnqueueAsync(new Poll(1, ""), Own);
        JobContext job = await worker.NextAsync();
        TaskCompletionSource hasRead = new(TaskCreationOptions.RunContinuationsAsynchronously);
        TaskCompletionSource isStopped = new(TaskCreationOptions.RunContinuationsAsynchronously);

        Task completion = job.CompleteAsync(async t =>
        {
            if (!await t.GetAsync<bool>("stop"))
            {
                hasRead.TrySetResult();
                await isStopped.Task;
                t.Enqueue(queue.Jobs, new Poll(2, ""), Own);
            }
        });
        await hasRead.Task;
        await queue.Test.Store.PutAsync("stop", true);
        isStopped.SetResult();
        await completion;

        Assert.That((await queue.Jobs.InfoAsync("poll")).State, Is.EqualTo(JobState.Done));
    }

    [Test]
    public async Task A_replacement_from_outside_wins_against_the_successor()
    {
        await using RunningQueue queue = new();
        await using ManualWorker worker = queue.Jobs.OpenManualWorker();
        await queue.Jobs.EnqueueAsync(new Poll(1, ""), Own);
        JobContext job = await worker.NextAsync();
        await queue.Jobs.EnqueueAsync(new Poll(100, ""), Own with { ReplaceExisting = true });

        await job.CompleteAsync(t => t.Enqueue(queue.Jobs, new Poll(2, new string('x', 600)), Own));

        Assert.That((await queue.Jobs.GetAsync("poll"))!.GetPayload<Poll>().Round, Is.EqualTo(100));
        Assert.That(queue.Test.Store.Local().Range(KeyRange.Prefix("loom/jobs/q/data/")).KeyValues, Is.Empty);
    }

    private sealed record Poll(int Round, string Text);
}
