using Loom.Raft.Consensus;
using NUnit.Framework;

namespace Loom.Raft.Tests.Consensus;

/// <summary>G8: no read lease rests on a clock that the leader doubts. Three cores, and all of them have readers.</summary>
internal sealed class DoubtedClockTests
{
    private CoreCluster cluster = null!;

    [Test]
    public void A_doubted_member_loses_its_lease_and_its_promise_does_not_count()
    {
        Configuration on = Configurations.Of(3) with { ReadLeaseDuration = TimeSpan.FromSeconds(1) };
        cluster = new CoreCluster(on);
        Array.ForEach(cluster.Nodes, node => cluster.Step(node, new ReadLeaseWanted(true)));
        Assert.That(HoldersAfter(6000), Is.EqualTo([true, true, true]));

        cluster[0].Core.Inputs.DoubtedClocks = [cluster[1].Id];
        Assert.That(HoldersAfter(200), Is.EqualTo([true, false, true]), "recalled before it ends");
        Assert.That(HoldersAfter(3000), Is.EqualTo([true, false, true]));

        cluster[0].Core.Inputs.DoubtedClocks = [cluster[1].Id, cluster[2].Id];
        Assert.That(
            HoldersAfter(1000),
            Is.EqualTo([false, false, false]),
            "the leader's own needs a quorum's promises"
        );

        cluster[0].Core.Inputs.DoubtedClocks = [];
        Assert.That(HoldersAfter(1000), Is.EqualTo([true, true, true]));
    }

    /// <summary>Only the first member wakes up, so it leads.</summary>
    private bool[] HoldersAfter(int milliseconds)
    {
        cluster.Run(cluster[0], milliseconds);
        return [.. cluster.Nodes.Select(node => node.Core.ReadLease.Until > cluster.Now)];
    }
}
