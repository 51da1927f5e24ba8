using Loom.Raft.Model;
using Loom.Store.Apply;
using Loom.Store.Diagnostics;
using Loom.Store.Mvcc;
using Loom.Store.Replica;
using Loom.Testing.Storage;
using Loom.TestSupport;
using Microsoft.Extensions.Time.Testing;
using NUnit.Framework;

namespace Loom.Store.Tests.Diagnostics;

[TestFixture]
public sealed class ReadCounterTests
{
    [Test]
    public async Task Each_linearizable_read_counts_once_by_its_path_and_no_other_read_counts()
    {
        LoomStateMachine machine = new(new KeyIndex(), new MemoryRecordStore());
        ImmediateNode node = new(machine);
        StoreMetrics metrics = new("counted", "counted");
        await using LoomStore store = new(new StoreReplica(node, machine, new LoomOptions(), metrics: metrics));

        await store.GetAsync("key", ReadConsistency.Local);
        await store.GetAsync("key", ReadConsistency.Bounded(TimeSpan.Zero));
        await store.ConfirmAsync(default);
        await store.GetAsync("key");
        node.Lease = new ReadLease(2, long.MaxValue, Index: 10, Applied: 10, null);
        await store.GetAsync("key");
        await store.GetAsync("key");
        await store.ReadBarrierAsync();
        node.Lease = node.Lease with { Index = 11 };
        await store.GetAsync("key");
        await store.GetAsync("key");

        Assert.That(Enum.GetValues<ReadPath>().Select(metrics.Reads.Total), Is.EqualTo((long[])[3, 2, 1]));
        Assert.That(store.RecentLoad() with { Seconds = 0 }, Is.EqualTo(new LoadReport(0, 5, 1, 0)));
    }

    [Test]
    public void Counting_loses_nothing_among_threads_and_allocates_nothing()
    {
        ReadCounter reads = new();
        System.Threading.Tasks.Parallel.For(0, 1_000_000, _ => reads.Add(ReadPath.Lease));
        Assert.That(reads.Total(ReadPath.Lease), Is.EqualTo(1_000_000));
        Assert.That(Allocation.Of(() => reads.Add(ReadPath.Leader)), Is.Zero);
    }

    [Test]
    public void The_recent_load_is_that_of_the_last_minute()
    {
        (FakeTimeProvider time, ReadCounter reads) = (new(), new());
        long revision = 100;
        using RecentLoad load = new(reads, () => revision, time);
        for (int second = 0; second < 305; second++)
        {
            reads.Add(second < 280 ? ReadPath.Leader : ReadPath.Lease);
            revision += 2;
            time.Advance(TimeSpan.FromSeconds(1));
        }

        Assert.That(load.Report(), Is.EqualTo(new LoadReport(55, LocalReads: 25, LeaderReads: 30, Writes: 110)));
    }
}
