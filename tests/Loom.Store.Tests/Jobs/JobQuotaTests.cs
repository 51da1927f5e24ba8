using Loom.Raft;
using Loom.Store.Jobs;
using Loom.Testing;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.Store.Tests.Jobs.JobTesting;

namespace Loom.Store.Tests.Jobs;

/// <summary>A full store empties by itself. The clock stands still, so no history is old enough to be dropped for its age.</summary>
internal sealed class JobQuotaTests
{
    [Test]
    [Category(Tier.Slow)]
    public async Task A_backlog_at_the_quota_drains([Values(200, 4000)] int payloadBytes)
    {
        await using LoomTestStore test = new(new LoomOptions { QuotaBytes = 300_000 });
        LoomJobs jobs = new(test.Store, "q");
        LoomJobs next = new(test.Store, "next");
        int count = await FillAsync(async i => await jobs.EnqueueAsync(new byte[payloadBytes], new() { Key = $"{i}" }));

        Assert.That(await jobs.CancelAsync("1"));
        await test.Store.PutAsync("other data", 1);
        await using JobWorker worker = jobs.OpenWorker();
        for (int done = 1; done < count; done++)
        {
            await using JobClaim job = await worker.NextAsync();
            await (
                done == 1 ? job.CompleteAsync(t => next.Enqueue(t, job.Payload)).AsTask() : job.CompleteAsync().AsTask()
            );
        }

        Assert.That(await jobs.IdsAsync(JobState.Done), Has.Length.EqualTo(count - 1));
        await jobs.EnqueueAsync(new byte[payloadBytes]);
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_backlog_of_parked_jobs_or_graphs_at_the_quota_drains([Values(0, 1, 5)] int steps)
    {
        await using RunningQueue queue = new(new LoomOptions { QuotaBytes = 300_000 });
        JobOptions later = new() { Delay = TimeSpan.FromMinutes(5) };
        JobGraph graph = new();
        for (int i = 0; i < steps; i++)
        {
            graph.Add($"{i}", i, after: i == 0 ? [] : [$"{i - 1}"]);
        }

        int count = await FillAsync(async _ =>
            await (steps == 0 ? queue.Jobs.EnqueueAsync(0, later) : queue.Jobs.EnqueueAsync(graph, later))
        );

        // What is done may fill the quota for a while, so the clock must move.
        queue.Start(configure: options => options.KeepDone = TimeSpan.FromMinutes(1));
        await Wait.UntilAsync(
            async () =>
            {
                await queue.Test.AdvanceAsync(TimeSpan.FromMinutes(1));
                return await queue.Jobs.GetStatusAsync() is { Waiting: 0, Running: 0 };
            },
            "the backlog has drained"
        );
        Assert.That(queue.Begun, Has.Length.AtLeast(count * Math.Max(1, steps)));
    }

    [Test]
    public async Task Jobs_expire_while_the_store_refuses_all_puts()
    {
        await using RunningQueue queue = new();
        await using JobWorker worker = queue.Jobs.OpenWorker(new() { KeepDead = TimeSpan.FromMinutes(10) });
        await queue.Jobs.EnqueueAsync(1, new() { Key = "parked", Delay = TimeSpan.FromMinutes(5) });
        await queue.Jobs.EnqueueAsync(2, new() { Key = "cancelled" });
        await queue.Jobs.CancelAsync("cancelled");
        await queue.Test.Store.Maintenance.RaiseAlarmAsync(AlarmKind.NoSpace, new MemberId(1));

        await queue.Test.AdvanceAsync(TimeSpan.FromMinutes(11));
        Assert.That(await queue.Jobs.IdsAsync(), Is.EqualTo((string[])["parked"]));
    }

    [Test]
    public async Task A_graph_whose_steps_are_done_expires_although_its_end_cannot_be_written()
    {
        await using RunningQueue queue = new();
        JobGraph graph = new();
        graph.Add("only", 1);
        graph.OnFailure(0);
        await queue.Jobs.EnqueueAsync(graph, new() { Key = "g" });
        await queue.Jobs.EnqueueAsync(graph, new() { Key = "open" });
        await using (JobWorker first = queue.Jobs.OpenWorker())
        {
            await queue.Test.RunJobsAsync();
        }

        // No worker may move the graph on before the alarm, so the test ends the step by itself.
        (StoredJob? step, _, _) = await queue.Jobs.Reads.JobAsync("g/:only", [], CancellationToken.None);
        JobRecord done = step!.Record.Ended(JobState.Done, queue.Test.Store.Time.GetUtcNow());
        await queue.Test.Store.TransactAsync(
            JobMoves.When(step, JobWrites.FinishStep(queue.Jobs.Keys, step.Id, done, default))
        );
        await queue.Test.Store.Maintenance.RaiseAlarmAsync(AlarmKind.NoSpace, new MemberId(1));

        await using JobWorker worker = queue.Jobs.OpenWorker(new() { KeepDone = TimeSpan.FromMinutes(1) });
        await queue.Test.AdvanceAsync(TimeSpan.FromMinutes(3));
        Assert.That(await queue.Jobs.IdsAsync(), Is.EquivalentTo((string[])["open", "open/:only", "open/:on-failure"]));
    }

    [Test]
    public async Task A_job_can_be_cancelled_while_the_store_refuses_all_puts()
    {
        await using LoomTestStore test = new();
        LoomJobs jobs = new(test.Store, "q");
        await jobs.EnqueueAsync(B("payload"), new() { Key = "k" });
        await test.Store.Maintenance.RaiseAlarmAsync(AlarmKind.NoSpace, new MemberId(1));

        Assert.That(await jobs.CancelAsync("k"));
        Assert.That(Keys(test.Store), Is.Empty);
    }

    [Test]
    public async Task Entries_that_have_ended_make_room_at_once([Values] bool wasRefused)
    {
        await using LoomTestStore test = new(new LoomOptions { QuotaBytes = 300_000 });
        async Task SetAsync(int i) =>
            await test.Store.PutAsync($"cache/{i}", new byte[10_000], TimeSpan.FromSeconds(5));
        await (wasRefused ? FillAsync(SetAsync) : Task.WhenAll(Enumerable.Range(0, 26).Select(SetAsync)));
        await test.AdvanceAsync(TimeSpan.FromSeconds(10));

        // The tasks look by the real clock, and take the alarm back.
        await Wait.UntilAsync(() => Task.FromResult(test.Store.Status.Alarms.Count == 0), "the alarm has ended");
        await test.Store.PutAsync("data", new byte[100_000]);
    }

    /// <summary>Returns how many writes the store took before it refused one for space.</summary>
    private static async Task<int> FillAsync(Func<int, Task> write)
    {
        for (int count = 0; ; count++)
        {
            try
            {
                await write(count);
            }
            catch (LoomException exception) when (exception.Code == LoomErrorCode.NoSpace)
            {
                return count;
            }
        }
    }
}
