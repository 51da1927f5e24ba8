using System.Text;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.Store.Tests.Observers.ObserverCalls;

namespace Loom.Store.Tests.Observers;

/// <summary>Observers of three members, over sockets and on disks.</summary>
[Category(Tier.Slow)]
internal sealed class ObserverTests
{
    private static byte[] Utf8(string text) => Encoding.UTF8.GetBytes(text);

    private static Task PutAsync(LoomStore store, string key, int bytes = 8) =>
        RetryAsync(async () => await store.PutAsync(Utf8(key), new byte[bytes]));

    [Test]
    public async Task AnObserverCopiesTheStateReadsAndWritesAndLeavesNothing()
    {
        await using InProcessCluster<LoomStore> cluster = await StoreKind.StartThreeAsync();
        await PutAsync(cluster[0], "before");
        LoomStore observer = await cluster.ObserveAsync(home: 2);
        Assert.That(observer.Status.Raft.Term, Is.Positive, "without a term it refuses calls that require a leader");
        Assert.That(observer.Get(Utf8("before")), Is.Not.Null);

        await PutAsync(observer, "own", bytes: 1_000_000);
        Assert.That(observer.Get(Utf8("own"))?.Value.Length, Is.EqualTo(1_000_000));
        await RetryAsync(async () => await cluster[1].ReadBarrierAsync());
        Assert.That(cluster[1].Get(Utf8("own")), Is.Not.Null);
        Assert.That(cluster[1].Status.Configuration.Members, Has.Count.EqualTo(3));

        await observer.DisposeAsync();
        Assert.That(Directory.GetFileSystemEntries(cluster.At("observers")), Is.Empty);
        await Wait.UntilAsync(() => cluster[2].Status.Raft.Observers == 0);
    }

    [TestCase(false)]
    [TestCase(true)]
    public async Task ALinearizableReadSeesEachWriteOfAnotherObserver(bool readLeases)
    {
        await using InProcessCluster<LoomStore> cluster = await StoreKind.StartThreeAsync(options =>
            options.ReadLeases = readLeases
        );
        (LoomStore writer, LoomStore reader) = (await cluster.ObserveAsync(0), await cluster.ObserveAsync(1));
        for (int i = 0; i < 200; i++)
        {
            await PutAsync(writer, $"k{i}");
            KeyValue? read = null;
            await RetryAsync(async () => read = await reader.GetAsync(Utf8($"k{i}")));
            Assert.That(read, Is.Not.Null, $"write {i}");
        }
    }

    [Test]
    public async Task WritesApplyOnceAndAWatchMissesNoneWhileTheSourceStopsAndTheObserverComesHome()
    {
        await using InProcessCluster<LoomStore> cluster = await StoreKind.StartThreeAsync();
        LoomStore observer = await cluster.ObserveAsync(home: 1);
        Revision first = observer.Status.Revision.Next;
        int acknowledged = 0;
        bool stops = false;
        Task writing = Task.WhenAll(Enumerable.Range(0, 8).Select(_ => Task.Run(WriteAsync)));

        await Wait.UntilAsync(() => Volatile.Read(ref acknowledged) > 100);
        await cluster.StopAsync(1);
        int atStop = Volatile.Read(ref acknowledged);
        await Wait.UntilAsync(() => Volatile.Read(ref acknowledged) > atStop + 100);
        await cluster.StartAsync(1);
        await cluster.UntilFedByAsync(observer, 1);
        Volatile.Write(ref stops, true);
        await writing;

        Assert.That(observer.Get(Utf8("counter"))?.Version, Is.EqualTo(acknowledged));
        List<long> versions = [];
        await foreach (WatchBatch batch in observer.WatchAsync(KeyRange.Single(Utf8("counter")), first))
        {
            versions.AddRange(batch.Events.Select(change => change.KeyValue.Version));
            if (versions.Count >= acknowledged)
            {
                break;
            }
        }

        Assert.That(versions, Is.EqualTo(Enumerable.Range(1, acknowledged).Select(i => (long)i)));

        async Task WriteAsync()
        {
            while (!Volatile.Read(ref stops))
            {
                await PutAsync(observer, "counter");
                _ = Interlocked.Increment(ref acknowledged);
                await Task.Delay(5);
            }
        }
    }

    [Test]
    [Category(Tier.Full)]
    public async Task AnObserverLeavesASourceThatIsSilentAndReturnsWhenItResponds()
    {
        string behind = $"127.0.0.1:{FreePorts.Take()}";
        using Relay relay = new(behind);
        await using InProcessCluster<LoomStore> cluster = await StoreKind.StartThreeAsync(options =>
        {
            IReadOnlyList<InitialMember> all = options.InitialCluster;
            options.InitialCluster = [all[0], all[1] with { PeerUrls = [$"http://{relay.Endpoint}"] }, all[2]];
            options.ListenPeerUrls = options.Name == "m1" ? [$"http://{behind}"] : [];
        });
        LoomStore observer = await cluster.ObserveAsync(home: 1);

        relay.Freeze();
        await PutAsync(observer, "a");

        Assert.That(observer.Get(Utf8("a"))?.Version, Is.EqualTo(1));
        Assert.That(observer.Status.Raft.Source, Is.Not.EqualTo(cluster.MemberAt(1).Id));

        relay.Thaw();
        await cluster.UntilFedByAsync(observer, 1);
    }

    [Test]
    [Category(Tier.Full)]
    public async Task ASourceThatIsCutOffHangsUpBeforeItRefusesCallsButGoesOnWithACopy()
    {
        await using InProcessCluster<LoomStore> cluster = await StoreKind.StartThreeAsync(options =>
            options.ElectionTimeout = TimeSpan.FromSeconds(10)
        );
        for (int i = 0; i < 10; i++)
        {
            await cluster[0].PutAsync(Utf8($"large/{i}"), new byte[1_000_000]);
        }

        LoomStore observer = await cluster.ObserveAsync(home: 0);
        using RawObserver copying = new(cluster.MemberAt(0), after: 0, largestWrite: 1);
        _ = copying.Connection.Receive(int.MaxValue);
        await cluster.StopAsync(1);
        await cluster.StopAsync(2);

        await Wait.UntilAsync(() =>
        {
            copying.Ping();
            return observer.Status.Raft.Source.IsNone;
        });
        Assert.That(cluster[0].Status.Raft.NoQuorum, Is.False);

        // More than the sockets have held. It throws if the source has hung up.
        for (int received = 0; received < 7_000_000; )
        {
            received += copying.Connection.Receive(int.MaxValue).Body.Length;
        }

        await Wait.UntilAsync(() => observer.Status.Raft.IsCutOff);
    }

    [Test]
    [Category(Tier.Full)]
    public async Task WithoutAQuorumAnObserverServesLocalReadsAndGoesOnWhenTheMembersReturn()
    {
        await using InProcessCluster<LoomStore> cluster = await StoreKind.StartThreeAsync();
        LoomStore observer = await cluster.ObserveAsync(home: 0);
        await PutAsync(observer, "before");
        await cluster.StopAsync(1);
        await cluster.StopAsync(2);
        await Wait.UntilAsync(() => observer.Status.Raft.NoQuorum);

        Assert.That(observer.Get(Utf8("before")), Is.Not.Null);
        LoomException refusal = (
            await Assert.CatchAsync<LoomException>(async () => await observer.PutAsync(Utf8("lost"), Utf8("")))
        )!;
        Assert.That((refusal.Code, refusal.Outcome), Is.EqualTo((LoomErrorCode.NoQuorum, WriteOutcome.NotApplied)));

        await cluster.StartAsync(1);
        await PutAsync(observer, "after");
        Assert.That(observer.Get(Utf8("lost")), Is.Null);
    }

    [Test]
    public async Task AnObserverWithAnotherTokenGetsNoDataAndSaysWhy()
    {
        await using InProcessCluster<LoomStore> cluster = await StoreKind.StartThreeAsync();
        LoomStore stranger = await cluster.OpenObserverAsync("dc0", options => options.ClusterToken = "another");

        await Wait.UntilAsync(() =>
            stranger.Status.Raft.Problem?.Contains("another cluster token", StringComparison.Ordinal) == true
        );
        Assert.That(stranger.Status.Configuration.Members, Is.Empty);
        Assert.That(
            Assert.Catch<LoomException>(() => stranger.Get(Utf8("a")))!.Code,
            Is.EqualTo(LoomErrorCode.NotInitialized)
        );
    }

    [Test]
    public async Task ALowDiskOfAnObserverRaisesNoAlarmInTheCluster()
    {
        await using InProcessCluster<LoomStore> cluster = await StoreKind.StartThreeAsync();
        LoomStore observer = await cluster.OpenObserverAsync("dc0", options => options.MinFreeDiskBytes = 1L << 40);
        await cluster.UntilFedByAsync(observer, 0);
        await Wait.UntilAsync(() => observer.Status.DiskFreeBytes > 0);

        await PutAsync(observer, "a");
        Assert.That(observer.Status.Alarms, Is.Empty);
    }

    [TestCase("127.0.0.1:2380", "is no peer URL")]
    [TestCase("http://host", "is no peer URL")]
    [TestCase("https://host:2380", "PeerTls is null")]
    public async Task AWrongSeedIsRefusedAtOnce(string seed, string message) =>
        Assert.That(
            await Assert.CatchAsync<LoomException>(async () => await LoomStore.OpenAsync(new() { Seeds = [seed] })),
            ErrorCode.Is(LoomErrorCode.CannotOpen).And.Message.Contains(message)
        );
}
