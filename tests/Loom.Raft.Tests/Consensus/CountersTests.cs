using Loom.Raft.Consensus;
using NUnit.Framework;

namespace Loom.Raft.Tests.Consensus;

/// <summary>E9 and R1 on the leader, which is member 1. Members 2 and 3 vote, and member 4 is a standby.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class CountersTests
{
    private const long Millisecond = 1_000_000;

    private CoreCluster cluster = null!;

    [TestCase(2)]
    [TestCase(4)]
    public void A_far_member_that_waits_commits_before_the_leader(int sender)
    {
        Start(roundTrip: 20, "a b c b");
        Propose(sender);
        Settle(m => m.To.Value != 1);
        Assert.That(cluster.Nodes.Where(n => n.Core.Commit == 2), Is.EqualTo([cluster[sender - 1]]));
    }

    [Test]
    public void A_read_is_answered_when_the_leader_has_committed_what_may_have_been_counted()
    {
        Start(roundTrip: 20, "a b c b");
        Propose(sender: 2);
        ReadWithoutMatches();
        Assert.That(cluster.Reads, Is.Empty);
        Settle(_ => true);
        Assert.That(cluster.Reads.Single().Index, Is.EqualTo(2));
    }

    [TestCase(1, "a b c b", 2, Description = "one machine")]
    [TestCase(20, "a a a a", 2, Description = "one datacenter")]
    [TestCase(20, "a a c b", 4, Description = "the quorum is near")]
    [TestCase(20, "a b c a", 4, Description = "the sender is near")]
    public void Near_links_cost_no_message_and_delay_no_read(int roundTrip, string datacenters, int sender)
    {
        Start(roundTrip, datacenters);
        // Load makes round trips longer for a while.
        Heartbeats(roundTrip: 50);
        Propose(sender);
        ReadWithoutMatches();
        Assert.That(cluster.Reads.Single().Index, Is.EqualTo(1));
        Assert.That(
            cluster.InFlight.Select(m => m.To.Value),
            Is.EqualTo([1UL, 1UL, 1UL]),
            "one match of each follower"
        );
    }

    [TestCase(2, PlacementGoal.Majority, true)]
    [TestCase(4, PlacementGoal.Majority, false, Description = "a standby")]
    [TestCase(2, PlacementGoal.TwoDatacenters, false, Description = "in the leader's datacenter")]
    [TestCase(3, PlacementGoal.TwoDatacenters, true)]
    public void A_read_needs_no_round_if_its_sender_and_the_leader_are_a_quorum(
        int sender,
        PlacementGoal goal,
        bool isQuorum
    )
    {
        Start(roundTrip: 20, "a a c b", goal);
        cluster.Step(cluster[sender - 1], new ReadIndexRequested(1));
        Settle(m => m is not Heartbeat);
        Assert.That(cluster.Reads, Has.Count.EqualTo(isQuorum ? 1 : 0));
        Settle(_ => true);
        Assert.That(cluster.Reads.Single().Index, Is.EqualTo(1));
    }

    private void Start(int roundTrip, string datacenters, PlacementGoal goal = PlacementGoal.Majority)
    {
        Configuration configuration = Configurations.Of(3, 1, goal, datacenters.Split(' '));
        cluster = new CoreCluster(configuration);
        cluster.Step(cluster[0], Wake.Instance);
        Settle(_ => true);
        Heartbeats(roundTrip);
        Assert.That(cluster.Nodes.Select(n => n.Core.Commit), Is.All.EqualTo(1));
    }

    private void Heartbeats(int roundTrip)
    {
        for (int i = 0; i < 10; i++)
        {
            cluster.Now += 100 * Millisecond;
            cluster.Step(cluster[0], Wake.Instance);
            cluster.Now += roundTrip * Millisecond;
            Settle(_ => true);
        }
    }

    private void Propose(int sender) =>
        cluster.Step(
            cluster[0],
            new Propose([new ProposalItem(1, EntryKind.Command, new byte[1])]) { Senders = [cluster[sender - 1].Id] }
        );

    private void ReadWithoutMatches()
    {
        cluster.Step(cluster[0], new ReadIndexRequested(1));
        Settle(m => m is not (AppendAccepted or AppendRefused));
    }

    /// <summary>Flushes and delivers until only messages are left that may not pass.</summary>
    private void Settle(Predicate<Message> passes) => cluster.Deliver(passes, flushAll: true);
}
