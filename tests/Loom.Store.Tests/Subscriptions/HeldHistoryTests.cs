using Loom.Store.Apply;
using Loom.Store.Mvcc;
using Loom.Store.Replica;
using Loom.Testing.Storage;
using Loom.TestSupport;
using Microsoft.Extensions.Time.Testing;
using NUnit.Framework;

namespace Loom.Store.Tests.Subscriptions;

/// <summary>
/// Goal: automatic compaction waits for a subscription, within its bounds. Method: a store that keeps ten revisions, on a
/// clock that the test moves.
/// </summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class HeldHistoryTests : IAsyncDisposable
{
    private const int Quota = 2_000_000;

    private readonly FakeTimeProvider time = new();
    private readonly Mirror<int> target = new();
    private readonly LoomStore store;
    private readonly LoomMap<int, int> map;

    public HeldHistoryTests()
    {
        LoomStateMachine machine = new(new KeyIndex(), new MemoryRecordStore());
        LoomOptions options = new()
        {
            AutoCompactionRevisions = 10,
            QuotaBytes = Quota,
            WatchProgressInterval = TimeSpan.FromMilliseconds(100),
        };
        store = new LoomStore(
            new StoreReplica(
                new ImmediateNode(machine) { Elapsed = () => time.GetUtcNow() - time.Start },
                machine,
                options,
                time: time
            )
        );
        map = store.Map<int, int>("m");
    }

    private long Position => store.Subscriptions().Single().Revision;

    public ValueTask DisposeAsync() => store.DisposeAsync();

    [Test]
    public async Task A_stopped_subscription_continues_after_23_hours_and_begins_anew_after_27(
        [Values(23, 27)] int hours
    )
    {
        await map.PutAsync(1, 1);
        await RunOnceAsync();
        await map.DeleteAsync(1);
        await WriteOtherKeysAsync(200);
        await CompactedAsync(Position);

        time.Advance(TimeSpan.FromHours(hours));
        Assert.That(store.Subscriptions().Single().LagSeconds, Is.AtLeast(hours * 3600));
        await (hours > 24 ? CompactedAsync(store.Status.Revision.Number - 10) : Task.CompletedTask);
        await RunOnceAsync();

        Assert.That(target.Copies.Skip(1), hours > 24 ? Has.One.Contains("longer than MaxLag") : Is.Empty);
        Assert.That(target.Changes, Has.Length.EqualTo(hours > 24 ? 0 : 1));
    }

    [Test]
    public async Task A_stopped_subscription_never_makes_a_write_fail_at_the_quota()
    {
        await RunOnceAsync();
        await map.PutAsync(1, 1);
        await WriteOtherKeysAsync(20);
        await CompactedAsync(Position);

        for (int written = 0; written < 3 * Quota; written += 10_000)
        {
            await store.PutAsync("other", new byte[10_000]);
        }

        Assert.That(store.Status.Alarms, Is.Empty);
        await RunOnceAsync();
        Assert.That(target.Copies, Has.Length.EqualTo(2));
    }

    [Test]
    public async Task A_quiet_subscription_moves_on_with_one_write_and_calls_no_handler()
    {
        await using IAsyncDisposable running = target.Run(map);
        await target.EqualsAsync(map);
        await Wait.UntilAsync(() => store.Subscriptions() is [{ IsCopying: false }]);

        await WriteOtherKeysAsync(200);
        long last = store.Status.Revision.Number;
        await CompactedAsync(last - 10);

        // The first write may have been that of the end of the copy.
        Assert.That(store.Status.Revision.Number - last, Is.InRange(1, 2));
        Assert.That(target.Batches, Has.Length.EqualTo(2));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Two_subscriptions_in_an_idle_store_write_once_an_hour_and_keep_their_hold()
    {
        LoomMap<int, int> second = store.Map<int, int>("n");
        await using IAsyncDisposable one = target.Run(map),
            two = new Mirror<int>().Run(second);
        await Wait.UntilAsync(() => store.Subscriptions() is [{ IsCopying: false }, { IsCopying: false }]);
        long before = store.Status.Revision.Number;
        DateTimeOffset began = time.GetUtcNow();

        await Wait.UntilAsync(() =>
        {
            time.Advance(TimeSpan.FromMinutes(2));
            return store.Status.Revision.Number >= before + 4;
        });

        Assert.That(time.GetUtcNow() - began, Is.AtLeast(TimeSpan.FromHours(2)));
        Assert.That(
            store.Subscriptions().Select(report => (report.HoldsHistory, report.LagSeconds)),
            Has.All.EqualTo((true, 0.0))
        );
    }

    [Test]
    public async Task A_subscription_that_runs_only_briefly_moves_on_too()
    {
        await RunOnceAsync();
        await WriteOtherKeysAsync(200);
        long last = store.Status.Revision.Number;
        time.Advance(TimeSpan.FromMinutes(1));

        await using IAsyncDisposable running = target.Run(map);

        await Wait.UntilAsync(() => Position >= last);
    }

    [Test]
    public async Task The_lag_of_a_hanging_handler_grows_and_ends_when_it_returns()
    {
        await using IAsyncDisposable running = target.Run(map);
        await target.EqualsAsync(map);
        TaskCompletionSource hangs = new(),
            returns = new();
        target.Before = _ =>
        {
            hangs.TrySetResult();
            return returns.Task;
        };
        await map.PutAsync(1, 1);
        await hangs.Task.WaitAsync(Wait.Timeout);

        time.Advance(TimeSpan.FromMinutes(7));
        double lag = store.Subscriptions().Single().LagSeconds;
        returns.SetResult();

        Assert.That(lag, Is.EqualTo(420));
        await Wait.UntilAsync(() => store.Subscriptions() is [{ LagSeconds: 0 }]);
    }

    private async Task RunOnceAsync()
    {
        int batches = target.Batches.Length;
        await using IAsyncDisposable running = target.Run(map);
        await Wait.UntilAsync(() => target.Batches.Length > batches);
        await target.EqualsAsync(map);
    }

    private async Task WriteOtherKeysAsync(int count)
    {
        for (int i = 0; i < count; i++)
        {
            await store.PutAsync("other", i);
        }
    }

    /// <summary>Moves the clock until a compaction has reached this revision. It must not have gone much further.</summary>
    private async Task CompactedAsync(long revision)
    {
        await Wait.UntilAsync(() =>
        {
            time.Advance(TimeSpan.FromSeconds(10));
            return store.Status.CompactRevision.Number >= revision;
        });
        Assert.That(store.Status.CompactRevision.Number, Is.AtMost(revision + 2));
    }
}
