using System.Text;
using Loom.Raft.Transport;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.Store.Tests.Observers.ObserverCalls;

namespace Loom.Store.Tests.Observers;

/// <summary>Observers that hang or send nonsense lose their own connection, and nothing else happens (O6).</summary>
[Category(Tier.Slow)]
internal sealed class FeedLimitTests
{
    private InProcessCluster<LoomStore> cluster = null!;
    private LoomStore healthy = null!;

    [OneTimeSetUp]
    public async Task StartAsync()
    {
        cluster = await StoreKind.StartThreeAsync();
        healthy = await cluster.ObserveAsync(home: 0);
    }

    [OneTimeTearDown]
    public async Task StopAsync() => await cluster.DisposeAsync();

    [Test]
    public async Task WritesAndOtherObserversGoOnBesideObserversThatReadNothing()
    {
        await PutAsync("large", 1_000_000);
        using RawObserver following = await SubscribeAsync(cluster[0].Status.Raft.AppliedIndex);
        using RawObserver copying = await SubscribeAsync(after: 0);
        using RawObserver halfway = await SubscribeAsync(cluster[0].Status.Raft.AppliedIndex);
        halfway.Send([8, 0, 0]);

        // Far more than the sockets hold.
        for (int i = 0; i < 12; i++)
        {
            await PutAsync("large", 1_000_000);
        }

        Assert.That(healthy.Get("large"u8.ToArray())?.Version, Is.EqualTo(13));
    }

    [TestCase((byte)FrameKind.Subscribe)]
    [TestCase((byte)FrameKind.Feed)]
    [TestCase((byte)FrameKind.Forward)]
    [TestCase((byte)FrameKind.ReadRequest)]
    [TestCase((byte)FrameKind.ChunkFirst)]
    [TestCase((byte)FrameKind.ChunkNext)]
    public async Task AFrameThatNoObserverSendsEndsItsConnectionOnly(byte kind)
    {
        using RawObserver wrong = await SubscribeAsync(cluster[0].Status.Raft.AppliedIndex);
        wrong.Connection.Begin().Byte(1);
        wrong.Connection.Send((FrameKind)kind);

        Assert.That(wrong.IsHungUp(), Is.True);
        await PutAsync($"behind {kind}", 8);
        Assert.That(cluster[0].Status.Raft.Failure, Is.Null);
    }

    [Test]
    public async Task AnObserverThatAcceptsLargerWritesThanItsSourceIsToldSo()
    {
        using RawObserver large = await SubscribeAsync(after: 0, largestWrite: int.MaxValue, FrameKind.SnapshotRefusal);
    }

    private Task PutAsync(string key, int bytes) =>
        RetryAsync(async () => await healthy.PutAsync(Encoding.UTF8.GetBytes(key), new byte[bytes]));

    /// <summary>It has read the first message. A stall of this machine may make the source refuse a try.</summary>
    private async Task<RawObserver> SubscribeAsync(long after, int largestWrite = 1, FrameKind first = FrameKind.Feed)
    {
        RawObserver? observer = null;
        await Wait.UntilAsync(() =>
        {
            try
            {
                observer = new RawObserver(cluster.MemberAt(0), after, largestWrite);
                return observer.Connection.Receive(Frame.MaxBody).Kind == first;
            }
            catch (IOException)
            {
                observer?.Dispose();
                return false;
            }
        });
        return observer!;
    }
}
