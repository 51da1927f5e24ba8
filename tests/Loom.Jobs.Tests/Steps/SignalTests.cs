using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static System.TimeSpan;
using static Loom.Jobs.Tests.Steps.StepQueue;

namespace Loom.Jobs.Tests.Steps;

/// <summary>Goal: each signal reaches a wait for its type once, in the order of sending (J11).</summary>
[OnEachStore]
[Needs(Need.Memory)]
public sealed class SignalTests
{
    [Test]
    public async Task Equal_signals_all_count_and_a_repeated_send_is_known_by_its_id()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            for (int i = 0; i < 3; i++)
            {
                Purchase purchase = await job.WaitForSignalAsync<Purchase>(FromDays(1));
                await job.StepAsync($"count/{i}", _ => queue.Note($"{purchase.Amount}"));
            }
        };
        SignalOptions second = new() { DeduplicationId = "second" };
        await queue.EnqueueAsync();
        await queue.Jobs.SignalAsync(Id, new Purchase(500));
        await queue.Jobs.SignalAsync(Id, new Purchase(500), second);
        queue.Start();
        await queue.RunAsync();
        await queue.Jobs.SignalAsync(Id, new Purchase(500), second);
        await queue.Jobs.SignalAsync(Id, new Purchase(7));

        Assert.That(((await queue.RunAsync()).State, queue.Notes), Is.EqualTo((JobState.Done, "500, 500, 7")));
        await queue.Jobs.SignalAsync(Id, new Purchase(500), second);
        await RefusedAsync(() => queue.Jobs.SignalAsync(Id, new Purchase(1)), "has ended");
        await RefusedAsync(() => queue.Jobs.SignalAsync("other", new Purchase(1)), "no such job");
    }

    [Test]
    public async Task A_signal_of_another_type_with_the_same_shape_is_no_approval()
    {
        await using StepQueue queue = new(job => job.WaitForSignalAsync<Approval>(FromDays(1)));
        await queue.BeginAsync();
        await queue.Jobs.SignalAsync(Id, new Withdrawal("ann"));

        Assert.That((await queue.RunAsync(FromDays(1))).Error, Does.Contain("No signal"));
        Assert.That(
            () => queue.Jobs.SignalAsync(Id, "approve"),
            Throws.ArgumentException.With.Message.Contains("record of your own")
        );
    }

    [Test]
    public async Task An_unreadable_signal_parks_its_job_past_the_timeout_until_it_is_dropped([Values] bool hasHandler)
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            Approval? approval = null;
            if (hasHandler)
            {
                job.OnSignal<Approval>(signal => approval = signal);
                _ = await job.WaitUntilAsync("approval", () => approval is not null, FromHours(1));
            }
            else
            {
                approval = await job.WaitForSignalAsync<Approval>(FromHours(1));
            }

            await job.StepAsync("ship", _ => queue.Note(approval?.By ?? "nobody"));
        };
        await queue.BeginAsync();
        await queue.Jobs.SignalJsonAsync(Id, "approve", """{"by":"ann"}"""u8.ToArray(), null, default);
        Assert.That((await queue.RunAsync()).State, Is.EqualTo(JobState.Parked));
        await queue.Jobs.SignalAsync(Id, new Approval("bob"));

        JobInfo parked = await queue.RunAsync(FromHours(2));
        Assert.That(parked.State, Is.EqualTo(JobState.Parked));
        Assert.That(parked.Error, Does.Contain("DropSignalAsync").And.Contain("cannot be read whole as Approval"));
        string name = parked.Error!.Split('\'')[1];
        Assert.That(await queue.Jobs.DropSignalAsync(Id, name[1..]), Is.False);
        Assert.That(await queue.Jobs.DropSignalAsync(Id, name), Is.True);

        Assert.That(((await queue.RunAsync()).State, queue.Notes), Is.EqualTo((JobState.Done, "bob")));
        Assert.That(await queue.Jobs.DropSignalAsync(Id, name), Is.False);
    }

    [Test]
    public async Task A_signal_that_an_earlier_start_has_taken_can_be_dropped_too()
    {
        await using StepQueue queue = new(async job =>
        {
            await job.WaitForSignalAsync<LimitedApproval>(FromHours(1));
            throw new JobFailedException("no stock");
        });
        await queue.BeginAsync();
        await queue.Jobs.SignalAsync(Id, new LimitedApproval("ann", 5));
        await queue.RunAsync();
        queue["main"] = job => job.WaitForSignalAsync<Approval>(FromHours(1));
        await queue.Jobs.RestartAsync(Id);
        string name = (await queue.RunAsync()).Error!.Split('\'')[1];
        await queue.Jobs.SignalAsync(Id, new Approval("bob"));

        Assert.That(await queue.Jobs.DropSignalAsync(Id, name), Is.True);

        Assert.That((await queue.RunAsync()).State, Is.EqualTo(JobState.Done));
    }

    [Test]
    public async Task A_version_that_can_read_a_signal_gets_it_even_after_the_timeout()
    {
        await using StepQueue queue = new(job => job.WaitForSignalAsync<Approval>(FromHours(1)));
        await queue.BeginAsync();
        await queue.Jobs.SignalAsync(Id, new LimitedApproval("ann", 5));
        Assert.That((await queue.RunAsync(FromHours(2))).State, Is.EqualTo(JobState.Parked));

        queue["main"] = job => job.WaitForSignalAsync<LimitedApproval>(FromHours(1));
        queue.Start();

        Assert.That((await queue.RunAsync()).State, Is.EqualTo(JobState.Done));
    }

    [Test]
    public async Task A_wait_that_has_lost_its_race_swallows_no_signal([Values] bool keepsTheWait)
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            Task<Approval>? kept = keepsTheWait ? job.WaitForSignalAsync<Approval>(FromDays(30)) : null;
            async Task AskAsync() => job.SetResult((await (kept ?? job.WaitForSignalAsync<Approval>(FromDays(30)))).By);
            for (
                int i = 0;
                (await job.RaceAsync("ask", AskAsync, () => job.DelayAsync($"day/{i}", FromDays(1)))).Index == 1;
                i++
            )
            {
                await job.DelayAsync($"reminder/{i}", FromHours(2));
            }
        };

        await queue.BeginAsync(advance: FromHours(25));
        await queue.Jobs.SignalAsync(Id, new Approval("during the reminder"));

        Assert.That((await queue.RunAsync(FromHours(1))).State, Is.EqualTo(JobState.Done));
        Assert.That((await queue.EndAsync()).GetResult<string>(), Is.EqualTo("during the reminder"));
    }

    [Test]
    public async Task A_loop_that_continues_as_new_keeps_its_signals_in_order_and_ends_at_a_cancel(
        [Values(10, 1000)] int payloadBytes
    )
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            RaceWinner<string> what = await job.RaceAsync(
                "next",
                async () => $"{(await job.WaitForSignalAsync<Purchase>(FromDays(1))).Amount}",
                async () => (await job.WaitForSignalAsync<Withdrawal>(FromDays(1))).By
            );
            await job.StepAsync("note", _ => queue.Note(what.Value));
            await job.ContinueAsNewAsync(new string('x', payloadBytes));
        };
        await queue.EnqueueAsync();
        await queue.Jobs.SignalAsync(Id, new Purchase(1));
        await queue.Jobs.SignalAsync(Id, new Withdrawal("w"));
        await queue.Jobs.SignalAsync(Id, new Purchase(2));
        queue.Start();

        await queue.RunAsync();
        Assert.That(queue.Notes, Is.EqualTo("1, w, 2"));
        Assert.That((await queue.Jobs.GetAsync(Id))!.GetPayload<string>(), Has.Length.EqualTo(payloadBytes));
        Assert.That(await queue.Jobs.ListStepsAsync(Id), Has.Count.EqualTo(2), "the earlier journals are gone");
        await queue.Jobs.CancelAsync(Id);
        Assert.That((await queue.RunAsync()).State, Is.EqualTo(JobState.Cancelled));
        await queue.Test.RunJobsAsync(FromDays(15));
        Assert.That(queue.Keys, Is.Empty);
    }

    [Test]
    public async Task A_cancel_during_the_last_step_of_a_round_has_no_successor()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            await job.StepAsync("charge", _ =>
                Task.WhenAll(queue.Note("charge"), queue.Jobs.CancelAsync(Id, CancellationToken.None))
            );
            await job.ContinueAsNewAsync("next");
        };

        Assert.That(
            ((await queue.BeginAsync(advance: FromDays(1))).State, queue.Notes),
            Is.EqualTo((JobState.Cancelled, "charge"))
        );
    }

    [Test]
    public async Task A_step_cannot_replace_its_own_job()
    {
        await using StepQueue queue = new();
        queue["main"] = job =>
            job.StepAsync("next", ct =>
                queue.Jobs.EnqueueAsync("x", Of("main") with { Id = Id, ReplaceExisting = true }, ct)
            );

        Assert.That((await queue.BeginAsync()).Error, Does.Contain("ContinueAsNewAsync"));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_signal_starts_its_job_and_none_is_lost_when_that_job_ends()
    {
        await using StepQueue queue = new();
        queue["main"] = async job =>
        {
            Purchase purchase = await job.WaitForSignalAsync<Purchase>(FromDays(1));
            await job.StepAsync("count", _ => queue.Note($"{purchase.Amount}"));
        };
        queue.Start();
        int[] amounts = [.. Enumerable.Range(0, 50)];
        foreach (int amount in amounts)
        {
            await queue.Jobs.SignalOrEnqueueAsync("", Of("main") with { Id = Id }, new Purchase(amount));
            await (amount % 7 == 0 ? queue.Test.RunJobsAsync() : Task.CompletedTask);
        }

        Assert.That(
            ((await queue.RunAsync()).State, queue.Notes),
            Is.EqualTo((JobState.Done, string.Join(", ", amounts)))
        );
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_job_with_too_many_unread_signals_takes_more_when_it_has_read_some()
    {
        await using StepQueue queue = new(async job =>
        {
            await job.WaitForSignalAsync<Purchase>(FromDays(1));
            await job.DelayAsync("pause", FromDays(1));
        });
        await queue.EnqueueAsync();
        for (int i = 0; i < SignalRecord.MaxUnread(0); i++)
        {
            await queue.Jobs.SignalAsync(Id, new Purchase(i));
        }

        await RefusedAsync(() => queue.Jobs.SignalAsync(Id, new Purchase(0)), "unread signals");
        queue.Start();
        await queue.RunAsync();
        await queue.Jobs.SignalAsync(Id, new Purchase(0));
    }

    private static async Task RefusedAsync(Func<Task> send, string why)
    {
        LoomException refusal = (await Assert.CatchAsync<LoomException>(async () => await send()))!;
        Assert.That(refusal.Code, Is.EqualTo(LoomErrorCode.SignalRefused));
        Assert.That(refusal.Message, Does.Contain(why));
    }

    [JobKind("approve")]
    private sealed record LimitedApproval(string By, int Limit);
}
