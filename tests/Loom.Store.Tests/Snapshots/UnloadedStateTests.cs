using System.Runtime.CompilerServices;
using Loom.Core.Model;
using Loom.Store.State;
using Loom.Store.Tests.Observers;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Snapshots;

/// <summary>
/// Goal: a member with neither its old state nor the new one in memory gives no caller a wrong answer, and still counts in
/// its cluster (S13). Method: the test holds the applier of a real member at that point.
/// </summary>
[Category(Tier.Slow)]
internal sealed class UnloadedStateTests
{
    private static readonly byte[] Key = "counter"u8.ToArray();

    [Test]
    public async Task A_member_with_no_state_in_memory_votes_and_its_callers_miss_nothing()
    {
        TaskCompletionSource unloaded = new(TaskCreationOptions.RunContinuationsAsynchronously);
        using ManualResetEventSlim mayLoad = new();
        await using InProcessCluster<LoomStore> cluster = await StoreKind.StartThreeAsync(options =>
        {
            options.SnapshotCount = 5;
            options.SnapshotCatchUpEntries = 0;
        });
        await cluster[0].ApplyAsync(RawIndexes.OfTags("articles", "tag"));
        await cluster[0].PutAsync(RawIndexes.Tagged(new MapKeys("articles").Record("1"u8), tags: 3));
        LeaseId lease = (await cluster[0].Leases.GrantAsync(TimeSpan.FromHours(1))).Id;
        Revision first = await CountAsync(cluster[2]);
        RangeQuery entries = RawIndexes.EntriesOf("articles", cluster[2].IndexesOf("articles")[0].Id);
        await cluster.StopAsync(2);
        await CutLogsAsync(cluster);

        // The member starts alone, so that no snapshot arrives before the test is ready for it.
        await cluster.StopAsync(["m0", "m1"]);
        LoomStore small = await cluster.StartAsync(2);
        small.Replica.Machine.Room = new PlannedRoom(new(LoadsAlone: true))
        {
            WhileEmpty = () =>
            {
                unloaded.SetResult();
                mayLoad.Wait(Wait.Timeout);
            },
        };
        WeakReference[] oldState = PartsOfState(small);
        WatchQuery changes = new(KeyRange.Single(Key)) { From = first, IncludePrevious = true };
        await using IAsyncEnumerator<WatchBatch> watch = small.WatchAsync(changes).GetAsyncEnumerator();
        Assert.That(await watch.MoveNextAsync(), Is.True);
        Task<bool> nextBatch = watch.MoveNextAsync().AsTask();
        await cluster.StartStoppedAsync();
        await unloaded.Task.WaitAsync(Wait.Timeout);

        await Wait.UntilAsync(() => IsCollected(oldState));
        Assert.That(() => small.Get(Key), ErrorCode.IsThrown(LoomErrorCode.NotInitialized));
        Assert.That(
            () => small.Replica.Machine.ServeLeases((leases, _) => leases.All()),
            ErrorCode.IsThrown(LoomErrorCode.NotInitialized)
        );
        Assert.That(Readiness.Refusal(small, isStopping: false), Does.Contain("no data"));
        Assert.That(small.Status.Revision, Is.EqualTo(first));

        // From here on, each election and each write needs this member.
        string leader = await cluster.LeaderAsync();
        await cluster.StopAsync(leader == "m0" ? "m0" : "m1");
        Revision last = await CountAsync(cluster[leader == "m0" ? "m1" : "m0"]);
        Task<KeyValue?> read = small.GetAsync(Key, ReadConsistency.Linearizable).AsTask();
        Task<LeaseState> leaseState = small.Leases.GetAsync(lease);
        Assert.That(new Task[] { nextBatch, read, leaseState }.Select(call => call.IsCompleted), Is.All.False);
        mayLoad.Set();

        Assert.That((await read)!.ModRevision, Is.EqualTo(last));
        Assert.That((await leaseState).Exists, Is.True);
        Assert.That(small.Range(entries).KeyValues, Has.Count.EqualTo(3));
        Assert.That(await nextBatch.WaitAsync(Wait.Timeout), Is.True);
        await AssertNoGapAsync(watch, first, last);
    }

    private static async Task<Revision> CountAsync(LoomStore store)
    {
        Revision written = default;
        await ObserverCalls.RetryAsync(async () => written = await store.PutAsync(Key, new byte[1]));
        return written;
    }

    /// <summary>Writes until the log of neither running member reaches back to the stopped one.</summary>
    private static async Task CutLogsAsync(InProcessCluster<LoomStore> cluster)
    {
        // The log's size counts whole files of 16 MiB, so the filler must reach into a second one.
        const int FillerMiB = 20;
        for (int i = 0; i < FillerMiB; i++)
        {
            await ObserverCalls.RetryAsync(() => cluster[0].PutAsync("filler"u8.ToArray(), new byte[1 << 20]));
        }

        await cluster[1].ReadBarrierAsync();
        await Wait.UntilAsync(async () =>
        {
            await CountAsync(cluster[0]);
            return cluster.Running.All(member => member.Status.Raft.LogBytes < FillerMiB << 20);
        });
    }

    private static async Task AssertNoGapAsync(IAsyncEnumerator<WatchBatch> watch, Revision seen, Revision last)
    {
        do
        {
            foreach (WatchEvent change in watch.Current.Events)
            {
                Assert.That(change.Previous?.ModRevision, Is.EqualTo(seen));
                seen = change.KeyValue.ModRevision;
            }
        } while (seen != last && await watch.MoveNextAsync().AsTask().WaitAsync(Wait.Timeout));

        Assert.That(seen, Is.EqualTo(last));
    }

    /// <remarks>It is not inlined, because a variable of the test would keep the state alive.</remarks>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static WeakReference[] PartsOfState(LoomStore store)
    {
        StateGeneration state = store.Replica.Machine.Current;
        return [new(state.Index), new(state.Records), new(state.Catalog.All.Single().Entries)];
    }

    private static bool IsCollected(WeakReference[] parts)
    {
        GC.Collect();
        return !parts.Any(part => part.IsAlive);
    }
}
