using Loom.Core.Tests.Records;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static System.TimeSpan;
using static Loom.Jobs.Tests.Steps.StepQueue;

namespace Loom.Jobs.Tests.Steps;

/// <summary>Goal: a job that waits costs its worker nothing, and no signal is lost or used twice.</summary>
[OnEachStore]
[Needs(Need.Memory)]
public sealed class WaitTests
{
    private static async Task AwaitApprovalAsync(WorkflowContext job) =>
        job.SetResult((await job.WaitForSignalAsync<Approval>(FromDays(3))).By);

    [Test]
    public async Task A_job_of_three_days_costs_a_test_a_few_writes_and_leaves_nothing()
    {
        await using StepQueue queue = new(job => job.DelayAsync("pause", FromDays(3)));

        JobInfo waiting = await queue.BeginAsync(advance: FromDays(3) - FromSeconds(1));
        Assert.That((waiting.State, waiting.WaitDescription), Is.EqualTo((JobState.Waiting, "sleep 'pause'")));
        JobInfo done = await queue.RunAsync(FromSeconds(1));

        Assert.That((done.State, done.Attempts, done.EndedAt), Is.EqualTo((JobState.Done, 1, waiting.DueAt)));
        Assert.That((await queue.Test.Store.GetInfoAsync()).Revision.Number, Is.LessThan(30));
        await queue.Test.RunJobsAsync(FromDays(8));
        Assert.That(queue.Keys, Is.Empty);
    }

    [Test]
    public async Task A_handler_goes_on_after_it_has_caught_the_first_of_two_timeouts()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            await CatchAsync(Task.WhenAll(AwaitApprovalAsync(job), job.WaitForSignalAsync<Withdrawal>(FromDays(4))));
            await queue.Step(job, "escalate");
        };

        Assert.That((await queue.BeginAsync(advance: FromDays(4))).State, Is.EqualTo(JobState.Done));
    }

    [Test]
    public async Task The_timeout_of_a_loser_stops_nothing()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            await job.RaceAsync(
                "r",
                () => job.WaitForSignalAsync<Approval>(FromDays(2)),
                () => job.DelayAsync("usual", FromDays(1))
            );
            await job.DelayAsync("pause", FromDays(2));
            await queue.Step(job, "ship");
        };

        Assert.That((await queue.BeginAsync(advance: FromDays(3))).State, Is.EqualTo(JobState.Done));
    }

    [Test]
    public async Task A_wait_until_a_date_is_replayed_after_that_date()
    {
        await using StepQueue queue = new();
        DateTimeOffset date = queue.Test.Time.GetUtcNow().AddDays(1);
        queue["main"] = async job =>
        {
            await job.DelayAsync("until", date - job.UtcNow);
            await job.DelayAsync("pause", FromDays(1));
        };

        Assert.That((await queue.BeginAsync(advance: FromDays(2))).State, Is.EqualTo(JobState.Done));
    }

    [Test]
    public async Task A_signal_right_before_a_write_of_the_worker_is_not_missed([Range(1, 3)] int write)
    {
        await using StepQueue queue = new();
        using CancellationTokenSource stop = new();
        int writes = 0;

        // The worker claims the job, records its wait, and parks it.
        ILoomReplica worker = OtherProcess.Of(queue.Test.Store, call =>
        {
            if (call == nameof(ILoomReplica.TransactAsync) && ++writes == write)
            {
                Shop.Outside(async () => await queue.Jobs.SignalAsync(Id, new Approval("yes")));
            }
        });
        await queue.EnqueueAsync();

        Task working = worker
            .Jobs("q")
            .RunWorkerAsync((job, _) => job.RunWorkflowAsync(AwaitApprovalAsync), stop.Token);

        Assert.That((await queue.EndAsync()).GetResult<string>(), Is.EqualTo("yes"));
        await stop.CancelAsync();
        await working;
    }

    [Test]
    public async Task A_timeout_that_is_not_caught_fails_the_job_for_good_and_a_retry_waits_again()
    {
        await using StepQueue queue = new(AwaitApprovalAsync);

        JobInfo dead = await queue.BeginAsync(advance: FromDays(3));
        Assert.That(dead.State, Is.EqualTo(JobState.Dead));
        Assert.That(dead.Error, Does.Contain("No signal").And.Contain("3.00:00:00"));

        await queue.Jobs.RetryAsync(Id);
        await queue.RunAsync(FromDays(2));
        await queue.Jobs.SignalAsync(Id, new Approval("late"));
        Assert.That((await queue.EndAsync()).GetResult<string>(), Is.EqualTo("late"));
    }

    [Test]
    public async Task A_signal_and_a_cancel_commit_with_the_senders_records_or_not_at_all()
    {
        await using StepQueue queue = new(AwaitApprovalAsync);
        await queue.EnqueueAsync(id: "old");
        await queue.BeginAsync();
        async Task SendAsync(string id) =>
            await queue.Test.Store.CommitAsync(t =>
            {
                t.Put("approved", id);
                t.Cancel(queue.Jobs, "old");
                t.Signal(queue.Jobs, id, new Approval("ann"));
                t.Signal(queue.Jobs, id, new Purchase(1));
            });

        await RefusedAsync(() => SendAsync("unknown"), "no such job");
        Assert.That(
            (queue.Test.Store.Local().Get("approved"u8.ToArray()), (await queue.InfoAsync("old")).EndsAs),
            Is.EqualTo((default(KeyValue), default(JobState?)))
        );
        await SendAsync(Id);

        Assert.That((await queue.EndAsync()).GetResult<string>(), Is.EqualTo("ann"));
        Assert.That((await queue.EndAsync("old")).Info.State, Is.EqualTo(JobState.Cancelled));
    }

    [Test]
    public async Task A_signal_reaches_a_job_whose_other_step_still_runs()
    {
        await using StepQueue queue = new();
        TaskCompletionSource heard = new(TaskCreationOptions.RunContinuationsAsynchronously);
        queue["main"] = async job =>
        {
            Task work = job.StepAsync("work", _ => heard.Task);
            await AwaitApprovalAsync(job);
            heard.TrySetResult();
            await work;
        };
        queue.Start();
        await queue.EnqueueAsync();
        await Wait.UntilAsync(async () => (await queue.Jobs.ListStepsAsync(Id)).Count == 1, "the wait has begun");

        await queue.Jobs.SignalAsync(Id, new Approval("ann"));

        Assert.That((await queue.EndAsync()).GetResult<string>(), Is.EqualTo("ann"));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task No_signal_is_lost_that_races_with_the_job_leaving_its_worker()
    {
        await using StepQueue queue = new(AwaitApprovalAsync);
        queue.Start();
        queue.Start();

        await Parallel.ForAsync(0, 300, async (number, ct) =>
        {
            await queue.EnqueueAsync(id: $"{number}");
            for (int pause = number % 12; pause > 0; pause--)
            {
                await queue.Test.Store.PutAsync($"pause/{number}", pause, cancellationToken: ct);
            }

            await queue.Jobs.SignalAsync($"{number}", new Approval($"v{number}"), ct);
            Assert.That((await queue.EndAsync($"{number}")).GetResult<string>(), Is.EqualTo($"v{number}"));
        });
    }

    [Test]
    public async Task A_job_that_waits_has_no_place_and_no_share_of_a_limit_and_keeps_its_order()
    {
        await using StepQueue queue = new(AwaitApprovalAsync);
        queue["plain"] = job => queue.Note(job.Id);
        await queue.Jobs.SetConcurrencyLimitAsync(1);
        StepQueue.Worker first = queue.Start(options => options.MaxConcurrency = 1);
        JobOptions tenant = new() { ConcurrencyKey = "tenant" };
        await queue.EnqueueAsync(tenant with { OrderKey = "c7" });
        await queue.RunAsync();

        await queue.EnqueueAsync(tenant with { OrderKey = "c7", Kind = "plain" }, "delete c7");
        await queue.EnqueueAsync(tenant with { OrderKey = "c8", Kind = "plain" }, "create c8");
        await queue.RunAsync();
        await first.StopAsync();
        queue.Start();
        await queue.RunAsync();
        Assert.That(queue.Notes, Is.EqualTo("create c8"));

        await queue.Jobs.SignalAsync(Id, new Approval("ann"));
        Assert.That(((await queue.RunAsync()).State, queue.Notes), Is.EqualTo((JobState.Done, "create c8, delete c7")));
    }

    [Test]
    public async Task The_worker_keeps_nothing_of_a_handler_that_waits()
    {
        await using StepQueue queue = new();
        WeakReference? state = null;
        queue["main"] = async job =>
        {
            object own = new();
            state = new(own);
            await AwaitApprovalAsync(job);
            GC.KeepAlive(own);
        };

        await queue.BeginAsync();

        await Wait.UntilAsync(() =>
        {
            GC.Collect();
            return !state!.IsAlive;
        });
    }

    private static async Task RefusedAsync(Func<Task> send, string why)
    {
        LoomException refusal = (await Assert.CatchAsync<LoomException>(async () => await send()))!;
        Assert.That(refusal.Code, Is.EqualTo(LoomErrorCode.SignalRefused));
        Assert.That(refusal.Message, Does.Contain(why));
    }

    private static async Task CatchAsync(Task waits)
    {
        try
        {
            await waits;
        }
        catch (StepFailedException) { }
    }
}
