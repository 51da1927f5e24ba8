using Loom.Raft.Model;
using Loom.Store.Apply;
using Loom.Store.Commands;
using Loom.Store.Maintenance;
using Loom.Store.Mvcc;
using Loom.Store.Replica;
using Loom.Testing.Storage;
using Loom.TestSupport;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using NUnit.Framework;

namespace Loom.Store.Tests.Maintenance;

/// <summary>
/// The oldest history makes room before the quota refuses a put, and the rest stays (S10). Method: a store over a clock that
/// the test moves.
/// </summary>
internal sealed class HistoryRoomTests
{
    private static readonly byte[] Key = "object"u8.ToArray(),
        Note = "compact_rev_key"u8.ToArray();

    [Test]
    public async Task Writes_that_replace_others_never_fail_and_the_history_goes_in_small_steps()
    {
        using RecordedLog log = new(LogLevel.Warning);
        await using LoomStore store = Open(300_000, new LookedAtTime(), log);
        long leastHistory = long.MaxValue;

        for (int i = 0; i < 2000; i++)
        {
            Revision now = await store.PutAsync(new[] { (byte)(i % 100) }, new byte[1000]);
            leastHistory =
                i < 300 ? leastHistory : Math.Min(leastHistory, now.Number - store.Status.CompactRevision.Number);
        }

        Assert.That(store.Status.Alarms, Is.Empty);
        Assert.That(leastHistory, Is.InRange(150, 200), "The live data leaves room for fewer than 200 old versions.");
        Assert.That(log.Lines.Count(line => line.Contains("is left", StringComparison.Ordinal)), Is.EqualTo(1));
    }

    [Test]
    public async Task A_put_that_would_not_fit_without_any_history_drops_none()
    {
        await using LoomStore store = Open(1_000_000, new LookedAtTime());
        for (int i = 0; i < 8; i++)
        {
            await store.PutAsync(Key, new byte[100_000]);
        }

        await Assert.ThrowsAsync<LoomException>(async () => await store.PutAsync(Note, new byte[950_000]));

        Assert.That(store.Status.CompactRevision.Number, Is.EqualTo(-1));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task The_leader_keeps_room_for_the_next_writes_but_not_with_the_last_minutes()
    {
        LookedAtTime time = new();
        await using LoomStore store = Open(1_000_000, time);
        for (int i = 0; i < 90; i++)
        {
            await store.PutAsync(Key, new byte[10_000]);
        }

        await PassAsync(time, TimeSpan.FromMinutes(2), () => false);
        Assert.That(store.Status.CompactRevision.Number, Is.EqualTo(-1));

        await PassAsync(time, TimeSpan.FromMinutes(10), () => store.Status.CompactRevision.Number > 0);
        Assert.That(store.Status.SizeInUseBytes, Is.InRange(600_000, 750_000));
    }

    [Test]
    public async Task A_date_that_is_wrong_for_four_seconds_costs_no_history([Values(2, -2)] int days)
    {
        LookedAtTime time = new();
        await using LoomStore store = Open(1_000_000, time);
        await store.PutAsync(Key, Note);
        Revision good = await store.PutAsync(Key, Key);
        await PassAsync(time, TimeSpan.FromSeconds(2), () => false);

        time.Error = TimeSpan.FromDays(days);
        await store.DeleteAsync(KeyRange.All);
        await PassAsync(time, TimeSpan.FromSeconds(4), () => false);
        time.Error = TimeSpan.Zero;
        await PassAsync(time, TimeSpan.FromSeconds(2), () => false);

        Assert.That(store.Status.CompactRevision.Number, Is.EqualTo(-1));
        Assert.That(await store.RevisionAtAsync(time.Start.AddSeconds(1)), Is.EqualTo(good));
        Assert.That(await store.TimeOfAsync(good.Next), Is.EqualTo(time.Start.AddSeconds(2)));
    }

    [TestCase(900, 800, 0)]
    [TestCase(1050, 800, 150)]
    [TestCase(2000, 300, 300)]
    [TestCase(2000, 5, 0)]
    public void History_gives_way_to_memory_unless_there_is_next_to_none(long versions, long history, long dropped) =>
        Assert.That(HistoryBudget.ExcessVersions(versions, history, maxVersions: 1000), Is.EqualTo(dropped));

    // etcd raises the alarm where the put is applied: the member that takes it may have a larger quota, or none.
    [Test]
    public async Task A_put_that_came_by_a_member_without_a_quota_raises_the_alarm_of_the_one_that_has_one()
    {
        LoomStateMachine machine = new(new KeyIndex(), new MemoryRecordStore());
        ImmediateNode node = new(machine);
        await using LoomStore store = new(new StoreReplica(node, machine, new LoomOptions { QuotaBytes = 65_536 }));

        await node.ProposeAsync(CommandWriter.Encode(new PutCommand(new PutOperation(Key, new byte[65_536]))));

        await Wait.UntilAsync(() => store.Status.Alarms.Count == 1);
        Assert.That(
            store.Status.Alarms[0],
            Is.EqualTo(new Alarm(AlarmKind.NoSpace, store.Status.Raft.MemberId, isAutomatic: true))
        );
    }

    // An alarm stops the puts of all members, and a compaction cannot be undone.
    [TestCase(0, false)]
    [TestCase(0, true)]
    [TestCase(4, false)]
    [TestCase(4, true)]
    [Category(Tier.Slow)]
    public async Task A_member_that_lags_behind_a_higher_quota_raises_no_alarm_and_drops_no_history(
        int ageMinutes,
        bool isAskedToPut
    )
    {
        LookedAtTime time = new();
        await using LoomStore store = Open(1_000_000, time, out ImmediateNode node);
        node.Leader = new MemberId(7);
        for (int i = 0; i < 8; i++)
        {
            await store.PutAsync(Key, new byte[100_000]);
        }

        await PassAsync(time, TimeSpan.FromMinutes(ageMinutes), () => false);

        // The entry with the new quota arrives only when the member waits for it.
        node.Fault = isWrite =>
        {
            node.Configuration = isWrite ? node.Configuration : node.Configuration.WithSetting("quota", "8GiB")!;
            return null;
        };
        await node.ProposeAsync(CommandWriter.Encode(new PutCommand(new PutOperation(Key, new byte[300_000]))));
        if (isAskedToPut)
        {
            await ((Task)store.PutAsync(Note, Note)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await PassAsync(time, TimeSpan.FromSeconds(5), () => false);
        Assert.That(store.Status.Alarms, Is.Empty);
        Assert.That(store.Status.CompactRevision.Number, Is.EqualTo(-1));
        await Wait.UntilAsync(() => store.Status.QuotaBytes == 8L << 30);
    }

    private static LoomStore Open(long quota, LookedAtTime time, ILoggerFactory? log = null) =>
        Open(quota, time, out _, log);

    private static LoomStore Open(long quota, LookedAtTime time, out ImmediateNode node, ILoggerFactory? log = null)
    {
        LoomStateMachine machine = new(new KeyIndex(), new MemoryRecordStore());
        node = new ImmediateNode(machine) { Elapsed = () => time.Elapsed };
        return new LoomStore(
            new StoreReplica(node, machine, new LoomOptions { QuotaBytes = quota, LoggerFactory = log }, time: time)
        );
    }

    private static async Task PassAsync(LookedAtTime time, TimeSpan span, Func<bool> isEnough)
    {
        for (TimeSpan passed = default; passed < span && !isEnough(); passed += TimeSpan.FromSeconds(1))
        {
            long looks = time.Looks;
            time.Advance(TimeSpan.FromSeconds(1));
            await Wait.UntilAsync(() => time.Looks > looks);
            await Task.Delay(1);
        }
    }

    /// <summary>The tasks look at it whenever they are woken.</summary>
    private sealed class LookedAtTime : FakeTimeProvider
    {
        private long looks;

        public long Looks => Volatile.Read(ref looks);

        /// <summary>By how much the date is wrong.</summary>
        public TimeSpan Error { get; set; }

        public TimeSpan Elapsed => base.GetUtcNow() - Start;

        public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + Error;

        public override long GetTimestamp()
        {
            Interlocked.Increment(ref looks);
            return base.GetUtcNow().Ticks;
        }
    }
}
