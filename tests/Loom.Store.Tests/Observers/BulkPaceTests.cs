using Loom.Raft.Observers;
using Loom.Raft.Transport;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Observers;

/// <summary>Bulk work waits for a slow replica, and not for a stuck or dead one (P10).</summary>
[Category(Tier.Full)]
internal sealed class BulkPaceTests
{
    private const int Records = 3000;

    private InProcessCluster<TestServer> cluster = null!;
    private LoomStore observer = null!;
    private LoomClient client = null!;

    private ILoomReplica Member => cluster[0].Store;

    private string Follower => cluster.Names.Skip(1).First(name => !cluster[name].Store.Status.IsLeader);

    [OneTimeSetUp]
    public async Task StartAsync()
    {
        cluster = await new TestServer.Kind().StartClusterAsync(ClusterLayout.OfVoters(3));
        observer = await LoomStore.OpenAsync(
            new LoomOptions
            {
                Seeds = [cluster.Layout.PeerUrlOf(cluster.Names[0])],
                Datacenter = "dc0",
                DataDirectory = cluster.At("observer"),
                RequestTimeout = Wait.Timeout,
            }
        );
        await ObserverCalls.RetryAsync(async () => await observer.ReadBarrierAsync());
        client = cluster[0].Connect();
    }

    [OneTimeTearDown]
    public async Task StopAsync()
    {
        await client.DisposeAsync();
        await observer.DisposeAsync();
        await cluster.DisposeAsync();
    }

    [Test]
    public async Task Bulk_work_waits_for_a_slow_observer_of_another_member_and_small_work_does_not(
        [Values("member", "observer", "client")] string origin
    )
    {
        ILoomStore store = origin switch
        {
            "member" => Member,
            "observer" => observer,
            _ => client,
        };
        LoomMap<int, Item> loaded = store.Map<int, Item>($"{origin}-loaded");
        LoomMap<int, Item> updated = await FillAsync(store, $"{origin}-updated", Records);
        LoomMap<int, Item> deleted = await FillAsync(store, $"{origin}-deleted", Records);
        _ = await FillAsync(store, $"{origin}-indexed", Records);
        _ = await FillAsync(store, $"{origin}-cleared", Records);
        await using SlowObserver slow = new(Member.Status.Configuration.Find(cluster[2].Id)!, Member);
        await UntilHeldAsync();

        Task[] bulk =
        [
            loaded.LoadAsync(Items(Records), item => item.Id),
            updated.UpdateInStepsAsync(item => item with { Count = 1 }, LoomUpdate.Idempotent),
            deleted.Where(item => item.Count == 0).DeleteInStepsAsync(),
            store.DeleteInStepsAsync(KeyRange.Prefix($"{origin}-cleared/")),
            BuildIndexAsync(store, $"{origin}-indexed"),
        ];
        LoomMap<int, Item> small = await FillAsync(store, $"{origin}-small", 10);
        await small.UpdateInStepsAsync(item => item with { Count = 1 }, LoomUpdate.Idempotent);
        await BuildIndexAsync(store, $"{origin}-small");
        await small.Where(item => item.Count == 1).DeleteInStepsAsync();
        await Wait.UntilAsync(async () => await loaded.CountAsync() > 0);
        await UntilHeldAsync();

        Assert.That(bulk.Select(work => work.IsCompleted), Is.All.False);
        Assert.That(await loaded.CountAsync(), Is.EqualTo(1000));
        slow.HasCaughtUp = true;
        await Task.WhenAll(bulk).WaitAsync(Wait.Timeout / 2);
        Assert.That(await loaded.CountAsync(), Is.EqualTo(Records));
    }

    [Test]
    public async Task A_replica_whose_applier_hangs_holds_bulk_work_only_until_it_counts_as_stuck(
        [Values] bool isObserver
    )
    {
        LoomStore replica = isObserver ? observer : (LoomStore)cluster[Follower].Store;

        // The replica is slow only for three seconds, which a stall of this machine may let pass unseen.
        await Wait.UntilAsync(async () =>
        {
            await Member.PutAsync("sign", "of life");
            await replica.ReadBarrierAsync();
            await using HungApplier hung = await HungApplier.StartAsync(replica);
            await Member.PutAsync("not", "applied");
            if (await TryGetSlicesAsync(3))
            {
                return false;
            }

            await Wait.UntilAsync(() => TryGetSlicesAsync(3)).WaitAsync(Wait.Timeout / 2);
            return true;
        });
    }

    [Test]
    public async Task A_member_that_does_not_respond_holds_nothing_up()
    {
        string follower = Follower;
        await cluster.StopAsync(follower);
        try
        {
            await Member.PutAsync("not", "applied");
            await Wait.UntilAsync(() => TryGetSlicesAsync(3)).WaitAsync(Wait.Timeout / 2);
        }
        finally
        {
            await cluster.StartAllAsync(follower);
        }
    }

    /// <summary>It takes a new object for the map, because one that has written can get no further index.</summary>
    private static Task<long> BuildIndexAsync(ILoomStore store, string map) =>
        store.Map<int, Item>(map).AddIndex("count", item => item.Count).RebuildAsync();

    private static IEnumerable<Item> Items(int count) => Enumerable.Range(0, count).Select(id => new Item(id, 0));

    private static async Task<LoomMap<int, Item>> FillAsync(ILoomStore store, string name, int records)
    {
        await store.Map<int, Item>(name).LoadAsync(Items(records), item => item.Id);
        return store.Map<int, Item>(name);
    }

    /// <summary>Waits until each member holds its bulk work.</summary>
    private Task UntilHeldAsync() =>
        Task.WhenAll(
            cluster.Running.Select(server =>
                Wait.UntilAsync(async () => await server.Store.AskPaceAsync(default) == TimeSpan.Zero)
            )
        );

    /// <summary>Returns whether bulk work gets this many slices of time in a row.</summary>
    private async Task<bool> TryGetSlicesAsync(int count)
    {
        for (int i = 0; i < count; i++)
        {
            TimeSpan allowed = await Member.AskPaceAsync(default);
            if (allowed == TimeSpan.Zero)
            {
                return false;
            }

            await Task.Delay(allowed + TimeSpan.FromMilliseconds(10));
        }

        return true;
    }

    internal sealed record Item(int Id, int Count);

    /// <summary>An observer that reports activity, but no entry as applied until the test says so.</summary>
    private sealed class SlowObserver : IAsyncDisposable
    {
        private readonly RawObserver raw;
        private readonly Task reporting;
        private volatile bool hasCaughtUp;
        private volatile bool isClosed;

        public SlowObserver(Loom.Raft.Member source, ILoomReplica member)
        {
            raw = new(source, member.Status.Raft.AppliedIndex, largestWrite: 1);
            _ = raw.Connection.Receive(Frame.MaxBody);
            reporting = ReportAsync();
        }

        public bool HasCaughtUp
        {
            set => hasCaughtUp = value;
        }

        public async ValueTask DisposeAsync()
        {
            isClosed = true;
            await reporting;
            raw.Dispose();
        }

        private async Task ReportAsync()
        {
            for (long activity = 1; !isClosed; activity++)
            {
                FeedCodec.Encode(raw.Connection.Begin(), new AppliedReport(hasCaughtUp ? long.MaxValue : 0, activity));
                raw.Connection.Send(FrameKind.AppliedReport);
                await Task.Delay(50);
            }
        }
    }

    /// <summary>Holds the lock that a replica's applier needs.</summary>
    private sealed class HungApplier : IAsyncDisposable
    {
        private readonly TaskCompletionSource held = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private readonly ManualResetEventSlim released = new();
        private readonly Task holding;

        private HungApplier(LoomStore replica) =>
            holding = Task.Factory.StartNew(
                () => replica.Replica.Machine.ReadTimes(_ => Hold()),
                CancellationToken.None,
                TaskCreationOptions.LongRunning,
                TaskScheduler.Default
            );

        public static async Task<HungApplier> StartAsync(LoomStore replica)
        {
            HungApplier hung = new(replica);
            await hung.held.Task;
            return hung;
        }

        public async ValueTask DisposeAsync()
        {
            released.Set();
            await holding;
            released.Dispose();
        }

        private bool Hold()
        {
            held.SetResult();
            return released.Wait(Wait.Timeout);
        }
    }
}
