using Loom.Core.Records;
using Loom.Raft;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.Core.Tests.Records.Shop;

namespace Loom.Core.Tests.Records;

/// <summary>Goal: each caller of a busy key ends in time, and one that cancels or times out stops no other (X4).</summary>
internal sealed class HotKeyTimeoutTests : HotKeyFixture
{
    [Test]
    public async Task A_caller_that_cancels_while_it_waits_is_left_out_and_stops_no_other()
    {
        using CancellationTokenSource waiting = new();
        Hold();
        Task sent = Increment(),
            left = Increment(waiting.Token);
        Task<int> patient = Increment();
        await waiting.CancelAsync();

        Assert.That(async () => await left, Throws.InstanceOf<OperationCanceledException>());
        Held.SetResult();
        await sent;
        Assert.That(await patient, Is.EqualTo(2));
    }

    [Test]
    public async Task A_caller_that_cancels_after_its_function_stops_no_other_and_may_reuse_its_bytes()
    {
        using CancellationTokenSource leaving = new();
        byte[] bytes = "50"u8.ToArray();
        Hold();
        Task first = Increment();
        Task left = Store.CommitAsync(
            async t =>
            {
                await t.GetAsync<int>("n");
                t.Put("n"u8.ToArray(), bytes);
            },
            leaving.Token
        );
        Task<int> last = Store.CommitAsync(async t =>
        {
            int n = await t.GetAsync<int>("n");
            if (n == 50)
            {
                await leaving.CancelAsync();
                await left.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                bytes[0] = (byte)'9';
            }

            t.Put("n", n + 1);
            return n + 1;
        });
        Held.SetResult();

        await first;
        Assert.That(await last, Is.EqualTo(51));
        Assert.That(async () => await left, Throws.InstanceOf<OperationCanceledException>());
        RangeQuery before = new(KeyRange.Single("n")) { Revision = new(Store.Status.Revision.Number - 1) };
        Assert.That(Store.Range(before).KeyValues[0].Value.ToArray(), Is.EqualTo("50"u8.ToArray()));
    }

    [Test]
    public async Task A_slow_function_does_not_hold_up_the_calls_before_it()
    {
        TaskCompletionSource slow = new();
        Hold();
        Task first = Increment();
        Task<int> second = Increment();
        Task<int> third = Store.CommitAsync(async t =>
        {
            int n = await t.GetAsync<int>("n");
            await (n == 2 ? slow.Task : Task.CompletedTask);
            t.Put("n", n + 1);
            return n + 1;
        });
        Held.SetResult();

        Assert.That(await second, Is.EqualTo(2));
        Assert.That(await Increment(), Is.EqualTo(3));
        slow.SetResult();
        Assert.That(await third, Is.EqualTo(4));
        await first;
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task So_many_calls_wait_for_a_key_and_no_more()
    {
        Hold();
        Task[] all = [.. Enumerable.Range(0, CommitQueue.MaxCallers + 1).Select(_ => Increment())];

        await Assert.ThatAsync(() => Increment(), Refused(LoomErrorCode.Overloaded));
        Held.SetResult();
        await Task.WhenAll(all);
        Assert.That(await Increment(), Is.EqualTo(CommitQueue.MaxCallers + 2), "the advice: try again later");
    }

    [Test]
    public async Task An_update_of_a_map_waits_for_other_callers_of_its_key_as_long_as_the_map_says()
    {
        LoomMap<string, int> map = new(
            Store,
            "m",
            new LoomMapOptions { ContentionTimeout = TimeSpan.FromMilliseconds(1) }
        );
        CommitQueue.Of(Store).TryHold([KeyRange.Single("m/r/n")]);

        await Assert.ThatAsync(
            () => map.UpdateAsync("n", n => n + 1).WaitAsync(CommitLoop.DefaultTimeout * 0.9),
            Refused(LoomErrorCode.Overloaded)
        );
    }

    [Test]
    public async Task A_caller_whose_function_throws_does_not_outwait_its_timeout_while_the_commits_of_others_fail()
    {
        LoomMap<string, int> hasty = new(Store, "m", new LoomMapOptions { ContentionTimeout = TimeSpan.FromTicks(1) }),
            patient = new(Store, "m");
        Hold();
        Task first = patient.UpdateAsync("n", n => n + 1),
            thrower = hasty.UpdateAsync("n", _ => throw new FormatException()),
            last = patient.UpdateAsync("n", n => n + 1);
        Node.Fault = isWrite => isWrite ? new RaftException(RaftErrorCode.NoQuorum, "", WriteOutcome.NotApplied) : null;
        Held.SetResult();

        await Assert.ThatAsync(() => first, Refused(LoomErrorCode.NoQuorum));
        await Assert.ThatAsync(() => thrower, Refused(LoomErrorCode.Overloaded));
        await Assert.ThatAsync(() => last, Refused(LoomErrorCode.NoQuorum));
    }

    [Test]
    public async Task The_timeout_of_one_caller_does_not_fail_a_caller_that_has_time_left()
    {
        LoomMap<string, int> hasty =
                new(Store, "m", new LoomMapOptions { ContentionTimeout = TimeSpan.FromMilliseconds(200) }),
            patient = new(Store, "m");
        Task? first = null;
        await CompeteAsync(() => patient.PutAsync("n", 0), () => first is not { IsCompleted: true });
        first = hasty.UpdateAsync("n", n => n + 1000);
        Task<int> second = patient.UpdateAsync("n", n => n + 1);

        Assert.That(async () => await first, Refused(LoomErrorCode.Conflict));
        Assert.That(await second, Is.EqualTo(1));
    }
}
