using Loom.Raft;
using Loom.Store.Records;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.Store.Tests.Records.Shop;

namespace Loom.Store.Tests.Records;

/// <summary>Goal: each caller of a busy key ends in time, and one that cancels or times out stops no other (X4).</summary>
internal sealed class HotKeyTimeoutTests : HotKeyFixture
{
    [Test]
    public async Task A_caller_that_cancels_while_it_waits_is_left_out_and_stops_no_other()
    {
        using CancellationTokenSource early = new(),
            waiting = new();
        Hold();
        Task sent = Increment(early.Token),
            left = Increment(waiting.Token);
        Task<int> patient = Increment();
        await early.CancelAsync();
        await waiting.CancelAsync();

        Assert.That(async () => await sent, Throws.InstanceOf<OperationCanceledException>());
        Assert.That(async () => await left, Throws.InstanceOf<OperationCanceledException>());
        Held.SetResult();
        Assert.That(await patient, Is.EqualTo(2));
    }

    [Test]
    public async Task A_caller_that_cancels_after_its_function_but_before_the_commit_is_left_out()
    {
        using CancellationTokenSource leaving = new();
        Hold();
        Task first = Increment(),
            left = Store.UpdateAsync<int>("n", n => n + 1000, leaving.Token);
        Task<int> last = Store.UpdateAsync<int>("n", n =>
        {
            leaving.Cancel();
            return n + 1;
        });
        Held.SetResult();

        await first;
        Assert.That(async () => await left, Throws.InstanceOf<OperationCanceledException>());
        Assert.That((await last, Store.Get<int>("n")), Is.EqualTo((2, 2)));
    }

    // After a stall, the oldest caller is always about to time out. No run would ever be sent.
    [Test]
    public async Task Callers_that_leave_one_after_the_other_do_not_keep_the_rest_from_committing()
    {
        CancellationTokenSource[] leaving = [.. Enumerable.Range(0, 50).Select(_ => new CancellationTokenSource())];
        int runs = 0;
        Hold();
        Task[] others = [Increment(), .. leaving.Select(source => Increment(source.Token))];
        Task<int> patient = Store.UpdateAsync<int>("n", n =>
        {
            leaving.ElementAtOrDefault(runs++)?.Cancel();
            return n + 1;
        });
        Held.SetResult();

        Assert.That((await patient, runs), Is.EqualTo((51, 2)), "only the first one that left is left out");
        await Task.WhenAll(others).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    // A run that is given up forgets its losses. So they would never add up, and X5 would not help.
    [Test]
    public async Task Callers_that_leave_make_a_commit_that_loses_begin_again_only_once()
    {
        int runs = 0,
            losses = 0;
        await CompeteAsync(() => Store.PutAsync("n", 0), () => losses++ < 5);
        CancellationTokenSource[] leaving = [.. Enumerable.Range(0, 50).Select(_ => new CancellationTokenSource())];
        Task[] others;
        Task patient;

        // All wait behind this turn, so they come into the first run.
        await KeyedLock.Of(Store).EnterAsync("n", Wait.Timeout, default);
        others = [.. leaving.Select(source => Increment(source.Token))];
        patient = Store.UpdateAsync<int>("n", n =>
        {
            leaving[runs++].Cancel();
            return n + 1;
        });
        KeyedLock.Of(Store).Leave("n");

        await patient;
        Assert.That(runs, Is.EqualTo(1 + 5 + 1));
        await Task.WhenAll(others).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    [Test]
    public async Task An_update_of_a_map_waits_for_other_callers_of_its_key_as_long_as_the_map_says()
    {
        LoomMap<string, int> map = new(
            Store,
            "m",
            new LoomMapOptions { ContentionTimeout = TimeSpan.FromMilliseconds(1) }
        );
        await KeyedLock.Of(Store).EnterAsync("m/r/n", Wait.Timeout, default);

        await Assert.ThatAsync(
            () => map.UpdateAsync("n", n => n + 1).WaitAsync(Attempts.DefaultTimeout * 0.9),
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
