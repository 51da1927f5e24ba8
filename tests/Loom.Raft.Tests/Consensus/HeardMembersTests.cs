using Loom.Raft.Consensus;
using NUnit.Framework;

namespace Loom.Raft.Tests.Consensus;

/// <summary>A follower names the members that it hears by position, and positions move when the members change.</summary>
internal sealed class HeardMembersTests
{
    private const long Heartbeat = 100_000_000;

    private CoreCluster cluster = null!;

    [Test]
    public void The_leader_believes_only_what_was_said_of_its_own_configuration()
    {
        Configuration before = Configurations.Of(3, 1, PlacementGoal.Majority, ["a", "b", "c", "a"]);
        cluster = new CoreCluster(before);
        cluster[1].Core.Inputs.Hears = 0b1111;
        Beat(times: 2);
        Assert.That(Believed(), Is.EqualTo(0b1111));

        // The response to this heartbeat comes behind the change.
        cluster.Now += Heartbeat;
        cluster.Step(cluster[0], Wake.Instance);
        Configuration after = before with { Members = [.. before.Members.Take(3)] };
        cluster.Step(cluster[0], new ProposeConfiguration(after));
        Assert.That(Believed(), Is.Zero);
        cluster.Deliver();
        Assert.That(Believed(), Is.Zero);

        cluster[1].Core.Inputs.Hears = 0b111;
        Beat(times: 1);
        Assert.That(Believed(), Is.EqualTo(0b111));
    }

    private ulong Believed()
    {
        List<PeerView> peers = [];
        cluster[0].Core.Peers(peers);
        return peers.Single(peer => peer.Id == cluster[1].Id).Hears;
    }

    private void Beat(int times)
    {
        for (int i = 0; i < times; i++)
        {
            cluster.Now += Heartbeat;
            cluster.Step(cluster[0], Wake.Instance);
            cluster.Deliver();
        }
    }
}
