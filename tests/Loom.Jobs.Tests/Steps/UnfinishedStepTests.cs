using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static System.TimeSpan;
using static Loom.Jobs.Tests.Steps.StepQueue;

namespace Loom.Jobs.Tests.Steps;

/// <summary>Goal: a step that has begun is finished, undone or reported, however its job ends (J18).</summary>
[OnEachStore]
[Needs(Need.Memory)]
public sealed class UnfinishedStepTests
{
    [TestCase("cancel", JobState.Cancelled)]
    [TestCase("terminate", JobState.Cancelled)]
    [TestCase("deadline", JobState.Dead)]
    [TestCase("race", JobState.Done)]
    [TestCase("caught fan-out", JobState.Done)]
    [TestCase("child", JobState.Done)]
    [TestCase("continued", JobState.Waiting)]
    public async Task A_refund_that_waits_for_its_retry_is_reported_until_a_person_has_seen_to_it(
        string end,
        JobState state
    )
    {
        await using StepQueue queue = new();
        queue["racing"] = RaceAsync;
        queue["main"] = end switch
        {
            "race" => RaceAsync,
            "caught fan-out" => CatchAsync,
            "child" => job => job.CallChildAsync("c", 1, Of("racing")),
            "continued" => ContinueAsync,
            _ => RefundAsync,
        };
        DateTimeOffset? deadline = end == "deadline" ? queue.Test.Time.GetUtcNow().AddHours(1) : null;
        await queue.BeginAsync(new() { Deadline = deadline }, FromHours(2));
        await (
            end switch
            {
                "cancel" => queue.Jobs.CancelAsync(Id),
                "terminate" => queue.Jobs.TerminateAsync(Id, undo: false),
                _ => Task.CompletedTask,
            }
        );

        JobInfo job = await queue.RunAsync(FromDays(10));
        Assert.That((job.State, job.IsHalfDone), Is.EqualTo((state, true)), job.Error);
        Assert.That(job.Error, Does.Contain("'refund' has begun"));
        Assert.That(
            await queue.Jobs.ListAsync(new JobFilter { IsHalfDone = true }).Select(one => one.Id).ToListAsync(),
            Does.Contain(Id)
        );
        Assert.That(Marks(queue), Has.Exactly(1).Items);

        Assert.That(await queue.Jobs.SkipFailedUndoAsync(Id));
        Assert.That(await queue.RunAsync() is { IsHalfDone: false } seen && seen.State == state);
        Assert.That(Marks(queue), Is.Empty);

        static async Task CatchAsync(WorkflowContext job)
        {
            try
            {
                await job.FanOutAsync(
                    "all",
                    () => RefundAsync(job),
                    () => job.WaitForSignalAsync<Approval>(FromHours(1))
                );
            }
            catch (StepFailedException)
            {
                job.SetResult("not approved");
            }
        }

        static async Task ContinueAsync(WorkflowContext job)
        {
            await (job.GetPayload<string>() == "next" ? job.DelayAsync("idle", FromDays(99)) : RaceAsync(job));
            await job.ContinueAsNewAsync("next");
        }
    }

    [Test]
    public async Task The_report_of_a_done_job_expires_with_that_of_a_dead_one()
    {
        await using StepQueue queue = new(RaceAsync);
        await queue.BeginAsync(advance: FromDays(13));

        await queue.Test.RunJobsAsync(FromDays(2));

        Assert.That(Marks(queue), Is.Empty);
    }

    [Test]
    public async Task A_step_is_not_reported_if_it_is_undone_or_declared_harmless(
        [Values("undo", "undo with result", "option")] string declared
    )
    {
        await using StepQueue queue = new();
        Func<CancellationToken, Task<int>> fail = _ => throw new IOException("503");
        queue["main"] = job =>
            declared switch
            {
                "undo" => job.StepAsync("s", fail, _ => queue.Note("undo")),
                "undo with result" => job.StepAsync("s", fail, (_, _) => queue.Note("undo")),
                _ => job.StepAsync("s", fail, new StepOptions { MayStayUnfinished = true }),
            };
        await queue.BeginAsync();

        await queue.Jobs.CancelAsync(Id);

        JobInfo job = await queue.ExpectAsync(JobState.Cancelled, declared == "undo" ? "undo" : "");

        // An undo that takes the result cannot run for a step that has none.
        Assert.That(job.IsHalfDone, Is.EqualTo(declared == "undo with result"));
    }

    [Test]
    public async Task A_step_that_is_stopped_in_its_first_moments_is_reported([Values] bool dies)
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            await queue.Step(job, "first", hasUndo: false);
            await job.StepAsync("refund", token => HangAsync(token));
        };
        Worker first = queue.Start();
        await queue.EnqueueAsync();
        await Wait.UntilAsync(() => queue.Notes == "first, begun", "the step runs");

        if (dies)
        {
            first.Kill();
            queue.Start();
        }

        await queue.Jobs.CancelAsync(Id);

        JobInfo job = await queue.ExpectAsync(JobState.Cancelled, "first, begun", FromMinutes(1));
        Assert.That(job.Error, Does.Contain("'refund' has begun"));

        Task HangAsync(CancellationToken token)
        {
            // This task ends within the cancellation itself, so the worker never sees the step running after it.
            TaskCompletionSource never = new();
            token.Register(() => never.SetCanceled(token));
            _ = queue.Note("begun");
            return never.Task;
        }
    }

    [Test]
    public async Task A_plain_child_that_waits_for_its_retry_is_reported_and_one_that_has_not_begun_is_not(
        [Values] bool begins
    )
    {
        await using StepQueue queue = new(job =>
            job.CallChildAsync("refund", 1, Of("refund") with { Delay = begins ? Zero : FromDays(1) })
        );
        queue.Plain("refund", (_, _) => throw new IOException("503"));
        await queue.BeginAsync();

        await queue.Jobs.CancelAsync(Id);

        Assert.That((await queue.ExpectAsync(JobState.Cancelled, "")).IsHalfDone, Is.EqualTo(begins));
    }

    [Test]
    public async Task A_step_that_ignores_its_token_is_reported_and_does_not_run_beside_itself(
        [Values] bool undoTakesResult
    )
    {
        await using StepQueue queue = new();
        TaskCompletionSource<int> bank = new();
        queue["main"] = job =>
            undoTakesResult
                ? job.StepAsync("charge", _ => ChargeAsync(), (_, _) => queue.Note("refund"))
                : job.StepAsync("charge", _ => ChargeAsync(), _ => queue.Note("refund"));
        queue.Start(options => options.DrainTimeout = Zero);
        await queue.EnqueueAsync();
        await Wait.UntilAsync(() => queue.Notes == "charge", "the step runs");

        await queue.Jobs.CancelAsync(Id);

        JobInfo job = await queue.ExpectAsync(JobState.Cancelled, undoTakesResult ? "charge" : "charge, refund");
        Assert.That(job.IsHalfDone);

        async Task<int> ChargeAsync()
        {
            await queue.Note("charge");
            return await bank.Task;
        }
    }

    [Test]
    public async Task Reports_of_earlier_runs_outlast_a_retry()
    {
        await using StepQueue queue = new();
        queue.Broken.Add("mail");
        queue["main"] = async job =>
        {
            string run = job.GetPayload<string>();
            if (run == "last")
            {
                await queue.Fragile(job, "mail");
                return;
            }

            await job.RaceAsync(
                "r",
                () => job.StepAsync(run, _ => throw new IOException("503")),
                () => job.DelayAsync("limit", FromHours(1))
            );
            await job.ContinueAsNewAsync(run == "payload" ? "second" : "last");
        };
        await queue.BeginAsync(advance: FromHours(2));
        queue.Broken.Clear();

        await queue.Jobs.RetryAsync(Id);

        Assert.That(
            (await queue.ExpectAsync(JobState.Done, "mail")).Error,
            Does.Contain("'payload'").And.Contain("'second'")
        );
    }

    [Test]
    public async Task A_retry_finishes_the_step_and_clears_the_report()
    {
        await using StepQueue queue = new(RefundAsync);
        await queue.BeginAsync();
        await queue.Jobs.CancelAsync(Id);
        await queue.RunAsync();

        queue["main"] = job => queue.Step(job, "refund", hasUndo: false);
        await queue.Jobs.RetryAsync(Id);

        Assert.That((await queue.ExpectAsync(JobState.Done, "refund")).IsHalfDone, Is.False);
        Assert.That(Marks(queue), Is.Empty);
    }

    private static Task RefundAsync(WorkflowContext job) => job.StepAsync("refund", _ => throw new IOException("503"));

    private static Task<RaceWinner> RaceAsync(WorkflowContext job) =>
        job.RaceAsync("r", () => RefundAsync(job), () => job.DelayAsync("limit", FromHours(1)));

    /// <summary>Returns the keys that the alert counts.</summary>
    private static string[] Marks(StepQueue queue) =>
        Array.FindAll(queue.Keys, key => key.Contains("/awaits-undo/", StringComparison.Ordinal));
}
