using Loom.Store.Tests;
using Loom.TestSupport;
using NUnit.Framework;
using static System.TimeSpan;

namespace Loom.Jobs.Tests.Steps;

/// <summary>Goal: each run of a handler takes the same way, or the log says that it has not.</summary>
public sealed class ReplayTests
{
    [Test]
    public async Task A_race_has_the_same_winner_in_each_run()
    {
        await using StepQueue queue = new();
        TaskCompletionSource decided = new(TaskCreationOptions.RunContinuationsAsynchronously);
        queue["main"] = async (job, _) =>
        {
            Task slow = job.StepAsync("a slow one", _ => decided.Task);
            Task fast = job.StepAsync("fast", _ => Task.CompletedTask);
            Task signal = job.WaitForSignalAsync<int>("a late signal", FromDays(9));
            await queue.Note(await Task.WhenAny(signal, slow, fast) == fast ? "fast" : "other");
            decided.TrySetResult();
            await job.DelayAsync("pause", FromDays(1));
        };

        await queue.BeginAsync();
        await queue.Jobs.SignalAsync(StepQueue.Id, "a late signal", 1);
        await queue.RunAsync(FromDays(1));

        Assert.That((queue.Notes, (await queue.InfoAsync()).State), Is.EqualTo(("fast, fast, fast", JobState.Done)));
    }

    [Test]
    public async Task A_race_keeps_its_winner_although_the_handler_awaits_something_else_before_it(
        [Values] bool isCancelled
    )
    {
        await using StepQueue queue = new();
        queue["main"] = async (job, ct) =>
        {
            Task approval = job.WaitForSignalAsync<bool>("approve", FromDays(9));
            Task timer = job.DelayAsync("timer", FromDays(1));
            await Task.Delay(50, ct);
            await queue.Step(job, await Task.WhenAny(approval, timer) == approval ? "ship" : "escalate");
            await job.DelayAsync("close", FromDays(2));
        };
        await queue.BeginAsync(advance: FromDays(1));
        await Wait.UntilAsync(async () =>
            (await queue.RunAsync()).WaitDescription is not null && queue.Notes == "escalate"
        );

        await queue.Jobs.SignalAsync(StepQueue.Id, "approve", true);
        await queue.Test.RunJobsAsync();
        Assert.That(!isCancelled || await queue.Jobs.CancelAsync(StepQueue.Id));
        await Wait.UntilAsync(async () => (await queue.RunAsync(FromDays(1))).EndedAt is not null);

        Assert.That(queue.Notes, Is.EqualTo(isCancelled ? "escalate, undo escalate" : "escalate"));
    }

    [Test]
    public async Task A_race_keeps_its_winner_although_the_handler_asks_for_the_winner_late([Values] bool isEarly)
    {
        await using StepQueue queue = new();
        queue["main"] = async (job, ct) =>
        {
            Task limit = job.DelayAsync("limit", FromDays(1));
            await Task.Delay(20, ct);
            Task approval = job.WaitForSignalAsync<bool>("approve", FromDays(9));
            await queue.Step(job, await Task.WhenAny(approval, limit) == approval ? "ship" : "refund");
            await job.DelayAsync("close", FromDays(2));
        };
        await queue.EnqueueAsync();
        await (isEarly ? queue.Jobs.SignalAsync(StepQueue.Id, "approve", true) : Task.CompletedTask);
        queue.Start();
        await Wait.UntilAsync(async () => (await queue.Jobs.ListStepsAsync(StepQueue.Id)).Count >= 2);
        await queue.Jobs.SignalAsync(StepQueue.Id, "approve", true);
        await queue.RunAsync(FromSeconds(1));
        await Wait.UntilAsync(async () => (await queue.RunAsync()).WaitDescription?.Contains("close") == true);

        await Wait.UntilAsync(async () => (await queue.RunAsync(FromDays(1))).EndedAt is not null);

        Assert.That(queue.Notes, Is.EqualTo("ship"));
    }

    [Test]
    public async Task A_handler_that_passes_over_a_recorded_step_is_logged([Values] bool isRandom)
    {
        await using StepQueue queue = new();
        queue["main"] = async (job, _) =>
        {
            await queue.Step(job, isRandom ? $"charge {Guid.NewGuid()}" : "charge");
            await job.DelayAsync("pause", FromDays(1));
        };
        using RecordedLog log = new(Microsoft.Extensions.Logging.LogLevel.Warning);
        queue.Start(options => options.LoggerFactory = log);
        await queue.EnqueueAsync();

        await queue.RunAsync(FromDays(1));

        Assert.That(log.Lines.Count(line => line.Contains("without the step 'charge")), Is.EqualTo(isRandom ? 1 : 0));
    }
}
