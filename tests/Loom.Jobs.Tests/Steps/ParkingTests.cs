using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static System.TimeSpan;
using static Loom.Jobs.Tests.Steps.StepQueue;

namespace Loom.Jobs.Tests.Steps;

/// <summary>Goal: a fault in a workflow's own code neither undoes nor completes its job, and a fixed version continues it (J14).</summary>
[OnEachStore]
[Needs(Need.Memory)]
public sealed class ParkingTests
{
    [TestCase("returns early", "does not come to it")]
    [TestCase("renames", "the step 'pay' in its place. If you have renamed it, restore the name 'charge'")]
    [TestCase("becomes a child", "asks for the child 'charge' in its place")]
    [TestCase("throws", "NullReferenceException")]
    [TestCase("delays", "no call of its job")]
    [TestCase("runs in parallel", "no call of its job")]
    [TestCase("blocks", "has blocked its thread", Category = Tier.Slow)]
    [TestCase("is plain", "without running a workflow")]
    public async Task A_faulty_version_parks_the_job_until_a_mended_one_is_deployed(string fault, string text)
    {
        await using StepQueue queue = new();
        async Task RightAsync(WorkflowContext job)
        {
            await queue.Step(job, "charge");
            await job.DelayAsync("pause", FromDays(1));
            await queue.Step(job, "ship");
        }

        queue["main"] = RightAsync;
        await queue.BeginAsync();
        queue["main"] = job => FaultyAsync(queue, job, fault);
        if (fault == "is plain")
        {
            queue.Plain("main", (_, _) => Task.CompletedTask);
        }

        JobInfo parked = await queue.RunAsync(FromDays(30));
        Assert.That((parked.IsParked, parked.EndsAs, queue.Notes), Is.EqualTo((true, (JobState?)null, "charge")));
        Assert.That(parked.Error, Does.Contain(text));

        queue["main"] = RightAsync;
        queue.Start();
        Assert.That(((await queue.RunAsync()).State, queue.Notes), Is.EqualTo((JobState.Done, "charge, ship")));
    }

    [Test]
    public async Task A_new_version_guards_an_added_step_and_says_which_it_has_dropped()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            await queue.Step(job, "old", hasUndo: false);
            await job.DelayAsync("pause", FromDays(1));
            await job.DelayAsync("dropped", FromDays(30));
        };
        await queue.BeginAsync(advance: FromDays(2));

        queue.Version = 2;
        queue["main"] = async job =>
        {
            job.DropStep("old");
            job.DropStep("dropped");
            await (job.IsVersionAtLeast(2) ? queue.Step(job, $"check {job.Id}") : Task.CompletedTask);
            await job.DelayAsync("pause", FromDays(1));
            await queue.Step(job, $"ship {job.Id}");
        };
        await queue.Jobs.WakeOlderAsync("main", 2, default);
        Assert.That((await queue.RunAsync()).State, Is.EqualTo(JobState.Done));
        await queue.EnqueueAsync(id: "new");
        await queue.Test.RunJobsAsync(FromDays(1));

        Assert.That(queue.Notes, Is.EqualTo("old, ship j, check new, ship new"));
    }

    [Test]
    public async Task A_timeout_that_a_new_version_has_raised_counts_for_a_job_that_waits()
    {
        await using StepQueue queue = new(job => job.WaitForSignalAsync<Approval>(FromDays(1)));
        await queue.BeginAsync();
        queue["main"] = job => job.WaitForSignalAsync<Approval>(FromDays(9));

        Assert.That((await queue.RunAsync(FromDays(8))).State, Is.EqualTo(JobState.Waiting));
        Assert.That((await queue.RunAsync(FromDays(1))).State, Is.EqualTo(JobState.Dead));
    }

    [Test]
    public async Task The_failures_of_a_step_show_on_its_job()
    {
        await using StepQueue queue = new(job =>
            job.StepAsync("mail", _ => Task.FromException(new IOException("the server is busy")))
        );

        JobInfo waiting = await queue.BeginAsync(advance: FromSeconds(10));

        Assert.That(waiting.Error, Does.Contain("of the step 'mail'").And.Contain("the server is busy"));
        Assert.That(waiting.Failures, Has.Count.GreaterThan(2));
    }

    [Test]
    public async Task Each_step_has_its_own_progress_and_progress_resets_its_attempts()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            await CopyAsync("users");
            await CopyAsync("orders");

            Task CopyAsync(string table) =>
                job.StepAsync(
                    table,
                    async _ =>
                    {
                        int row = job.GetProgress<int>() + 1;
                        await job.HeartbeatAsync(row, t => t.Put($"{table}/{row}", row));
                        await (row < 4 ? throw new IOException("cut off") : Task.CompletedTask);
                    },
                    options: new() { MaxAttempts = 2 }
                );
        };

        Assert.That((await queue.BeginAsync(advance: FromMinutes(1))).State, Is.EqualTo(JobState.Done));
        Assert.That(queue.Test.Store.Local().Range(KeyRange.Prefix("orders/")).TotalCount, Is.EqualTo(4));
    }

    private static async Task FaultyAsync(StepQueue queue, WorkflowContext job, string fault)
    {
        switch (fault)
        {
            case "returns early":
                return;
            case "renames":
                await queue.Step(job, "pay");
                break;
            case "becomes a child":
                await job.CallChildAsync("charge", 1, Of("main"));
                break;
        }

        await queue.Step(job, "charge");
        await job.DelayAsync("pause", FromDays(1));
        await (
            fault switch
            {
                "throws" => Task.FromResult(default(string)!.Length),
                "delays" => Task.Delay(FromHours(1)),
                "runs in parallel" => Parallel.ForEachAsync([1, 2], (i, _) =>
                    new ValueTask(queue.Step(job, $"ship {i}"))
                ),
                _ => Task.FromResult(job.StepAsync("ship", _ => Task.FromResult(1)).Result),
            }
        );
    }
}
