using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static System.TimeSpan;
using static Loom.Jobs.Tests.Steps.StepQueue;

namespace Loom.Jobs.Tests.Steps;

/// <summary>Goal: a stopped branch learns what its steps have done, and loses by time alone (J13).</summary>
[OnEachStore]
[Needs(Need.Memory)]
public sealed class StoppedBranchTests
{
    [Test]
    public async Task A_step_that_still_succeeds_returns_so_that_its_saga_refunds()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            await job.RaceAsync(
                "r",
                () => job.WaitForSignalAsync<Approval>(FromDays(99)),
                async () =>
                {
                    await job.StepAsync("withdraw", async token =>
                    {
                        await queue.Note("withdraw");
                        await JobTesting.CancelledAsync(token);
                    });
                    try
                    {
                        await queue.Step(job, "deposit");
                    }
                    catch (JobCanceledException)
                    {
                        await queue.CleanUp(job, "refund");
                        throw;
                    }
                }
            );
            await job.DelayAsync("pause", FromHours(1));
        };
        queue.Start();
        await queue.EnqueueAsync();
        await Wait.UntilAsync(() => queue.Notes == "withdraw", "the step runs");

        await queue.Jobs.SignalAsync(Id, new Approval("ann"));
        await queue.RunAsync();

        await queue.ExpectAsync(JobState.Done, "withdraw, refund", FromHours(1));
    }

    [Test]
    public async Task A_loser_that_cannot_clean_up_parks_the_job_until_it_makes_its_own_wait()
    {
        await using StepQueue queue = new();
        bool isMended = false;
        queue["main"] = async job =>
        {
            Task? shared = isMended ? null : job.WaitForSignalAsync<Approval>(FromDays(99));
            await job.RaceAsync(
                "r",
                async () =>
                {
                    await queue.Fragile(job, "reserve");
                    try
                    {
                        await (shared ?? job.WaitForSignalAsync<Approval>(FromDays(99)));
                    }
                    finally
                    {
                        await queue.CleanUp(job, "release");
                    }
                },
                () => job.DelayAsync("limit", FromHours(1))
            );
        };
        await queue.BeginAsync();

        await queue.ExpectAsync(JobState.Parked, "reserve", FromHours(1));

        isMended = true;
        await queue.Jobs.RetryAsync(Id);
        await queue.ExpectAsync(JobState.Done, "reserve, release");
    }

    [Test]
    public async Task The_cancel_of_a_loser_does_not_cancel_the_job()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            await queue.Step(job, "charge");
            Task? wait = null;
            await job.RaceAsync(
                "r",
                () => wait = job.WaitForSignalAsync<Approval>(FromDays(99)),
                () => job.DelayAsync("limit", FromHours(1))
            );
            await wait!;
        };
        await queue.BeginAsync();

        await queue.ExpectAsync(JobState.Parked, "charge", FromHours(1));
    }

    [Test]
    public async Task A_late_signal_loses_against_the_timeout_of_another_wait()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            await job.RaceAsync(
                "r",
                () => job.WaitForSignalAsync<Approval>(FromDays(99)),
                () => job.WaitForSignalAsync<Withdrawal>(FromHours(1))
            );
        };
        await queue.BeginAsync();

        await queue.WhilePausedAsync(async () =>
        {
            await queue.Test.AdvanceAsync(FromHours(2));
            await queue.Jobs.SignalAsync(Id, new Approval("ann"));
        });

        await queue.ExpectAsync(JobState.Dead, "");
    }

    [Test]
    public async Task An_early_signal_wins_from_behind_a_delay()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            RaceWinner winner = await job.RaceAsync(
                "r",
                async () =>
                {
                    await job.DelayAsync("first", FromMinutes(5));
                    await job.WaitForSignalAsync<Approval>(FromDays(99));
                },
                () => job.DelayAsync("limit", FromHours(1))
            );
            await queue.Step(job, $"{winner.Index}");
        };
        await queue.BeginAsync();

        await queue.WhilePausedAsync(async () =>
        {
            await queue.Jobs.SignalAsync(Id, new Approval("ann"));
            await queue.Test.AdvanceAsync(FromHours(2));
        });

        await queue.ExpectAsync(JobState.Done, "0");
    }

    [Test]
    public async Task An_unread_signal_does_not_let_a_timeout_overtake_a_delay()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            await Task.WhenAll(
                job.DelayAsync("other", FromMinutes(5)),
                job.RaceAsync(
                    "r",
                    () => job.DelayAsync("limit", FromHours(1)),
                    () => job.WaitForSignalAsync<Withdrawal>(FromHours(2))
                )
            );
        };
        await queue.BeginAsync();

        await queue.WhilePausedAsync(async () =>
        {
            await queue.Jobs.SignalAsync(Id, new Approval("ann"));
            await queue.Test.AdvanceAsync(FromHours(3));
        });

        await queue.ExpectAsync(JobState.Done, "");
    }
}
