using System.Text;
using Loom.Store.Apply;
using Loom.Store.Commands;
using Loom.Store.Model;
using Loom.Store.Mvcc;
using Loom.Store.Tests.Rules;
using Loom.Store.Watch;
using Loom.Testing.Storage;
using NUnit.Framework;

namespace Loom.Store.Tests.Watch;

/// <summary>The hub at its edges: what begins while something else ends, and what it keeps and charges.</summary>
internal sealed class WatchHubTests
{
    private LoomStateMachine machine = null!;
    private int applied;

    [SetUp]
    public void Open()
    {
        applied = 0;
        machine = new LoomStateMachine(new KeyIndex(), new MemoryRecordStore());
        machine.Open(default);
    }

    [TearDown]
    public void Close() => machine.Dispose();

    [Test]
    public void A_condemned_state_takes_no_watch()
    {
        machine.Condemn();
        Assert.That(
            () => machine.Watches.Add(All()),
            Throws.InstanceOf<LoomException>().With.Property("Code").EqualTo(NodeErrors.Condemned().Code)
        );
        Assert.That(machine.Watches.Count, Is.Zero);
    }

    [Test]
    public void A_watch_that_was_removed_before_it_was_added_stays_away()
    {
        Watcher watcher = All();
        machine.Watches.Remove(watcher);
        Assert.That(
            () => machine.Watches.Add(watcher),
            Throws.InstanceOf<LoomException>().With.Property("Code").EqualTo(LoomErrorCode.Stopped)
        );
        Assert.That(machine.Watches.Count, Is.Zero);
    }

    // What was published while nothing was kept is not handed out late: the first events of the first watch would come
    // as history, several revisions in one response.
    [Test]
    public void The_first_watch_begins_where_the_store_stands()
    {
        int signals = 0;
        machine.Watches.Published = () => signals++;
        Put("a", 1);
        Watcher watcher = All();
        machine.Watches.Add(watcher);
        Assert.That((signals, watcher.IsLive, machine.Watches.Dispatch(1)), Is.EqualTo((0, true, false)));
        Put("b", 2);
        Put("c", 3);
        Assert.That(signals, Is.EqualTo(2));
        Assert.That(machine.Watches.Dispatch(1), Is.True);
        Assert.That(
            new WatcherReader(machine.Watches).Read(watcher).Batch,
            Has.Property("IsCatchingUp").False.And.Property("Events").Count.EqualTo(1)
        );
    }

    [Test]
    public async Task Parts_of_a_revision_count_in_full_and_a_shared_one_once()
    {
        await using LoomWatchStream stream = new(machine.Watches, () => { });
        IWatcherOwner owner = stream;
        PublishedRevision first = new(2, [Event(3 << 20)]);
        Assert.That(owner.TryHold(first), Is.EqualTo(first.Bytes));
        Assert.That(owner.TryHold(first), Is.EqualTo(64));
        PublishedRevision part = new(2, [Event(3 << 20)]);
        Assert.That(owner.TryHold(part), Is.EqualTo(part.Bytes));
        Assert.That(
            owner.TryHold(new PublishedRevision(2, [Event(3 << 20)])),
            Is.Negative,
            "there is no room for a third"
        );
    }

    /// <summary>
    /// A delete of very many keys is larger than all that is kept: every watch, also one that it does not concern,
    /// would have to read it from the history otherwise.
    /// </summary>
    [TestCase(7, true)]
    [TestCase(9, false)]
    public void The_newest_revision_is_kept_though_it_is_larger_than_the_rest_may_be(int times, bool stays)
    {
        const int Most = 100_000;
        RecentRevisions recent = new(16, Most);
        static KeptRevision Kept(long revision, int bytes) =>
            new([new Store.Mvcc.Change(new(revision, 0), false, new byte[1], new byte[bytes], 1, 1, 0)], 8 * Most);
        recent.Add([Kept(1, 10), Kept(2, times * Most)]);
        KeptRevision[] copies = new KeptRevision[2];
        Assert.That(recent.TryCopy(2, copies, out int count), Is.EqualTo(stays));
        Assert.That(count, Is.EqualTo(stays ? 1 : 0));
        Assert.That(recent.TryCopy(1, copies, out _), Is.False);
        recent.Add([Kept(3, 10)]);
        Assert.That(recent.TryCopy(2, copies, out _), Is.False, "it went when the next came");
        Assert.That(recent.TryCopy(3, copies, out _), Is.True);
    }

    [Test]
    public void An_event_keeps_no_other_change_of_its_revision_in_memory()
    {
        static Store.Mvcc.Change Put(int sub, int bytes) =>
            new(new(2, sub), false, new byte[1], new byte[bytes], 2, 1, 0);
        KeptRevision revision = new([Put(0, 10), Put(1, 100_000)], long.MaxValue);
        int at = 0;

        Assert.That(revision.TryNext(ref at, out ReadOnlyMemory<byte> first));

        System.Runtime.InteropServices.MemoryMarshal.TryGetArray(
            revision.EventOf(first).Plain.KeyValue.Value,
            out ArraySegment<byte> kept
        );
        Assert.That((kept.Count, kept.Array!.Length < 100), Is.EqualTo((10, true)));
    }

    [TestCase(100, true)]
    [TestCase(100_000, false)]
    public void A_previous_pair_stays_with_the_event_only_where_it_is_small(int length, bool stays)
    {
        Owner owner = new();
        Watcher watcher = new(new WatchQuery(KeyRange.All) { IncludePrevious = true }, owner);
        machine.Watches.Add(watcher);
        Put("a", length);
        Put("a", 1);
        machine.Watches.Dispatch(10);
        Assert.That(
            new WatcherReader(machine.Watches).Read(watcher).Batch!.Events[1].Previous!.Value.Length,
            Is.EqualTo(length)
        );
        Assert.That(owner.Held[1].Events[0].WithPrevious is not null, Is.EqualTo(stays));
    }

    [Test]
    public void A_batch_of_recent_revisions_is_bounded_and_nothing_is_lost_behind_it()
    {
        machine.Watches.Add(All());
        for (int i = 0; i < 30; i++)
        {
            Put("a", 100_000);
        }

        machine.Watches.Dispatch(100);
        Watcher late = new(new WatchQuery(KeyRange.All) { From = new Revision(2) }, new Owner());
        machine.Watches.Add(late);
        long through = 1;
        while (through < 31)
        {
            WatchBatch batch = new WatcherReader(machine.Watches).Read(late).Batch!;
            Assert.That(
                batch.Events.Select(change => change.KeyValue.ModRevision.Number),
                Is.EqualTo(Enumerable.Range((int)through + 1, batch.Events.Count))
            );
            Assert.That(batch.Events.Sum(change => change.KeyValue.Value.Length), Is.LessThanOrEqualTo(1 << 20));
            Assert.That(batch.Revision.Number, Is.EqualTo(through + batch.Events.Count));
            through = batch.Revision.Number;
        }
    }

    private static PublishedEvent Event(int length) =>
        new(
            new WatchEvent(
                WatchEventKind.Put,
                new KeyValue("k"u8.ToArray(), new byte[length], new Revision(2), new Revision(2), 1, LeaseId.None)
            )
        );

    private void Put(string key, int length) =>
        Apply(new PutCommand(new PutOperation(Encoding.UTF8.GetBytes(key), new byte[length])));

    private void Apply(Command command) => ModelTests.Apply(machine, [command], applied++, wantsResult: false);

    private static Watcher All() => new(new WatchQuery(KeyRange.All), new Owner());

    private sealed class Owner : IWatcherOwner
    {
        public List<PublishedRevision> Held { get; } = [];

        public void Ready(Watcher watcher) { }

        public long TryHold(PublishedRevision revision)
        {
            Held.Add(revision);
            return revision.Bytes;
        }

        public void Release(long bytes) { }
    }
}
