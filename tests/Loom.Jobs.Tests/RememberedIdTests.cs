using Loom.Jobs.Tests.Steps;
using Loom.Store.Tests;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.Extensions.Logging;
using NUnit.Framework;
using static System.TimeSpan;
using static Loom.TestSupport.JobTesting;

namespace Loom.Jobs.Tests;

/// <summary>J19: an id that the caller has chosen stays taken for a week after its job is done.</summary>
[OnEachStore]
[Needs(Need.Memory)]
internal sealed class RememberedIdTests
{
    private static readonly JobOptions Own = Plain with { Id = "message-7" };

    [Test]
    [CountsRuns]
    public async Task A_message_that_comes_again_within_a_week_does_not_run_twice([Values] bool isWorkflow)
    {
        await using RunningQueue queue = await DoneAsync(isWorkflow, ago: FromDays(6));

        Assert.That(KeysOf(queue, "data/").Concat(KeysOf(queue, "done/")), Is.Empty);
        Assert.That(await queue.Jobs.GetStatusAsync(), Is.EqualTo(new JobQueueStatus()));
        JobDetails done = (await queue.Jobs.WaitForCompletionAsync(Own.Id!))!;
        Assert.That((done.Info.State, done.Info.Kind, done.Info.Attempts), Is.EqualTo((JobState.Done, Own.Kind, 1)));
        Assert.That(done.GetResult<int>, Throws.InvalidOperationException.With.Message.Contain("DoneRetention"));
        Assert.That(await queue.Jobs.ExportJournalAsync(Own.Id!), Is.Null);

        Assert.That(await queue.Jobs.TryEnqueueAsync(0, Own), Is.False);
        Assert.That(
            () => queue.Jobs.EnqueueManyAsync([0], _ => Own),
            ErrorCode.IsThrown(LoomErrorCode.JobAlreadyExists)
        );
        Assert.That(
            async () => await queue.Test.Store.CommitAsync(t => t.Enqueue(queue.Jobs, 0, Own)),
            ErrorCode.IsThrown(LoomErrorCode.JobAlreadyExists).And.Message.Contain("IdRetention")
        );
        await queue.Test.Store.CommitAsync(t => t.Enqueue(queue.Jobs, 0, Own with { SkipIfExists = true }));
        await queue.Test.RunJobsAsync(FromDays(2));
        Assert.That(queue.Begun, Has.One.Items);
        Assert.That(KeysOf(queue, "").Where(key => !key.Contains("/worker/", StringComparison.Ordinal)), Is.Empty);
        Assert.That(await queue.Jobs.TryEnqueueAsync(0, Own), Is.True);
    }

    [Test]
    [Pairwise]
    public async Task A_caller_can_free_the_id_before_and_after_the_job_is_deleted(
        [Values] bool isWorkflow,
        [Values(0, 2)] int hours,
        [Values("remove", "purge", "replace", "signal")] string how
    )
    {
        await using RunningQueue queue = await DoneAsync(isWorkflow, FromHours(hours));
        await queue.Jobs.PauseAsync();

        await (
            how switch
            {
                "remove" => queue.Jobs.RemoveAsync(Own.Id!),
                "purge" => queue.Jobs.PurgeAsync(JobState.Done),
                "replace" => queue.Jobs.EnqueueAsync(0, Own with { ReplaceExisting = true }),
                _ => queue.Jobs.SignalOrEnqueueAsync(0, Own, new Approval("ann")),
            }
        );

        Assert.That(KeysOf(queue, "remembered/").Concat(KeysOf(queue, "live/timer/")), Is.Empty);
        Assert.That(await queue.Jobs.TryEnqueueAsync(0, Own), Is.EqualTo(how is "remove" or "purge"));
        Assert.That((await queue.Jobs.InfoAsync(Own.Id!)).State, Is.EqualTo(JobState.Waiting));
    }

    [Test]
    public async Task A_job_that_signals_start_still_knows_its_last_signals_after_a_day()
    {
        await using RunningQueue queue = new RunningQueue().Start();
        List<string> received = [];
        queue.Handler = (job, _) =>
            job.RunWorkflowAsync(async flow =>
            {
                Approval approval = await flow.WaitForSignalAsync<Approval>(FromDays(1));
                await flow.StepAsync("note", ct => Task.Run(() => received.Add(approval.By), ct));
            });
        async Task SendAsync(int number)
        {
            await queue.Jobs.SignalOrEnqueueAsync(
                0,
                Own,
                new Approval($"{number}"),
                new() { DeduplicationId = $"{number}" }
            );
            await queue.Test.RunJobsAsync();
        }

        for (int number = 1; number <= 12; number++)
        {
            await SendAsync(number);
        }

        await queue.Test.RunJobsAsync(FromDays(1));
        Assert.That(KeysOf(queue, "data/"), Has.Length.EqualTo(11).And.All.Contain("/signal-ids/"));
        await SendAsync(3);
        await SendAsync(13);
        await SendAsync(12);
        Assert.That(received, Is.Unique.And.Count.EqualTo(13));

        await queue.Test.RunJobsAsync(FromDays(8));
        Assert.That(KeysOf(queue, "data/").Concat(KeysOf(queue, "remembered/")), Is.Empty);
    }

    [Test]
    public async Task Ids_that_Loom_has_made_are_not_remembered()
    {
        await using RunningQueue queue = new RunningQueue().Start();
        queue.Handler = (job, _) => job.Id == "parent" ? job.RunChildAsync("child", 0, Plain) : Task.CompletedTask;
        await queue.Jobs.EnqueueAsync(0, Plain);
        await queue.Jobs.EnqueueAsync(0, Plain with { Id = "parent" });
        await queue.Jobs.ScheduleAsync("s", "@hourly", new Tick());

        await queue.Test.RunJobsAsync(FromHours(2));

        Assert.That(KeysOf(queue, "remembered/"), Is.EqualTo(["loom/jobs/q/remembered/parent"]));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task At_the_bound_the_oldest_ids_are_forgotten_with_a_warning([Values] bool isWorkflow)
    {
        const int Bound = 256;
        using RecordedLog log = new(LogLevel.Warning);
        await using RunningQueue queue = new(new LoomOptions { QuotaBytes = Bound * 8192 });
        queue.Handler = isWorkflow ? WorkflowAsync : queue.Handler;
        queue.Start(configure: options => options.LoggerFactory = log);

        foreach (int[] some in Enumerable.Range(0, 2 * Bound).Chunk(64))
        {
            await queue.Jobs.EnqueueManyAsync(some, i => Plain with { Id = $"{i}" });
            await queue.Test.RunJobsAsync(FromHours(2));
        }

        Assert.That(KeysOf(queue, "remembered/"), Has.Length.InRange(Bound * 9 / 10, Bound + 64));
        Assert.That(await queue.Jobs.GetAsync("0"), Is.Null);
        Assert.That(await queue.Jobs.GetAsync($"{2 * Bound - 150}"), Is.Not.Null);
        Assert.That(log.Lines, Has.Some.Contain($"may remember {Bound} ids"));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_full_store_still_deletes_a_done_workflow_and_warns_of_its_id()
    {
        using RecordedLog log = new(LogLevel.Warning);
        await using RunningQueue queue = new(new LoomOptions { QuotaBytes = 1 << 20 });
        queue.Handler = WorkflowAsync;
        await queue.Jobs.EnqueueAsync(0, Own);
        await queue.Start(configure: options => options.LoggerFactory = log).Test.RunJobsAsync();
        Assert.That(FillAsync, ErrorCode.IsThrown(LoomErrorCode.NoSpace));

        await queue.Test.RunJobsAsync(FromHours(2));

        Assert.That(await queue.Jobs.GetAsync(Own.Id!), Is.Null);
        Assert.That(log.Lines, Has.Some.Contain("is deleted with its id"));

        async Task FillAsync()
        {
            for (int i = 0; i < 1100; i++)
            {
                await queue.Test.Store.PutAsync($"filler/{i}", new string('x', 1000));
            }
        }
    }

    private static Task WorkflowAsync(JobContext job, CancellationToken token) =>
        job.RunWorkflowAsync(async flow => flow.SetResult(await flow.StepAsync("a", _ => Task.FromResult(1))));

    private static async Task<RunningQueue> DoneAsync(bool isWorkflow, TimeSpan ago)
    {
        RunningQueue queue = new RunningQueue().Start();
        queue.Handler = isWorkflow ? WorkflowAsync : queue.Handler;
        await queue.Jobs.EnqueueAsync(new string('x', 600), Own);
        await queue.Test.RunJobsAsync();
        await queue.Test.RunJobsAsync(ago);
        return queue;
    }

    private static string[] KeysOf(RunningQueue queue, string folder) =>
        [
            .. queue
                .Test.Store.Local()
                .Range(KeyRange.Prefix("loom/jobs/q/" + folder))
                .KeyValues.Select(pair => System.Text.Encoding.UTF8.GetString(pair.Key.Span)),
        ];
}
