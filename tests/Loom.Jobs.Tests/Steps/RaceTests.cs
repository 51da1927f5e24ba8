using Loom.TestNodes;
using NUnit.Framework;
using static System.Threading.Timeout;
using static System.TimeSpan;
using static Loom.Jobs.Tests.Steps.StepQueue;

namespace Loom.Jobs.Tests.Steps;

/// <summary>Goal: <c>Task.WhenAny</c> loses no signal, and never lets a failure or a cancel pass for a success (J12).</summary>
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
            for (int round = 0; ; round++)
            {
                Task<Approval> approval = job.WaitForSignalAsync<Approval>(InfiniteTimeSpan);
                if (await Task.WhenAny(approval, job.DelayAsync($"timer {round}", FromHours(1))) == approval)
                {
                    await queue.Step(job, (await approval).By);
                    return;
                }

                await queue.Step(job, $"remind {round}");
            }
        };
        await queue.BeginAsync();

        await queue.Jobs.PauseAsync();
        await queue.Test.AdvanceAsync(FromMinutes(isInTime ? 50 : 70));
        await queue.Jobs.SignalAsync(Id, new Approval("ann"));
        await queue.Test.AdvanceAsync(FromMinutes(20));
        await queue.Jobs.ResumeAsync();

        Assert.That(
            ((await queue.RunAsync()).State, queue.Notes),
            Is.EqualTo((JobState.Done, isInTime ? "ann" : "remind 0, ann"))
        );
    }

    [Test]
    public async Task A_wait_that_loses_against_a_step_leaves_its_signal_for_the_next()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            Task wait = job.WaitForSignalAsync<Approval>(InfiniteTimeSpan);
            Task send = job.StepAsync("send", _ =>
            {
                job.CommitWithStep(t => queue.Jobs.Signal(t, job.Id, new Approval("ann")));
                return Task.CompletedTask;
            });
            if (await Task.WhenAny(wait, send) == send)
            {
                await job.WaitForSignalAsync<Approval>(InfiniteTimeSpan);
            }
        };
        await Task.WhenAll(Enumerable.Range(0, 100).Select(i => queue.EnqueueAsync(id: $"{i}")));

        await queue.BeginAsync();

        Assert.That((await queue.Jobs.GetStatusAsync()).Waiting, Is.Zero);
    }

    [Test]
    public async Task A_wait_in_a_helper_that_has_lost_takes_no_signal()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            async Task<string> AskAsync() => (await job.WaitForSignalAsync<Approval>(InfiniteTimeSpan)).By;

            await Task.WhenAny(AskAsync(), job.DelayAsync("timer", FromHours(1)));
            await job.DelayAsync("pause", FromHours(1));
            await queue.Step(job, await AskAsync());
        };
        await queue.BeginAsync(advance: FromMinutes(90));

        await queue.Jobs.SignalAsync(Id, new Approval("ann"));

        Assert.That(((await queue.RunAsync(FromHours(1))).State, queue.Notes), Is.EqualTo((JobState.Done, "ann")));
    }

    [TestCase("helper", "pay is broken")]
    [TestCase("bug in a helper", "FormatException")]
    [TestCase("all", "pay is broken")]
    public async Task A_failure_that_wins_a_race_and_is_not_awaited_parks_the_job(string racer, string text)
    {
        await using StepQueue queue = new();
        queue.Broken.Add("pay");
        queue["main"] = async job =>
        {
            async Task PayAsync()
            {
                await job.DelayAsync("think", FromMinutes(1));
                await (racer == "helper" ? queue.Fragile(job, "pay") : throw new FormatException());
            }

            Task pay =
                racer == "all"
                    ? Task.WhenAll(queue.Fragile(job, "pay"), job.DelayAsync("think", FromMinutes(1)))
                    : PayAsync();
            await Task.WhenAny(pay, job.DelayAsync("limit", FromHours(1)));
            await queue.Step(job, "ship");
        };

        JobInfo info = await queue.BeginAsync(advance: FromMinutes(5));

        Assert.That((info.IsParked, queue.Notes), Is.EqualTo((true, "")));
        Assert.That(info.Error, Does.Contain("Await the winner").And.Contain(text));
    }

    [Test]
    public async Task A_helper_that_fails_and_is_never_awaited_fails_the_job()
    {
        await using StepQueue queue = new();
        queue.Broken.Add("pay");
        queue["main"] = async job =>
        {
            async Task PayAsync() => await queue.Fragile(job, "pay");

            _ = PayAsync();
            await job.DelayAsync("pause", FromMinutes(1));
        };

        Assert.That((await queue.BeginAsync(advance: FromMinutes(5))).State, Is.EqualTo(JobState.Dead));
    }

    [Test]
    public async Task A_branch_that_fails_and_lets_the_next_one_begin_is_no_mistake()
    {
        await using StepQueue queue = new();
        queue.Broken.Add("0");
        queue["main"] = async job =>
        {
            using SemaphoreSlim one = new(1);
            async Task BranchAsync(int number)
            {
                await one.WaitAsync();
                try
                {
                    await queue.Fragile(job, $"{number}");
                }
                finally
                {
                    one.Release();
                }
            }

            await Task.WhenAll(Enumerable.Range(0, 3).Select(BranchAsync));
        };

        Assert.That(((await queue.BeginAsync()).State, queue.Notes), Is.EqualTo((JobState.Dead, "1, 2")));
    }

    [Test]
    public async Task A_cancel_is_thrown_by_a_race([Values("step", "helper", "continue", "race")] string next)
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            async Task WaitAsync(int month) => await job.DelayAsync($"month {month}", FromDays(30));

            try
            {
                for (int month = 0; ; month++)
                {
                    Task over = next == "helper" ? WaitAsync(month) : job.DelayAsync($"month {month}", FromDays(30));
                    await Task.WhenAny(over, job.WaitForSignalAsync<Withdrawal>(InfiniteTimeSpan));
                    await (
                        next switch
                        {
                            "continue" => job.ContinueAsNewAsync("payload"),
                            "race" => Task.CompletedTask,
                            _ => queue.Step(job, $"bill {month}"),
                        }
                    );
                }
            }
            catch (JobCanceledException)
            {
                await queue.Step(job, "goodbye", hasUndo: false);
                throw;
            }
        };
        await queue.BeginAsync();

        await queue.Jobs.CancelAsync(Id);

        Assert.That(((await queue.RunAsync()).State, queue.Notes), Is.EqualTo((JobState.Cancelled, "goodbye")));
    }

    [Test]
    public async Task A_foreign_await_parks_the_job_also_while_the_loser_of_a_race_is_open()
    {
        await using StepQueue queue = new(async job =>
        {
            await Task.WhenAny(
                job.DelayAsync("soon", FromMinutes(1)),
                job.WaitForSignalAsync<Approval>(InfiniteTimeSpan)
            );
            await new TaskCompletionSource().Task;
        });

        Assert.That((await queue.BeginAsync(advance: FromMinutes(5))).Error, Does.Contain("no call of its job"));
    }

    [Test]
    public async Task A_helper_in_a_race_cleans_up_after_the_workflow_has_thrown([Values] bool isCancelled)
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            async Task PayAsync()
            {
                try
                {
                    await job.DelayAsync("deposit", FromDays(1));
                }
                finally
                {
                    await queue.Step(job, "refund", hasUndo: false);
                    await queue.Step(job, "tell", hasUndo: false);
                }
            }

            await await Task.WhenAny(PayAsync(), job.DelayAsync("limit", FromHours(1)));
            throw new JobFailedException("Too late.");
        };
        await queue.BeginAsync();

        await (isCancelled ? queue.Jobs.CancelAsync(Id) : Task.CompletedTask);

        JobState end = isCancelled ? JobState.Cancelled : JobState.Dead;
        Assert.That(((await queue.RunAsync(FromHours(2))).State, queue.Notes), Is.EqualTo((end, "refund, tell")));
    }

    [Test]
    public async Task Branches_that_wait_for_a_semaphore_do_not_begin_after_a_cancel()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            using SemaphoreSlim two = new(2);
            async Task BranchAsync(int number)
            {
                await two.WaitAsync();
                try
                {
                    await queue.Step(job, $"vm {number}", hasUndo: false);
                    await job.DelayAsync($"boot {number}", FromHours(1));
                }
                finally
                {
                    two.Release();
                }
            }

            await Task.WhenAll(Enumerable.Range(0, 6).Select(BranchAsync));
        };
        await queue.BeginAsync();

        await queue.Jobs.CancelAsync(Id);

        Assert.That((await queue.RunAsync()).State, Is.EqualTo(JobState.Cancelled));
        Assert.That(queue.Notes.Split(", "), Is.EquivalentTo((string[])["vm 0", "vm 1"]));
    }

    [Test]
    public async Task A_listener_hears_each_signal_after_races_that_it_and_its_waits_have_lost(
        [Values] bool isCancelled
    )
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            TaskCompletionSource enough = new();
            async Task ListenAsync()
            {
                for (int round = 0, heard = 0; heard < 3; round++)
                {
                    Task<Purchase> next = job.WaitForSignalAsync<Purchase>(InfiniteTimeSpan);
                    if (await Task.WhenAny(next, job.DelayAsync($"tick {round}", FromHours(1))) == next)
                    {
                        await queue.Step(job, $"{(await next).Amount}", hasUndo: false);
                        heard++;
                    }
                }

                enough.SetResult();
            }

            await Task.WhenAny(ListenAsync(), job.DelayAsync("first", FromMinutes(1)));
            await enough.Task;
        };
        await queue.BeginAsync(advance: FromMinutes(150));

        for (int amount = 1; amount <= 3 && !isCancelled; amount++)
        {
            await queue.Jobs.SignalAsync(Id, new Purchase(amount));
        }

        await (isCancelled ? queue.Jobs.CancelAsync(Id) : Task.CompletedTask);
        Assert.That(
            ((await queue.RunAsync()).State, queue.Notes),
            Is.EqualTo(isCancelled ? (JobState.Cancelled, "") : (JobState.Done, "1, 2, 3"))
        );
    }

    [Test]
    public async Task A_wait_that_loses_against_a_timer_which_is_already_over_takes_no_signal()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            Task timer = job.DelayAsync("timer", Zero);
            await timer;
            await Task.WhenAny(timer, job.WaitForSignalAsync<Approval>(InfiniteTimeSpan));
            await job.DelayAsync("pause", FromHours(1));
            await job.WaitForSignalAsync<Approval>(InfiniteTimeSpan);
        };
        await queue.BeginAsync();

        await queue.Jobs.SignalAsync(Id, new Approval("ann"));

        Assert.That((await queue.RunAsync(FromMinutes(61))).State, Is.EqualTo(JobState.Done));
    }

    [Test]
    public async Task The_shorter_wait_wins_however_late_the_worker_is([Values] bool isSignal)
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            Task longer = job.DelayAsync("longer", FromMinutes(20));
            Task winner = await Task.WhenAny(
                longer,
                isSignal
                    ? job.WaitForSignalAsync<Approval>(FromMinutes(10))
                    : job.DelayAsync("shorter", FromMinutes(10))
            );
            try
            {
                await winner;
            }
            catch (StepFailedException) { }

            job.SetResult(winner == longer);
        };
        await queue.BeginAsync();

        await queue.Jobs.PauseAsync();
        await queue.Test.AdvanceAsync(FromHours(1));
        await queue.Jobs.ResumeAsync();
        await queue.RunAsync();

        Assert.That((await queue.EndAsync()).GetResult<bool>(), Is.False);
    }

    [Test]
    public async Task A_failure_that_the_workflow_has_no_use_for_does_not_fail_it(
        [Values("loser", "caught with another")] string how
    )
    {
        await using StepQueue queue = new();
        queue.Broken.UnionWith(["a", "b"]);
        queue["main"] = async job =>
        {
            async Task FailAsync(string name, int minutes)
            {
                await job.DelayAsync("before " + name, FromMinutes(minutes));
                await queue.Fragile(job, name);
            }

            Task a = FailAsync("a", 2);
            await (how == "loser" ? Task.WhenAny(a, job.DelayAsync("soon", FromMinutes(1))) : Task.CompletedTask);
            await job.DelayAsync("pause", FromMinutes(5));
            try
            {
                await (how == "loser" ? Task.CompletedTask : Task.WhenAll(FailAsync("b", 1), a));
            }
            catch (StepFailedException) { }
        };

        Assert.That((await queue.BeginAsync(advance: FromMinutes(10))).State, Is.EqualTo(JobState.Done));
    }
}
