using Loom.Raft.Consensus;
using Loom.Raft.Consensus.Membership;
using Loom.Raft.Model;
using Loom.Raft.Replica;
using NUnit.Framework;

namespace Loom.Raft.Tests.Replica;

/// <summary>E17: a list calls a member gone only when it can be stopped.</summary>
internal sealed class ShownMembersTests
{
    private ReplicaCluster cluster = null!;
    private ReplicaNode leader = null!;

    private ReplicaNode Standby => cluster.Nodes[3];

    private ReplicaNode[] Followers => [.. cluster.Nodes[..3].Where(node => node != leader)];

    [SetUp]
    public void Start()
    {
        cluster = new ReplicaCluster(3, standbys: 1);
        leader = cluster.WaitForLeader();
        cluster.Settle(leader);
    }

    [Test]
    public void A_voter_can_be_stopped_once_any_member_no_longer_lists_it([Values] bool leads, [Values] bool isRemoved)
    {
        ReplicaNode leaver = leads ? leader : Followers[0];
        cluster.Kill(Followers[1]);
        MemberStep leave = isRemoved ? MemberStep.Remove(leaver.Id) : MemberStep.Demote(leaver.Id);
        Ask(Standby, [MemberStep.Promote(Standby.Id), leave]);

        cluster.Until(() => cluster.Nodes.Any(node => ListOf(node).Find(leaver.Id)?.Role != MemberRole.Voter));
        cluster.Kill(leaver);

        // Whoever leads may be lost with all that it has not sent. A restart makes the others elect with their own logs.
        ReplicaNode restarted = cluster.Leader!;
        cluster.Kill(restarted);
        cluster.Restart(restarted);
        cluster.Run(5000);
        Assert.That(cluster.Leader?.Replica.Core.IsConfirmed, Is.True);
    }

    [Test]
    public void A_removal_that_a_new_leader_drops_never_takes_the_member_off_a_list()
    {
        cluster.Lose = (from, _, _) => from == leader.Number && leader.Replica.Core.Configuration.Members.Count == 3;
        Ask(leader, [MemberStep.Remove(Standby.Id)], timeout: 100);
        cluster.Until(() => leader.Replica.Core.Configuration.Find(Standby.Id) is null);
        Assert.That(ListOf(leader).Find(Standby.Id)?.Transition, Is.EqualTo(MemberTransition.Leaves));

        cluster.Until(() => leader.Replica.Core.Configuration.Find(Standby.Id) is not null);

        Assert.That(ListOf(leader).Find(Standby.Id)?.Transition, Is.EqualTo(MemberTransition.None));
    }

    /// <summary>Neither of the two configurations that the leader then goes by has the voter among its members.</summary>
    [Test]
    public void A_repeated_change_waits_while_the_last_step_is_not_committed()
    {
        MemberStep[] replace = [MemberStep.Promote(Standby.Id), MemberStep.Remove(Followers[0].Id)];
        RaftCore core = leader.Replica.Core;
        Ask(leader, replace);
        cluster.Until(() => core.Configuration is { IsJoint: false, Members.Count: 3 });

        Ask(leader, replace);

        Assert.That(leader.Changes, Is.Empty);
        cluster.Until(() => leader.Changes.Count == 2);
        Assert.That(leader.Changes.Select(change => change.Outcome.Succeeded), Is.All.True);
    }

    /// <summary>That is all which an observer has, or a member whose log starts with a snapshot.</summary>
    [Test]
    public void A_joint_configuration_alone_names_the_members_that_leave()
    {
        Configuration before = cluster.Configuration;
        Member promoted = before.Members[3] with { Role = MemberRole.Voter };
        Member demoted = before.Members[1] with { Role = MemberRole.Standby };
        Configuration joint = JointConsensus.Through(
            before,
            before with
            {
                Members = [demoted, before.Members[2], promoted],
            }
        );

        Configuration listed = ShownMembers.Of(ConfigurationCodec.Decode(ConfigurationCodec.Encode(joint)));

        Assert.That(
            listed.Members.Select(member => $"{member.Name} {member.Role} {member.Transition}"),
            Is.EqualTo(["m0 Voter Leaves", "m1 Voter LosesVote", "m2 Voter None", "m3 Voter GainsVote"])
        );
    }

    private static Configuration ListOf(ReplicaNode node) => node.Replica.CaptureStatus().Listed!;

    private void Ask(ReplicaNode caller, MemberStep[] steps, int timeout = 10_000)
    {
        MembershipChange change = new(steps) { AcceptRisk = "a test" };
        long deadline = cluster.Now + (timeout * ReplicaCluster.Millisecond);
        caller.Handle(new MembershipRequested(new MembershipRequest(change, deadline, null)));
    }
}
