using Loom.Jobs.Tests.Steps;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static System.TimeSpan;
using static Loom.Jobs.Tests.Steps.StepQueue;

namespace Loom.Jobs.Tests;

/// <summary>Goal: senders of signals conflict with no one, and a signal counts from when it was stored (J11).</summary>
[OnEachStore]
[Needs(Need.Memory)]
public sealed class SignalAppendTests
{
    private const int Senders = 64;

    [Test]
    [Category(Tier.Slow)]
    public async Task No_signal_of_64_senders_fails_and_each_is_read_once_in_its_order(
        [Values("call", "transaction", "start")] string how
    )
    {
        const int Each = 10;
        await using StepQueue queue = new(job => CollectAsync(job, Senders * Each));
        queue.Start();
        await (how == "start" ? Task.CompletedTask : queue.EnqueueAsync());

        await Task.WhenAll(Enumerable.Range(0, Senders).Select(sender => Task.Run(() => SendAllAsync(sender))));

        int[] read = (await queue.EndAsync()).GetResult<int[]>()!;
        Assert.That(read.OrderBy(amount => amount / Each), Is.EqualTo(Enumerable.Range(0, Senders * Each)));

        async Task SendAllAsync(int sender)
        {
            foreach (int amount in Enumerable.Range(sender * Each, Each))
            {
                await SendAsync(queue, how, amount, $"{amount}");
            }
        }
    }

    [Test]
    [CountsRuns]
    public async Task A_transaction_runs_once_although_another_sender_and_the_worker_come_between()
    {
        await using StepQueue queue = new(job => CollectAsync(job, 3));
        await queue.BeginAsync();
        await SendAsync(queue, "call", 1);

        int runs = await SendSlowlyAsync(queue, 3, async () =>
        {
            await SendAsync(queue, "call", 2, "2");
            await queue.RunAsync();
        });

        Assert.That(runs, Is.EqualTo(1));
        Assert.That((await queue.EndAsync()).GetResult<int[]>(), Is.EqualTo(Enumerable.Range(1, 3)));
    }

    [Test]
    public async Task A_slow_sender_is_refused_if_the_job_has_meanwhile(
        [Values("ended", "stopped", "gone")] string what
    )
    {
        await using StepQueue queue = new(job => CollectAsync(job, 2));
        await queue.BeginAsync();
        await SendAsync(queue, "call", 1);

        LoomException? refusal = await Assert.CatchAsync<LoomException>(() => SendSlowlyAsync(queue, 3, EndAsync));

        Assert.That(refusal, ErrorCode.Is(LoomErrorCode.SignalRefused));

        async Task EndAsync()
        {
            await (what == "stopped" ? queue.Jobs.CancelAsync(Id) : SendAsync(queue, "call", 2));
            await queue.RunAsync();
            await (what == "gone" ? queue.Jobs.RemoveAsync(Id) : Task.CompletedTask);
        }
    }

    [TestCase(50, JobState.Done)]
    [TestCase(70, JobState.Dead)]
    [CountsRuns]
    public async Task A_late_worker_judges_a_signal_by_when_it_was_stored(int seconds, JobState end)
    {
        await using StepQueue queue = new(job => job.WaitForSignalAsync<Purchase>(FromSeconds(60)));
        await queue.BeginAsync();
        await queue.Jobs.PauseAsync();
        await queue.Jobs.SignalAsync(Id, new Approval("opens the mailbox"));

        int runs = await SendSlowlyAsync(queue, 1, () => queue.RunAsync(FromSeconds(seconds)));
        await queue.RunAsync(FromHours(1));
        await queue.Jobs.ResumeAsync();

        Assert.That((runs, (await queue.RunAsync()).State), Is.EqualTo((1, end)));
    }

    [Test]
    public async Task Concurrent_signals_with_one_id_count_once()
    {
        await using StepQueue queue = new();
        await SendAsync(queue, "start", 0);

        await SendSlowlyAsync(queue, 1, () => SendAsync(queue, "call", 1, "1"));
        await queue.Test.Store.CommitAsync(t =>
        {
            t.Signal(queue.Jobs, Id, new Purchase(2), new() { DeduplicationId = "2" });
            t.Signal(queue.Jobs, Id, new Purchase(2), new() { DeduplicationId = "2" });
        });

        Assert.That(queue.Keys, Has.Exactly(3).Contains("/signals/"));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_slow_sender_does_not_exceed_the_bound_on_unread_signals()
    {
        await using StepQueue queue = new();
        await Parallel.ForAsync(1, SignalRecord.MaxUnread(0), async (i, _) => await SendAsync(queue, "start", i));

        LoomException? refusal = await Assert.CatchAsync<LoomException>(() =>
            SendSlowlyAsync(queue, 0, () => SendAsync(queue, "call", 0))
        );

        Assert.That(refusal!.Message, Does.Contain("unread signals"));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_job_knows_its_last_thousand_ids_and_drops_much_older_ones()
    {
        await using StepQueue queue = new();
        for (int first = 0; first < 3500; first += 250)
        {
            await Task.WhenAll(Enumerable.Range(first, 250).Select(i => SendAsync(queue, "start", i, $"{i}")));
            await queue.Jobs.CancelAsync(Id);
        }

        await SendAsync(queue, "start", 0, "2500");

        Assert.That((await queue.InfoAsync()).State, Is.EqualTo(JobState.Cancelled));
        Assert.That(queue.Keys, Has.None.EndsWith("/999"));
    }

    [Test]
    public async Task A_job_that_starts_again_later_knows_its_ids_and_leaves_no_keys()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
            await queue.Step(job, $"{(await job.WaitForSignalAsync<Purchase>(FromDays(1))).Amount}");
        queue.Start();

        foreach (int amount in (int[])[1, 2, 1])
        {
            await SendAsync(queue, "start", amount, $"{amount}");
            await queue.RunAsync(FromSeconds(1));
        }

        await queue.Jobs.RemoveAsync(Id);
        Assert.That(queue.Notes, Is.EqualTo("1, 2"));
        Assert.That(queue.Keys, Is.Empty);
    }

    [Test]
    public async Task A_restart_reads_the_signals_again([Values(1, 900_000)] int length)
    {
        await using StepQueue queue = new();
        queue.Broken.Add("send ab");
        queue["main"] = async job =>
        {
            await queue.Step(job, "open");
            Approval first = await job.WaitForSignalAsync<Approval>(FromDays(1));
            Approval second = await job.WaitForSignalAsync<Approval>(FromDays(1));
            await queue.Fragile(job, $"send {first.By[0]}{second.By}");
            await job.ContinueAsNewAsync("payload");
        };
        await queue.EnqueueAsync();
        foreach (string by in (string[])[new('a', length), "b", "c", "d"])
        {
            await queue.Jobs.SignalAsync(Id, new Approval(by));
        }

        queue.Start();
        await queue.RunAsync();
        queue.Broken.Clear();
        await queue.Jobs.RestartAsync(Id, repeatsSteps: true);
        await queue.RunAsync();

        Assert.That(queue.Notes, Is.EqualTo("open, undo open, open, send ab, open, send cd, open"));
        Assert.That(queue.Keys, Has.None.Contains("signals/"));
    }

    private static async Task CollectAsync(WorkflowContext job, int count)
    {
        List<int> amounts = [];
        while (amounts.Count < count)
        {
            amounts.Add((await job.WaitForSignalAsync<Purchase>(FromDays(1))).Amount);
        }

        job.SetResult(amounts.ToArray());
    }

    private static Task SendAsync(StepQueue queue, string how, int amount, string? signalId = null) =>
        how switch
        {
            "call" => queue.Jobs.SignalAsync(
                Id,
                new Purchase(amount),
                new SignalOptions { DeduplicationId = signalId }
            ),
            "start" => queue.Jobs.SignalOrEnqueueAsync(
                "",
                Of("main") with
                {
                    Id = Id,
                },
                new Purchase(amount),
                new SignalOptions { DeduplicationId = signalId }
            ),
            _ => queue.Test.Store.CommitAsync(t =>
                t.Signal(queue.Jobs, Id, new Purchase(amount), new SignalOptions { DeduplicationId = signalId })
            ),
        };

    /// <summary>Prepares a signal in a transaction, and commits it after other work. Returns the transaction's runs.</summary>
    private static async Task<int> SendSlowlyAsync(StepQueue queue, int amount, Func<Task> meanwhile)
    {
        TaskCompletionSource prepared = new(TaskCreationOptions.RunContinuationsAsynchronously);
        TaskCompletionSource resume = new(TaskCreationOptions.RunContinuationsAsynchronously);
        int runs = 0;
        Task commit = queue.Test.Store.CommitAsync(async t =>
        {
            runs++;
            t.Signal(queue.Jobs, Id, new Purchase(amount), new() { DeduplicationId = $"{amount}" });

            // A read waits until the writes before it are prepared.
            await t.GetAsync("other"u8.ToArray());
            prepared.TrySetResult();
            await resume.Task;
        });
        await prepared.Task.WaitAsync(Wait.Timeout);
        await meanwhile();
        resume.SetResult();
        await commit;
        return runs;
    }
}
