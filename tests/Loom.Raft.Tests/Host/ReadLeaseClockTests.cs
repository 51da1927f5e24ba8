using Loom.Platform;
using Loom.Raft.Model;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Host;

/// <summary>
/// G4: a reader compares its own clock with the end of the lease. Method: the time jumps for the reader's thread alone.
/// The loop then still publishes the lease, as it does when a frozen process wakes up and a reader runs first.
/// </summary>
public sealed class ReadLeaseClockTests
{
    [ThreadStatic]
    private static long? readerTime;

    [Test]
    [Category(Tier.Slow)]
    public async Task A_reader_gets_no_lease_that_has_ended_although_the_loop_has_not_withdrawn_it()
    {
        await using InProcessCluster<RaftNode> cluster = RaftNodeKind.NewThree();
        cluster.Settings().Now = static () => readerTime ?? MonotonicClock.Nanoseconds;
        cluster.Settings().Change = static options => options.FirstSettings = [$"{ClusterSettings.ReadLeases}=2s"];
        await cluster.StartAllAsync();

        foreach (IRaftNode node in cluster.Running)
        {
            await Wait.UntilAsync(
                () =>
                {
                    if (node.TakeReadLease() is not { } lease)
                    {
                        return false;
                    }

                    // The loop may renew the lease between two looks. Only looks at one lease count.
                    ReadLease? atEnd = TakeAt(node, lease.Until);
                    if (!ReferenceEquals(TakeAt(node, lease.Until - 1), lease))
                    {
                        return false;
                    }

                    Assert.That(atEnd, Is.Null);
                    return true;
                },
                "a member that reads got no lease"
            );
        }
    }

    private static ReadLease? TakeAt(IRaftNode node, long time)
    {
        readerTime = time;
        ReadLease? lease = node.TakeReadLease();
        readerTime = null;
        return lease;
    }
}
