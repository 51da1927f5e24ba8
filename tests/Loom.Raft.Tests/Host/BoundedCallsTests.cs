using Loom.Platform;
using Loom.Raft.Host;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Host;

/// <summary>
/// P5 for calls that wait outside the replica's own queues: refused with a definite outcome, and the room comes back.
/// </summary>
public sealed class BoundedCallsTests
{
    [Test]
    [Category(Tier.Slow)]
    public async Task Calls_that_wait_for_formation_are_bounded()
    {
        await using InProcessCluster<RaftNode> cluster = RaftNodeKind.NewThree();
        RaftNode node = await cluster.StartAsync("east", o => o.ElectionTimeout = TimeSpan.FromSeconds(2));
        Task[] waiting =
        [
            .. Enumerable
                .Range(0, FormationWait.MaxCalls)
                .Select(i =>
                    i % 2 == 0 ? node.ProposeAsync(new byte[1]).AsTask() : (Task)node.ReadBarrierAsync().AsTask()
                ),
        ];
        RaftException refused = await RaftCalls.Thrown(async () => await node.ProposeAsync(new byte[1]));
        Assert.That((refused.Code, refused.Outcome), Is.EqualTo((RaftErrorCode.Overloaded, WriteOutcome.NotApplied)));
        Assert.That(waiting.Count(t => t.IsCompleted), Is.Zero);

        await cluster.StartAsync("west");
        await cluster.StartAsync("south");
        foreach (Task call in waiting)
        {
            // They may have waited longer than three election timeouts: what counts is that each is answered.
            try
            {
                await call.WaitAsync(RaftCalls.Soon());
            }
            catch (RaftException late) when (late.Code == RaftErrorCode.NoQuorum) { }
        }

        await node.WaitForLeaderAsync(RaftCalls.Soon());
        Assert.That((await node.ProposeAsync(new byte[1], RaftCalls.Soon())).Index, Is.Positive);
    }

    /// <summary>
    /// Method: the clock stands still until the test lets it go, so that nothing is answered. It does so for all threads
    /// of the member, because each of them may run the loop.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task Transfers_that_nobody_answers_are_bounded()
    {
        await using InProcessCluster<RaftNode> cluster = RaftNodeKind.NewCluster("solo");
        using ManualResetEventSlim go = new(true);
        HostSettings settings = RaftNode.SettingsFor(cluster.Options("solo"), 7) with
        {
            Now = () =>
            {
                if (Thread.CurrentThread.Name?.StartsWith("loom ", StringComparison.Ordinal) == true)
                {
                    go.Wait();
                }
                return MonotonicClock.Nanoseconds;
            },
        };
        await using RaftNode node = await RaftNode.OpenAsync(settings, new ListMachine());
        await node.WaitForLeaderAsync(RaftCalls.Soon());
        go.Reset();
        Task[] waiting =
        [
            .. Enumerable.Range(0, WaitingCalls.MaxTransfers).Select(_ => node.TransferLeadershipAsync().AsTask()),
        ];
        Task oneMore = node.TransferLeadershipAsync().AsTask();
        go.Set();
        RaftException refused = await RaftCalls.Thrown(() => oneMore.WaitAsync(RaftCalls.Soon()));
        Assert.That(refused.Code, Is.EqualTo(RaftErrorCode.Overloaded));
        foreach (Task call in waiting)
        {
            Assert.That(
                (await RaftCalls.Thrown(() => call.WaitAsync(RaftCalls.Soon()))).Code,
                Is.EqualTo(RaftErrorCode.BadTransferTarget)
            );
        }

        Assert.That(
            (await RaftCalls.Thrown(async () => await node.TransferLeadershipAsync())).Code,
            Is.EqualTo(RaftErrorCode.BadTransferTarget)
        );
    }
}
