using Loom.Raft.Model;
using Loom.Store.Apply;
using Loom.Store.Commands;
using Loom.Store.Mvcc;
using Loom.Store.Replica;
using Loom.Testing.Storage;
using Loom.TestSupport;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using NUnit.Framework;

namespace Loom.Store.Tests.Maintenance;

/// <summary>
/// Old history makes room before the quota refuses a put, and young history stays. Method: a store over a clock that
/// the test moves.
/// </summary>
internal sealed class QuotaHistoryTests
{
    private static readonly byte[] Key = "object"u8.ToArray(),
        Note = "compact_rev_key"u8.ToArray();

    // The case: one object of 100 KB, written 79 times and deleted under a quota of 8 MB. Kubernetes notes the revision
    // with a put before each compaction.
    [Test]
    [Category(Tier.Slow)]
    public async Task A_client_that_writes_before_it_compacts_gets_out_of_a_full_store()
    {
        LookedAtTime time = new();
        using RecordedLog log = new(LogLevel.Warning);
        await using LoomStore store = Open(8_000_000, time, log);
        for (int i = 0; i < 79; i++)
        {
            await store.PutAsync(Key, new byte[100_000]);
        }

        Revision deleted = (await store.DeleteAsync(KeyRange.Single(Key))).Revision;
        LoomException refused = (
            await Assert.ThrowsAsync<LoomException>(async () => await store.PutAsync(Note, new byte[100_000]))
        )!;
        Assert.That(
            (refused.Code, store.Status.CompactRevision.Number),
            Is.EqualTo((LoomErrorCode.NoSpace, -1L)),
            "what is younger than three minutes stays"
        );

        await PassAsync(time, TimeSpan.FromHours(1), () =>
            store.Status.Alarms.Count == 0 && store.Status.CompactRevision.Number > 0
        );

        await store.PutAsync(Note, "81"u8.ToArray());
        Assert.That(store.Status.CompactRevision, Is.EqualTo(deleted));
        Assert.That(store.Status.SizeInUseBytes, Is.LessThan(10_000));
        Assert.That(
            log.Lines.Count(line => line.Contains("History older than 3 minutes is dropped", StringComparison.Ordinal)),
            Is.EqualTo(1)
        );
    }

    // Below the size from which the leader acts by itself: the put that would be refused waits for the room.
    [Test]
    [Category(Tier.Slow)]
    public async Task A_put_that_does_not_fit_drops_old_history_first()
    {
        LookedAtTime time = new();
        await using LoomStore store = Open(1_000_000, time);
        for (int i = 0; i < 8; i++)
        {
            await store.PutAsync(Key, new byte[100_000]);
        }

        await PassAsync(time, TimeSpan.FromMinutes(4), () => false);
        Assert.That(store.Status.CompactRevision.Number, Is.EqualTo(-1), "history stays while there is room");

        await store.PutAsync(Note, new byte[300_000]);
        Assert.That(store.Status.Alarms, Is.Empty);
        Assert.That(store.Status.CompactRevision.Number, Is.EqualTo(9));
    }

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
        node = new ImmediateNode(machine);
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

        public override long GetTimestamp()
        {
            Interlocked.Increment(ref looks);
            return base.GetTimestamp();
        }
    }
}
