using Loom.TestNodes;
using NUnit.Framework;

namespace Loom.Jobs.Tests.Steps;

/// <summary>The test store replays each workflow after each step, so that a test fails where a cluster would.</summary>
[OnEachStore]
[Needs(Need.Memory)]
internal sealed class TestStoreReplayTests
{
    [Test]
    public async Task A_line_that_a_step_adds_through_a_helper_is_lost_as_in_a_cluster() =>
        Assert.That(await CountLinesAsync(), Is.Zero);

    [Test]
    [CountsRuns]
    public async Task Without_the_replay_that_line_stays() => Assert.That(await CountLinesAsync(), Is.EqualTo(1));

    [Test]
    public async Task Each_step_causes_one_replay_which_uses_no_attempt()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            await queue.Note("start");
            await queue.Step(job, "a");
            await queue.Step(job, "b");
        };

        JobInfo info = await queue.BeginAsync(new() { MaxAttempts = 1 });

        Assert.That(queue.Notes, Is.EqualTo("start, a, start, b, start"));
        Assert.That((info.State, info.Attempts), Is.EqualTo((JobState.Done, 1)));
    }

    [Test]
    public async Task The_replay_waits_for_a_parallel_step_and_does_not_repeat_it()
    {
        await using StepQueue queue = new();
        TaskCompletionSource laterStep = new(TaskCreationOptions.RunContinuationsAsynchronously);
        queue["main"] = async job =>
        {
            await queue.Note("start");
            Task slow = job.StepAsync("slow", async ct =>
            {
                await laterStep.Task.WaitAsync(ct);
                await queue.Note("slow");
            });
            await job.StepAsync("quick", _ => Task.CompletedTask);
            await job.StepAsync("later", _ => Task.Run(laterStep.SetResult, CancellationToken.None));
            await slow;
        };

        JobInfo info = await queue.BeginAsync();

        Assert.That((info.State, queue.Notes), Is.EqualTo((JobState.Done, "start, slow, start")));
    }

    private static async Task<int> CountLinesAsync()
    {
        await using StepQueue queue = new(async job =>
        {
            List<string> invoice = [];
            await job.StepAsync("bill", _ => AddLineAsync(invoice));
            job.SetResult(invoice.Count);
        });
        await queue.BeginAsync();
        return (await queue.EndAsync()).GetResult<int>();
    }

    private static Task AddLineAsync(List<string> invoice)
    {
        invoice.Add("one box");
        return Task.CompletedTask;
    }
}
