using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static System.TimeSpan;
using static Loom.Jobs.Tests.Steps.StepQueue;

namespace Loom.Jobs.Tests.Steps;

/// <summary>Goal: a race stops its losers, undoes only what it interrupts, loses no signal, and throws a failure or a cancel (J12, J13).</summary>
[OnEachStore]
[Needs(Need.Memory)]
public sealed class RaceTests
{
    [Test]
    public async Task A_signal_that_was_sent_in_time_wins_against_a_timer_however_late_the_worker_is(
        [Values] bool isInTime
    )
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            if (
                (
                    await job.RaceAsync(
                        "r",
                        () => job.WaitForSignalAsync<Approval>(FromDays(99)),
                        () => job.DelayAsync("limit", FromHours(1))
                    )
                ).Index == 1
            )
            {
                await queue.Step(job, "remind");
                await job.WaitForSignalAsync<Approval>(FromDays(99));
            }
        };
        await queue.BeginAsync();

        await queue.WhilePausedAsync(async () =>
        {
            await queue.Test.AdvanceAsync(FromMinutes(isInTime ? 50 : 70));
            await queue.Jobs.SignalAsync(Id, new Approval("ann"));
            await queue.Test.AdvanceAsync(FromMinutes(20));
        });

        await queue.ExpectAsync(JobState.Done, isInTime ? "" : "remind");
    }

    [Test]
    public async Task A_wait_that_loses_against_a_step_leaves_its_signal_for_the_next()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            Task SendAsync(CancellationToken _)
            {
                job.CommitWithStep(t => t.Signal(t.Reads.Store.Jobs("q"), job.Id, new Approval("ann")));
                return Task.CompletedTask;
            }

            if (
                (
                    await job.RaceAsync(
                        "r",
                        () => job.WaitForSignalAsync<Approval>(FromDays(99)),
                        () => job.StepAsync("send", SendAsync)
                    )
                ).Index == 1
            )
            {
                await job.WaitForSignalAsync<Approval>(FromDays(99));
            }
        };
        await Task.WhenAll(Enumerable.Range(0, 100).Select(i => queue.EnqueueAsync(id: $"{i}")));

        await queue.BeginAsync();

        Assert.That(await queue.Jobs.ListAsync(JobState.Done).CountAsync(), Is.EqualTo(101));
    }

    [Test]
    public async Task The_shorter_wait_wins_however_late_the_worker_is([Values] bool isSignal)
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            RaceWinner winner = await job.RaceAsync(
                "r",
                () => job.DelayAsync("limit", FromHours(1)),
                () =>
                    isSignal
                        ? job.WaitForSignalAsync<Approval>(FromMinutes(10))
                        : job.DelayAsync("shorter", FromMinutes(10))
            );
            await queue.Step(job, $"{winner.Index}");
        };
        await queue.BeginAsync();

        await queue.WhilePausedAsync(() => queue.Test.AdvanceAsync(FromHours(2)));

        await queue.ExpectAsync(isSignal ? JobState.Dead : JobState.Done, isSignal ? "" : "1");
    }

    [Test]
    public async Task A_declined_card_ships_nothing_until_a_retry()
    {
        await using StepQueue queue = new();
        queue.Broken.Add("pay");
        queue["main"] = async job =>
        {
            await job.RaceAsync("r", () => queue.Fragile(job, "pay"), () => job.DelayAsync("limit", FromHours(1)));
            await queue.Step(job, "ship");
        };
        await queue.BeginAsync();

        await queue.ExpectAsync(JobState.Dead, "");
        queue.Broken.Clear();
        await queue.Jobs.RetryAsync(Id);
        await queue.ExpectAsync(JobState.Done, "pay, ship");
    }

    [Test]
    [CountsRuns]
    public async Task The_open_step_of_a_loser_is_undone_before_its_clean_up_and_what_it_has_finished_stands(
        [Values] bool kills
    )
    {
        await using StepQueue queue = new();
        queue.Test.KillsWorkerAfterEachStep = kills;
        bool isDown = true;
        queue["child"] = job => queue.Step(job, "reserve");
        queue["main"] = async job =>
        {
            await job.RaceAsync("r", PayAsync, () => job.DelayAsync("limit", FromHours(1)));
            await queue.Step(job, "pay by B");
            await job.DelayAsync("later", FromDays(1));

            async Task PayAsync()
            {
                await job.CallChildAsync("reserve", 1, Of("child"));
                job.CommitWithCompletion(_ => queue.Note("reserved"));
                try
                {
                    await job.StepAsync(
                        "A",
                        _ => isDown ? throw new IOException() : queue.Note("pay by A"),
                        _ => queue.Note("undo A")
                    );
                }
                finally
                {
                    await queue.CleanUp(job, "close");
                }
            }
        };
        await queue.BeginAsync(advance: FromMinutes(61));

        isDown = false;

        await queue.ExpectAsync(JobState.Done, "reserve, undo A, close, pay by B, reserved", FromHours(24));
    }

    [Test]
    public async Task A_running_step_of_a_loser_ends_before_its_clean_up()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            await job.RaceAsync(
                "r",
                () => job.WaitForSignalAsync<Approval>(FromDays(99)),
                async () =>
                {
                    try
                    {
                        await job.StepAsync("pay", PayAsync, _ => queue.Note("undo"));
                    }
                    finally
                    {
                        await queue.CleanUp(job, "close");
                    }
                }
            );
        };
        queue.Start();
        await queue.EnqueueAsync();
        await Wait.UntilAsync(() => queue.Notes == "begun", "the step runs");

        await queue.Jobs.SignalAsync(Id, new Approval("ann"));

        await queue.ExpectAsync(JobState.Done, "begun, interrupted, undo, close");

        async Task PayAsync(CancellationToken token)
        {
            await queue.Note("begun");
            await JobTesting.CancelledAsync(token);
            await queue.Note("interrupted");
            token.ThrowIfCancellationRequested();
        }
    }

    [Test]
    public async Task A_failed_undo_of_a_loser_holds_the_job_until_it_is_retried_or_skipped([Values] bool skips)
    {
        await using StepQueue queue = new();
        queue.Broken.Add("undo b");
        queue["main"] = async job =>
        {
            await queue.Step(job, "first");
            await job.RaceAsync(
                "r",
                async () =>
                {
                    await queue.Step(job, "a");
                    await job.StepAsync(
                        "b",
                        _ => throw new IOException("down"),
                        _ => queue.Broken.Count > 0 ? throw new JobFailedException("no") : queue.Note("undo b")
                    );
                },
                () => job.DelayAsync("limit", FromHours(1))
            );
            await queue.Step(job, "next");
        };
        await queue.BeginAsync();

        await queue.ExpectAsync(JobState.Dead, "first, a", FromHours(1000));

        queue.Broken.Clear();
        Assert.That(await (skips ? queue.Jobs.SkipFailedUndoAsync(Id) : queue.Jobs.RetryAsync(Id)));
        await queue.ExpectAsync(JobState.Done, skips ? "first, a, next" : "first, a, undo b, next");
    }

    [Test]
    public async Task A_payment_that_ends_just_after_the_limit_is_either_seen_or_refunded([Values] bool hasUndo)
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            string? payment = null;
            await job.RaceAsync(
                "r",
                async () =>
                    payment = await job.StepAsync("charge", ChargeAsync, hasUndo ? _ => queue.Note("refund") : null!),
                () => job.WaitForSignalAsync<Withdrawal>(FromDays(1))
            );
            await queue.Step(job, payment is null ? "sorry" : "ship", hasUndo: false);

            // The replay after this must take the same path.
            await job.DelayAsync("later", FromHours(1));
        };
        queue.Start();
        await queue.EnqueueAsync();
        await Wait.UntilAsync(() => queue.Notes == "charge", "the step runs");

        await queue.Jobs.SignalAsync(Id, new Withdrawal("ann"));

        JobInfo done = await queue.ExpectAsync(
            JobState.Done,
            hasUndo ? "charge, refund, sorry" : "charge, ship",
            FromHours(1)
        );
        Assert.That(done.IsHalfDone, Is.False);

        async Task<string> ChargeAsync(CancellationToken token)
        {
            await queue.Note("charge");
            await JobTesting.CancelledAsync(token);
            return "payment-1";
        }
    }

    [Test]
    public async Task What_an_endless_loop_has_booked_stands_until_the_job_is_undone([Values] bool cancels)
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            await job.RaceAsync("r", BookAsync, () => job.DelayAsync("end", FromHours(36)));
            await queue.Step(job, "invoice", hasUndo: false);
            await job.DelayAsync("later", FromDays(1));

            async Task BookAsync()
            {
                for (int day = 1; ; day++)
                {
                    await queue.Step(job, $"book {day}");
                    await job.DelayAsync($"day {day}", FromDays(1));
                }
            }
        };
        await queue.BeginAsync(advance: FromHours(37));

        if (cancels)
        {
            await queue.Jobs.CancelAsync(Id);
        }

        await queue.ExpectAsync(
            cancels ? JobState.Cancelled : JobState.Done,
            "book 1, book 2, invoice" + (cancels ? ", undo book 2, undo book 1" : ""),
            FromHours(23.5)
        );
    }

    [Test]
    public async Task A_cancel_is_thrown_by_a_race_after_its_branches_have_cleaned_up()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            try
            {
                await job.RaceAsync(
                        "r",
                        async () =>
                        {
                            try
                            {
                                await job.WaitForSignalAsync<Approval>(FromDays(99));
                            }
                            finally
                            {
                                await queue.CleanUp(job, "inner");
                            }
                        },
                        () => job.DelayAsync("limit", FromHours(1))
                    )
                    .ConfigureAwait(false);
                await queue.Step(job, "bill");
            }
            finally
            {
                await queue.CleanUp(job, "outer");
            }
        };
        await queue.BeginAsync();

        await queue.Jobs.CancelAsync(Id);

        await queue.ExpectAsync(JobState.Cancelled, "inner, outer");
    }

    [Test]
    public async Task A_bug_in_one_branch_undoes_no_other()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            await job.RaceAsync(
                "r",
                async () =>
                {
                    await queue.Step(job, "a");
                    await job.WaitForSignalAsync<Approval>(FromDays(99));
                },
                async () =>
                {
                    await job.DelayAsync("think", FromHours(1));
                    throw new FormatException();
                }
            );
        };
        await queue.BeginAsync();

        await queue.ExpectAsync(JobState.Parked, "a", FromHours(2));
        Assert.That((await queue.RunAsync()).Error, Does.Contain("FormatException"));
    }

    [Test]
    public async Task A_step_that_a_loser_is_refused_parks_the_job_until_it_is_a_clean_up()
    {
        await using StepQueue queue = new();
        bool isMended = false;
        queue["main"] = async job =>
        {
            await job.RaceAsync(
                "r",
                async () =>
                {
                    try
                    {
                        await job.WaitForSignalAsync<Approval>(FromDays(99));
                    }
                    finally
                    {
                        await (isMended ? queue.CleanUp(job, "release") : queue.Step(job, "release"));
                    }
                },
                () => job.DelayAsync("limit", FromHours(1))
            );
        };
        await queue.BeginAsync();

        await queue.ExpectAsync(JobState.Parked, "", FromHours(2));
        Assert.That((await queue.RunAsync()).Error, Does.Contain("put it into job.CleanUpAsync"));

        isMended = true;
        await queue.Jobs.RetryAsync(Id);
        await queue.ExpectAsync(JobState.Done, "release");
    }

    [Test]
    public async Task A_foreign_await_after_a_race_parks_the_job()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            await job.RaceAsync(
                "r",
                () => job.WaitForSignalAsync<Approval>(FromDays(99)),
                () => job.DelayAsync("limit", FromHours(1))
            );
            await new TaskCompletionSource().Task;
        };
        await queue.BeginAsync();

        await queue.ExpectAsync(JobState.Parked, "", FromHours(2));
        Assert.That((await queue.RunAsync()).Error, Does.Contain("no call of its job"));
    }
}
