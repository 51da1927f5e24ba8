using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static System.TimeSpan;

namespace Loom.Jobs.Tests.Steps;

/// <summary>Goal: a step is recorded once, with its own attempts and result.</summary>
[OnEachStore]
[Needs(Need.Memory)]
public sealed class StepTests
{
    [Test]
    public async Task A_finished_step_gives_its_result_after_a_takeover_and_commits_its_records_once()
    {
        await using StepQueue queue = new();
        queue.Test.KillsWorkerAfterEachStep = true;
        int runs = 0;
        queue["main"] = async job =>
        {
            int sum = 0;
            runs++;
            foreach (int number in (int[])[1, 2, 3])
            {
                sum += await job.StepAsync($"add/{number}", async _ =>
                {
                    await queue.Note($"add {number}");
                    job.CommitWithStep(async t => await t.UpdateAsync<int>("count", count => count + 1));
                    return number;
                });
            }

            job.SetResult(sum);
        };

        await queue.BeginAsync(new() { MaxAttempts = 1 });

        Assert.That((await queue.EndAsync()).GetResult<int>(), Is.EqualTo(6));
        Assert.That((queue.Notes, runs), Is.EqualTo(("add 1, add 2, add 3", 4)));
        Assert.That(await queue.Test.Store.GetAsync<int>("count"), Is.EqualTo(3));
    }

    [Test]
    public async Task The_first_run_gets_the_value_that_was_read_back()
    {
        await using StepQueue queue = new();
        List<int> mine = [1];
        queue["main"] = async job =>
        {
            List<int> list = await job.StepAsync("list", _ => Task.FromResult(mine));
            (int, string) pair = await job.StepAsync("pair", _ => Task.FromResult((7, "x")));
            string? none = await job.StepAsync("null", _ => Task.FromResult<string?>(null));
            await queue.Note($"{ReferenceEquals(list, mine)} {list[0]} {pair} {none is null}");
        };

        await queue.BeginAsync();

        Assert.That(queue.Notes, Is.EqualTo("False 1 (7, x) True"));
    }

    [Test]
    public async Task The_timeline_shows_a_step_and_an_undo_that_run_for_long()
    {
        await using StepQueue queue = new();
        using SemaphoreSlim ends = new(0);
        queue["main"] = async job =>
        {
            await job.StepAsync("slow", ends.WaitAsync, ends.WaitAsync);
            await queue.Fail(job, "next");
        };
        async Task<bool> ShowsAsync(JobState state, JobUndoState undo)
        {
            await queue.Test.AdvanceAsync(FromSeconds(1));
            return (await queue.Jobs.ListStepsAsync(StepQueue.Id)).Any(step =>
                (step.Name, step.State, step.UndoState) == ("slow", state, undo)
            );
        }

        queue.Start();
        await queue.EnqueueAsync();
        await Wait.UntilAsync(() => ShowsAsync(JobState.Running, JobUndoState.Possible));
        ends.Release();
        await Wait.UntilAsync(() => ShowsAsync(JobState.Done, JobUndoState.Running));
        ends.Release();

        Assert.That((await queue.EndAsync()).Info.IsUndone);
        Assert.That((await queue.Jobs.ListStepsAsync(StepQueue.Id))[0].Attempts, Is.EqualTo(1));
    }

    [Test]
    public async Task A_long_step_that_kills_its_workers_is_no_progress()
    {
        await using StepQueue queue = new();
        int begun = 0;
        queue["main"] = job =>
            job.StepAsync("poison", ct => Task.Delay(Interlocked.Increment(ref begun) > 0 ? -1 : 0, ct));
        await queue.EnqueueAsync(new() { MaxAttempts = 2 });
        for (int death = 1; death <= 4; death++)
        {
            StepQueue.Worker worker = queue.Start();
            await Wait.UntilAsync(async () =>
            {
                await queue.Test.AdvanceAsync(FromSeconds(2));
                return begun == death;
            });
            await queue.Test.AdvanceAsync(FromSeconds(2));
            await Wait.UntilAsync(async () => (await queue.Jobs.ListStepsAsync(StepQueue.Id)).Count == 1);
            worker.Kill();
        }

        queue.Start();
        await queue.Test.AdvanceAsync(FromMinutes(1));
        Assert.That((await queue.EndAsync()).Info.State, Is.EqualTo(JobState.Dead));
    }

    [Test]
    public async Task Attempts_belong_to_the_step_and_its_neighbour_runs_once()
    {
        await using StepQueue queue = new();
        int tries = 0;
        List<string> keys = [];
        queue["main"] = job =>
            Task.WhenAll(
                job.StepAsync("once", _ => queue.Note(job.IdempotencyKey), options: new() { MaxAttempts = 1 }),
                job.StepAsync("flaky", _ =>
                {
                    keys.Add(job.IdempotencyKey);
                    return ++tries < 4 ? throw new IOException("busy") : Task.CompletedTask;
                })
            );

        JobInfo done = await queue.BeginAsync(advance: FromMinutes(1));

        Assert.That((done.State, done.Attempts, tries), Is.EqualTo((JobState.Done, 1, 4)));
        Assert.That(keys.Distinct(), Has.Exactly(1).Items.And.None.EqualTo(queue.Notes));
        Assert.That(queue.Notes, Has.Length.EqualTo(32));
        JobStep flaky = (await queue.Jobs.ListStepsAsync(StepQueue.Id)).Single(step => step.Name == "flaky");
        Assert.That((flaky.Attempts, flaky.EndedAt > flaky.StartedAt), Is.EqualTo((4, true)));
    }

    [Test]
    public async Task A_step_over_its_time_limit_fails_and_throws_in_each_run()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            try
            {
                await job.StepAsync(
                    "hangs",
                    ct => Task.WhenAll(queue.Note("hangs"), Task.Delay(Timeout.Infinite, ct)),
                    options: new()
                    {
                        MaxAttempts = 1,
                        Timeout = FromSeconds(2),
                        MayStayUnfinished = true,
                    }
                );
            }
            catch (StepFailedException failure) when (failure.Message.Contains("time limit", StringComparison.Ordinal))
            {
                await job.DelayAsync("pause", FromHours(1));
                await queue.Step(job, "fallback");
            }
        };
        queue.Start();
        await queue.EnqueueAsync();
        await Wait.UntilAsync(() => queue.Notes == "hangs");

        await queue.Test.AdvanceAsync(FromSeconds(2));

        Assert.That((await queue.RunAsync(FromHours(1))).State, Is.EqualTo(JobState.Done));
        Assert.That(queue.Notes, Is.EqualTo("hangs, fallback"));
    }

    [Test]
    public async Task Waiting_a_lost_claim_and_a_stop_run_no_catch_and_no_finally(
        [Values("wait", "retry", "lost", "stop")] string way
    )
    {
        await using StepQueue queue = new();
        int tries = 0;
        async Task WorkflowAsync(WorkflowContext job)
        {
            try
            {
                await (way == "wait" ? job.DelayAsync("ship", FromSeconds(9)) : job.StepAsync("ship", ShipAsync));
            }
            catch (Exception)
            {
                await queue.Note("refund");
            }
            finally
            {
                await queue.Note("finally");
            }
        }

        // A pause stops only timers. So the first handler must outlast it, or the paused worker may claim the job again.
        TaskCompletionSource resumed = new();
        queue.Plain("main", async (job, _) =>
        {
            Task pause = way == "lost" && tries == 0 ? resumed.Task : Task.CompletedTask;
            try
            {
                await job.RunWorkflowAsync(WorkflowAsync, queue.Version);
            }
            finally
            {
                await pause;
            }
        });
        Task ShipAsync(CancellationToken ct) =>
            Interlocked.Increment(ref tries) > 1 ? Task.CompletedTask
            : way == "retry" ? throw new IOException("busy")
            : Task.Delay(Timeout.Infinite, ct);
        StepQueue.Worker first = queue.Start(options => options.DrainTimeout = Zero);
        await queue.EnqueueAsync();
        await Wait.UntilAsync(() => way == "wait" || tries == 1);

        if (way == "lost")
        {
            first.Process.Pause();
        }

        await (way == "stop" ? first.StopAsync() : Task.CompletedTask);
        queue.Start();
        await queue.RunAsync(FromSeconds(30));
        resumed.SetResult();
        await first.Process.ResumeAsync();
        await first.StopAsync();

        Assert.That((queue.Notes, (await queue.InfoAsync()).State), Is.EqualTo(("finally", JobState.Done)));
    }

    [Test]
    public async Task A_worker_that_stops_records_the_step_that_runs_and_begins_no_other()
    {
        await using StepQueue queue = new();
        StepQueue.Worker first = queue.Start();
        queue["main"] = async job =>
        {
            await job.StepAsync("a", _ => Task.WhenAll(queue.Note("a"), first.Stop.CancelAsync()));
            await queue.Step(job, "b");
        };
        await queue.EnqueueAsync(new() { MaxAttempts = 1 });
        await first.Running.WaitAsync(Wait.Timeout);
        Assert.That(queue.Notes, Is.EqualTo("a"));

        queue.Start();

        Assert.That(((await queue.RunAsync()).State, queue.Notes), Is.EqualTo((JobState.Done, "a, b")));
    }

    [TestCase("twice", "the name 'b' twice")]
    [TestCase("large", "does not fit into a request")]
    [TestCase("unreadable", "cannot be stored")]
    public async Task A_mistake_parks_the_job_without_an_undo_and_a_mended_handler_goes_on(string mistake, string text)
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            await queue.Step(job, "a");
            await (
                mistake switch
                {
                    "twice" => Task.WhenAll(job.DelayAsync("b", Zero), queue.Step(job, "b")),
                    "large" => job.StepAsync("b", _ => Task.FromResult(new byte[3 << 20])),
                    "unreadable" => job.StepAsync("b", _ => Task.FromResult(new Stack<int>([1, 2]))),
                    _ => queue.Step(job, "b"),
                }
            );
        };

        JobInfo parked = await queue.BeginAsync();
        Assert.That((parked.IsParked, queue.Notes), Is.EqualTo((true, "a")));
        Assert.That(parked.Error, Does.Contain(text));

        mistake = "none";
        await queue.Jobs.RetryAsync(StepQueue.Id);
        Assert.That(((await queue.RunAsync()).State, queue.Notes), Is.EqualTo((JobState.Done, "a, b")));
    }

    [Test]
    public async Task A_step_does_not_run_if_no_value_of_its_result_type_can_be_stored()
    {
        await using StepQueue queue = new();
        queue["main"] = job => job.StepAsync("charge", _ => ChargeAsync(new ReceiptOrReason(7)));

        JobInfo parked = await queue.BeginAsync();
        Assert.That(parked.IsParked);
        Assert.That(parked.Error, Does.Contain("'charge'").And.Contain("ReceiptOrReason is a union"));
        Assert.That(queue.Notes, Is.Empty);

        queue["main"] = job => job.StepAsync("charge", _ => ChargeAsync(7));
        await queue.Jobs.RetryAsync(StepQueue.Id);
        await queue.ExpectAsync(JobState.Done, "charge");

        async Task<T> ChargeAsync<T>(T result)
        {
            await queue.Note("charge");
            return result;
        }
    }

    [Test]
    public async Task A_step_cannot_wait_and_only_a_step_commits_with_a_step()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            await queue.Note(
                Assert.Catch<InvalidOperationException>(() => job.CommitWithStep(t => t.Put("k", 1)))!.GetType().Name
            );
            await job.StepAsync("outer", _ => job.DelayAsync("inner", Zero));
        };

        JobInfo dead = await queue.BeginAsync(new() { MaxAttempts = 1 });

        Assert.That(dead.Error, Does.Contain("'outer'").And.Contain("cannot take a step"));
    }

    [Test]
    public async Task A_transaction_of_a_step_that_throws_fails_its_attempt()
    {
        await using StepQueue queue = new();
        queue["main"] = job => job.StepAsync("take", _ =>
            {
                job.CommitWithStep(async t =>
                {
                    if (await t.GetAsync("stock") is null)
                    {
                        throw new InvalidOperationException("sold out");
                    }

                    t.Put("taken", 1);
                });
                return queue.Note("try");
            });
        Assert.That((await queue.BeginAsync()).WaitDescription, Is.EqualTo("step 'take'"));

        await queue.Test.Store.PutAsync("stock", 1);

        Assert.That(
            ((await queue.RunAsync(FromSeconds(1))).State, queue.Notes),
            Is.EqualTo((JobState.Done, "try, try"))
        );
        Assert.That(await queue.Test.Store.GetAsync<int>("taken"), Is.EqualTo(1));
    }

    [Test]
    public async Task A_job_is_completed_only_after_a_step_that_its_handler_has_not_awaited()
    {
        await using StepQueue queue = new();
        int tries = 0;
        queue["main"] = async job =>
        {
            _ = job.StepAsync("mail", _ => ++tries < 3 ? throw new IOException("busy") : queue.Note("mail"));
            await Task.CompletedTask;
        };

        Assert.That((await queue.BeginAsync()).State, Is.EqualTo(JobState.Waiting));
        Assert.That(((await queue.RunAsync(FromMinutes(1))).State, queue.Notes), Is.EqualTo((JobState.Done, "mail")));
    }

    [Test]
    public async Task A_worker_leaves_a_job_with_a_result_that_it_cannot_read_whole()
    {
        await using StepQueue queue = new();
        async Task NewAsync(WorkflowContext job)
        {
            NewDisk disk = await job.StepAsync("disk", _ => Task.FromResult(new NewDisk("d", IsEncrypted: true)));
            await job.DelayAsync("pause", FromHours(1));
            await queue.Note($"{disk}");
        }

        queue["main"] = NewAsync;
        await queue.BeginAsync(new() { MaxAttempts = 1 });
        queue["main"] = async job =>
            await queue.Note($"{await job.StepAsync("disk", _ => Task.FromResult(new OldDisk("e")))}");

        JobInfo left = await queue.RunAsync(FromDays(1));
        Assert.That((left.State, queue.Notes), Is.EqualTo((JobState.Parked, "")));
        Assert.That(left.Error, Does.Contain("IsEncrypted"));

        queue["main"] = NewAsync;
        queue.Start();
        Assert.That((await queue.RunAsync()).State, Is.EqualTo(JobState.Done));
        Assert.That(queue.Notes, Does.Contain("IsEncrypted = True"));
    }

    private sealed record OldDisk(string Name);

    private sealed record NewDisk(string Name, bool IsEncrypted);

    private union ReceiptOrReason(int, string);
}
