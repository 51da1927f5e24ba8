using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static System.TimeSpan;
using static Loom.Jobs.Tests.Steps.StepQueue;

namespace Loom.Jobs.Tests.Steps;

/// <summary>Goal: a handler gets each signal that came in time, and a condition ends when it holds (J11).</summary>
[OnEachStore]
[Needs(Need.Memory)]
public sealed class HandlerTests
{
    [Test]
    public async Task Exactly_the_bids_before_the_close_count_however_late_the_worker_is([Values] bool hasHandler)
    {
        await using StepQueue queue = new() { DoneRetention = FromDays(1) };
        queue["main"] = async job =>
        {
            int sum = 0;
            DateTimeOffset close = job.UtcNow.AddHours(1);
            if (hasHandler)
            {
                using IDisposable bids = job.OnSignal<Purchase>(bid => sum += bid.Amount);
                await job.DelayAsync("close", FromHours(1));
            }

            try
            {
                while (!hasHandler)
                {
                    sum += (await job.WaitForSignalAsync<Purchase>(close - job.UtcNow)).Amount;
                    await job.StepAsync($"thank {sum}", _ => Task.CompletedTask);
                }
            }
            catch (StepFailedException closed) when (closed.IsCausedBy<TimeoutException>())
            {
                // The auction has closed.
            }

            await job.DelayAsync("pause", FromHours(1));
            await queue.Step(job, $"{sum}");
        };
        await queue.BeginAsync();

        await queue.WhilePausedAsync(async () =>
        {
            await queue.Jobs.SignalAsync(Id, new Purchase(1));
            await queue.Jobs.SignalAsync(Id, new Purchase(2));
            await queue.Test.AdvanceAsync(FromHours(2));
            await queue.Jobs.SignalAsync(Id, new Purchase(4));
        });

        await queue.ExpectAsync(JobState.Done, "3", FromHours(2));
    }

    [Test]
    public async Task A_signal_and_the_end_of_a_child_come_in_their_order_however_late_the_worker_is()
    {
        await using StepQueue queue = new() { DoneRetention = FromDays(1) };
        queue["child"] = _ => Task.CompletedTask;
        queue["main"] = async job =>
        {
            int sum = 0;
            job.OnSignal<Purchase>(bid => sum += bid.Amount);
            await job.RaceAsync(
                "sale",
                () => job.CallChildAsync("c", 1, Of("child"), "other"),
                () => job.WaitUntilAsync("sold out", () => sum > 9)
            );
            await queue.Step(job, $"{sum}");
            await job.DelayAsync("pause", FromHours(1));
        };
        await queue.BeginAsync();

        await queue.WhilePausedAsync(async () =>
        {
            await queue.Jobs.SignalAsync(Id, new Purchase(1));
            await queue.Jobs.SignalAsync(Id, new Purchase(2));
            queue.Start(queue: "other");
            await queue.RunAsync();
            await queue.Jobs.SignalAsync(Id, new Purchase(4));
        });

        await queue.ExpectAsync(JobState.Done, "3", FromHours(2));
    }

    [TestCase(2, JobState.Done, "True, close")]
    [TestCase(1, JobState.Done, "False, close")]
    [TestCase(0, JobState.Cancelled, "close")]
    public async Task A_condition_ends_with_its_signal_its_timeout_or_the_cancel(int amount, JobState end, string notes)
    {
        await using StepQueue queue = new() { DoneRetention = FromDays(1) };
        queue["main"] = async job =>
        {
            int sum = 0;
            job.OnSignal<Purchase>(bid => sum += bid.Amount);
            try
            {
                await queue.Step(job, $"{await job.WaitUntilAsync("enough", () => sum >= 3, FromHours(1))}");
            }
            finally
            {
                await queue.CleanUp(job, "close");
            }
        };
        await queue.BeginAsync();

        await queue.Jobs.SignalAsync(Id, new Purchase(1));
        await queue.ExpectAsync(JobState.Waiting, "");
        await (amount == 0 ? queue.Jobs.CancelAsync(Id) : queue.Jobs.SignalAsync(Id, new Purchase(amount)));

        await queue.ExpectAsync(end, notes, FromHours(2));
    }

    [Test]
    public async Task A_queue_lets_the_workflow_take_a_step_for_each_signal()
    {
        await using StepQueue queue = new() { DoneRetention = FromDays(1) };
        queue.Test.KillsWorkerAfterEachStep = true;
        queue["main"] = async job =>
        {
            Queue<Purchase> inbox = [];
            job.OnSignal<Purchase>(inbox.Enqueue);
            while (await job.WaitUntilAsync("purchase", () => inbox.Count > 0, FromHours(1)))
            {
                await queue.Step(job, $"{inbox.Dequeue().Amount}");
            }
        };
        await queue.BeginAsync();

        await queue.Jobs.SignalAsync(Id, new Purchase(1));
        await queue.Jobs.SignalAsync(Id, new Purchase(2));
        await queue.Jobs.SignalAsync(Id, new Purchase(3));

        await queue.ExpectAsync(JobState.Done, "1, 2, 3", FromHours(2));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task An_item_that_comes_during_the_last_call_is_handled_by_the_next_run(
        [Values("step", "child", "step with a time limit", "step with a withdrawal")] string last,
        [Values] bool continues
    )
    {
        await using StepQueue queue = new() { DoneRetention = FromDays(1) };
        queue.Test.KillsWorkerAfterEachStep = true;
        queue["child"] = job => job.StepAsync("pack", _ => PackAsync(job.GetPayload<int>()));
        queue["main"] = async job =>
        {
            Queue<Purchase> inbox = [];
            job.OnSignal<Purchase>(inbox.Enqueue);
            await job.WaitUntilAsync("purchase", () => inbox.Count > 0);
            int item = inbox.Dequeue().Amount;
            Task StepAsync() => job.StepAsync("pack", _ => PackAsync(item));
            await (
                last switch
                {
                    "step" => StepAsync(),
                    "child" => job.CallChildAsync("pack", item, Of("child")),
                    "step with a time limit" => job.RaceAsync("r", StepAsync, () => job.DelayAsync("d", FromDays(1))),
                    _ => job.RaceAsync("r", StepAsync, () => job.WaitForSignalAsync<Withdrawal>(FromDays(1))),
                }
            );
            await (continues ? job.ContinueAsNewAsync("payload") : Task.CompletedTask);
        };
        queue.Broken.Add("pack");
        queue.Start();
        await SendAsync(1);
        await queue.RunAsync();

        await SendAsync(2);
        await SendAsync(3);
        await queue.RunAsync();
        queue.Broken.Clear();

        await queue.ExpectAsync(continues ? JobState.Waiting : JobState.Done, "1, 2, 3", FromHours(1));

        Task PackAsync(int item) => queue.Broken.Count > 0 ? throw new IOException("No box.") : queue.Note($"{item}");

        Task SendAsync(int item) =>
            queue.Jobs.SignalOrEnqueueAsync("payload", Of("main") with { Id = Id }, new Purchase(item));
    }

    [Test]
    public async Task A_wait_beside_a_child_returns_with_the_signals_that_came_before_its_end(
        [Values("delay", "condition", "signal", "timeout")] string wait
    )
    {
        await using StepQueue queue = new();
        queue["child"] = job => job.DelayAsync("month", FromDays(30));
        queue["main"] = async job =>
        {
            int sum = 0;
            job.OnSignal<Purchase>(bid => sum += bid.Amount);
            Task child = job.CallChildAsync("c", 1, Of("child"));
            Task end = wait switch
            {
                "delay" => job.DelayAsync("close", FromHours(1)),
                "condition" => job.WaitUntilAsync("enough", () => sum >= 3),
                _ => job.WaitForSignalAsync<Approval>(FromHours(wait == "signal" ? 9 : 1)),
            };
            await end.ConfigureAwait(
                ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext
            );
            await queue.Step(job, $"{sum}");
            await child;
        };
        await queue.BeginAsync();
        await queue.Jobs.SignalAsync(Id, new Purchase(1));
        await queue.RunAsync();

        await queue.WhilePausedAsync(async () =>
        {
            await queue.Jobs.SignalAsync(Id, new Purchase(2));
            await queue.Test.AdvanceAsync(FromHours(2));
            await queue.Jobs.SignalAsync(Id, new Approval("ann"));
            await queue.Jobs.SignalAsync(Id, new Purchase(4));
        });

        await queue.ExpectAsync(JobState.Waiting, "3", FromHours(1));
    }

    [Test]
    public async Task A_wait_of_no_time_shows_a_signal_that_came_during_the_step_before_it()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            bool isWithdrawn = false;
            job.OnSignal<Withdrawal>(_ => isWithdrawn = true);
            await job.StepAsync("pack", ct => queue.Jobs.SignalAsync(Id, new Withdrawal("ann"), ct));
            await queue.Step(job, $"{await job.WaitUntilAsync("withdrawn", () => isWithdrawn, Zero)}");
        };

        await queue.BeginAsync();

        Assert.That(queue.Notes, Is.EqualTo("True"));
    }

    [Test]
    public async Task A_mistake_with_a_handler_parks_the_job(
        [Values("FormatException", "cannot await it", "second receiver", "TaskCompletionSource")] string error
    )
    {
        await using StepQueue queue = new() { DoneRetention = FromDays(1) };
        queue["main"] = async job =>
        {
            job.OnSignal<Approval>(approval =>
            {
                _ = error == "FormatException" ? throw new FormatException() : queue.Step(job, approval.By);
            });
            await (
                error switch
                {
                    "second receiver" => job.WaitForSignalAsync<Approval>(FromDays(99)),
                    "TaskCompletionSource" => new TaskCompletionSource().Task,
                    _ => job.DelayAsync("month", FromDays(30)),
                }
            );
        };
        await queue.BeginAsync();

        await queue.Jobs.SignalAsync(Id, new Approval("ann"));

        await queue.ExpectAsync(JobState.Parked, "");
        Assert.That((await queue.InfoAsync()).Error, Does.Contain(error));
    }

    [Test]
    public async Task A_retry_waits_again_for_a_condition_that_has_timed_out()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            bool isApproved = false;
            job.OnSignal<Approval>(_ => isApproved = true);
            if (!await job.WaitUntilAsync("approved", () => isApproved, FromHours(1)))
            {
                throw new JobFailedException("Too late.");
            }
        };
        await queue.BeginAsync();

        await queue.ExpectAsync(JobState.Dead, "", FromHours(2));
        await queue.Jobs.RetryAsync(Id);
        await queue.ExpectAsync(JobState.Waiting, "");
        await queue.Jobs.SignalAsync(Id, new Approval("ann"));
        await queue.ExpectAsync(JobState.Done, "");
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Few_large_signals_fill_a_mailbox()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            await job.DelayAsync("pause", FromHours(1));
        };
        await queue.BeginAsync();

        Approval large = new(new string('x', 1_000_000));
        for (int i = 0; i < 8; i++)
        {
            await queue.Jobs.SignalAsync(Id, large);
        }

        Task ninth = queue.Jobs.SignalAsync(Id, large);
        await ninth.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Assert.That((ninth.Exception?.InnerException as LoomException)?.Code, Is.EqualTo(LoomErrorCode.SignalRefused));
        await queue.Jobs.SignalAsync(Id, new Approval("ann"));
    }
}
