using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static System.TimeSpan;
using static Loom.Jobs.Tests.Steps.StepQueue;

namespace Loom.Jobs.Tests.Steps;

/// <summary>Goal: a fan-out stops its other branches at the first failure, and a retry continues them (J13).</summary>
[OnEachStore]
[Needs(Need.Memory)]
public sealed class FanOutTests
{
    [Test]
    [Category(Tier.Slow)]
    public async Task Queued_children_do_not_begin_after_a_failure_and_do_after_a_retry()
    {
        await using StepQueue queue = new();
        queue.Broken.Add("1");
        queue["child"] = async job =>
        {
            int number = job.GetPayload<int>();
            await job.DelayAsync("pause", FromHours(number == 1 ? 1 : 0));
            await queue.Fragile(job, $"{number}");
        };
        queue["main"] = async job =>
        {
            await job.FanOutAsync("all", Enumerable.Range(0, 70), i =>
                job.CallChildAsync($"{i}", i, Of("child"), i < 2 ? "q" : "busy")
            );
        };
        queue.Start(queue: "busy");
        await queue.Test.Store.Jobs("busy").PauseAsync();
        await queue.BeginAsync();

        await queue.RunAsync(FromHours(2));
        await queue.Test.Store.Jobs("busy").ResumeAsync();
        await queue.ExpectAsync(JobState.Dead, "0");

        queue.Broken.Clear();
        await queue.Jobs.RetryAsync(Id);
        Assert.That((await queue.RunAsync()).State, Is.EqualTo(JobState.Done));
        Assert.That(queue.Notes.Split(", "), Is.Unique.And.Length.EqualTo(70));
    }

    [Test]
    public async Task Results_come_in_the_order_of_the_items()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            int[] all = await job.FanOutAsync("all", [3, 1, 2], async hours =>
            {
                await job.DelayAsync($"{hours}", FromHours(hours));
                return hours;
            });
            await job.FanOutAsync("none");
            await queue.Step(job, string.Concat(all));
        };
        await queue.BeginAsync();

        await queue.ExpectAsync(JobState.Done, "312", FromHours(3));
    }

    [Test]
    public async Task Branches_beyond_the_limit_do_not_begin_after_a_cancel()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            await job.FanOutAsync(
                "all",
                ["a", "b", "c"],
                async vm =>
                {
                    await queue.Step(job, vm);
                    await job.DelayAsync("boot " + vm, FromHours(1));
                },
                maxConcurrency: 1
            );
        };
        await queue.BeginAsync();

        await queue.ExpectAsync(JobState.Waiting, "a, b", FromHours(1));
        await queue.Jobs.CancelAsync(Id);
        await queue.ExpectAsync(JobState.Cancelled, "a, b, undo b, undo a");
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_parent_stops_the_children_that_are_queued_for_its_own_worker()
    {
        await using StepQueue queue = new();
        int begun = 0;
        queue.Plain("child", (_, _) => ++begun == 5 ? throw new JobFailedException("No.") : Task.CompletedTask);
        queue["main"] = async job =>
        {
            await job.FanOutAsync("all", Enumerable.Range(0, 400), i => job.CallChildAsync($"{i}", i, Of("child")));
        };
        queue.Start(options => options.MaxConcurrency = 1);
        await queue.EnqueueAsync();

        Assert.That((await queue.RunAsync()).State, Is.EqualTo(JobState.Dead));
        Assert.That(begun, Is.LessThan(200), "only the few that are claimed before the parent is woken");
    }
}
