using Loom.Raft.Consensus;
using Loom.Raft.Replica;
using NUnit.Framework;

namespace Loom.Raft.Tests.Replica;

/// <summary>What members hear whose configuration is not the leader's (E4).</summary>
internal sealed class ChangingMembersTests
{
    /// <summary>The removal moves the dead voter to another position.</summary>
    [TestCase(typeof(AppendRequest), TestName = "A follower that lacks the change names the missing voter")]
    [TestCase(typeof(Heartbeat), TestName = "A follower with an older heartbeat names the missing voter")]
    public void A_follower_names_the_missing_voter(Type lost)
    {
        ReplicaCluster cluster = new(7);
        ReplicaNode leader = cluster.WaitForLeader();
        cluster.Settle(leader);
        ReplicaNode[] others = [.. cluster.Nodes.Where(n => n != leader)];
        (ReplicaNode removed, ReplicaNode follower, ReplicaNode dead) = (others[0], others[1], others[3]);
        cluster.Kill(dead);
        cluster.Until(() => Missing(follower).Contains(dead.Id));

        Remove(cluster, leader, removed);
        cluster.Until(() => leader.Replica.Core.Configuration.IsJoint);
        cluster.Lose = (_, to, message) => to == follower.Number && message.GetType() == lost;
        cluster.Run(300);
        Assert.That(leader.Changes.Single().Outcome.Succeeded);
        Assert.That(Missing(follower), Is.EqualTo(new[] { dead.Id }));
    }

    [TestCase(5, 0, TestName = "A voter that is removed together with the leader hears that it is done")]
    [TestCase(4, 1, TestName = "A standby that is removed together with the leader hears that it is done")]
    public void A_member_that_is_removed_together_with_the_leader_hears_that_it_is_done(int voters, int standbys)
    {
        ReplicaCluster cluster = new(voters, standbys);
        ReplicaNode leader = cluster.WaitForLeader();
        cluster.Settle(leader);
        ReplicaNode caller = cluster.Nodes.Last(n => n != leader);
        Remove(cluster, caller, caller, leader);
        cluster.Until(() => caller.Changes.Count > 0);
        Assert.That(caller.Changes[0].Outcome.Succeeded, $"{caller.Changes[0].Outcome}");
        Assert.That(cluster.Leader!.Replica.Core.Configuration.IsJoint, Is.False, "both may be switched off now");
    }

    /// <summary>E7. Each of the two is harmless alone. Together they let the loss of one datacenter stop writes.</summary>
    [Test]
    public void Of_two_voters_that_are_added_at_once_the_leader_refuses_the_one_after_which_less_may_be_lost()
    {
        ReplicaCluster cluster = new(4);
        ReplicaNode leader = cluster.WaitForLeader();
        cluster.Settle(leader);
        cluster.Lose = (_, to, _) => cluster.Nodes.All(node => node.Number != to);
        ReplicaNode[] callers = [.. cluster.Nodes.Where(n => n != leader).Take(2)];
        foreach (ReplicaNode caller in callers)
        {
            string name = $"new{caller.Number}";
            MemberStep add = MemberStep.Add(
                new MemberId(100 + caller.Id.Value),
                name,
                "dc0",
                MemberRole.Joining,
                [$"http://{name}:1"]
            );
            long deadline = cluster.Now + (10_000 * ReplicaCluster.Millisecond);
            caller.Handle(new MembershipRequested(new MembershipRequest(new([add]), deadline, null)));
        }

        cluster.Until(() => callers.All(caller => caller.Changes.Count > 0));
        Assert.That(
            callers.Select(caller => caller.Changes[0].Outcome.Refusal),
            Is.EquivalentTo((MembershipRefusal[])[0, MembershipRefusal.LessTolerance]),
            $"{callers[0].Changes[0].Outcome}"
        );
    }

    /// <summary>E12. Each request arrives before the voters have flushed the empty entry for the previous one.</summary>
    [Test]
    public void Repeated_requests_do_not_hold_up_the_first_one()
    {
        ReplicaCluster cluster = new(5);
        ReplicaNode leader = cluster.WaitForLeader();
        cluster.Settle(leader);
        ReplicaNode removed = cluster.Nodes.First(n => n != leader);
        foreach (ReplicaNode node in cluster.Nodes)
        {
            node.FlushMilliseconds = 100;
        }

        for (int repeat = 0; repeat < 50; repeat++)
        {
            Remove(cluster, leader, removed);
            cluster.Run(40);
        }

        Assert.That(leader.Replica.Core.Configuration.Find(removed.Id), Is.Null);
        Assert.That(leader.Changes.Any(change => change.Outcome.Succeeded));
    }

    private static void Remove(ReplicaCluster cluster, ReplicaNode caller, params ReplicaNode[] removed)
    {
        MembershipChange change = new([.. removed.Select(n => MemberStep.Remove(n.Id))]) { AcceptRisk = "a test" };
        long deadline = cluster.Now + (10_000 * ReplicaCluster.Millisecond);
        caller.Handle(new MembershipRequested(new MembershipRequest(change, deadline, null)));
    }

    private static List<MemberId> Missing(ReplicaNode node)
    {
        List<MemberId> missing = [];
        node.Replica.Core.MissingMembers(missing);
        return missing;
    }
}
