using Loom.Raft.Replica;
using NUnit.Framework;

namespace Loom.Raft.Tests.Replica;

/// <summary>
/// E12: a member that answers heartbeats and cannot write is not well. One of three voters is dead, and the disk of the
/// standby hangs. If that standby took the vote of the other follower, nothing would commit again.
/// </summary>
internal sealed class HungDiskTests
{
    private ReplicaCluster cluster = null!;
    private ReplicaNode leader = null!;
    private ReplicaNode follower = null!;
    private ReplicaNode standby = null!;

    private MembershipChange Replacement => new([MemberStep.Remove(follower.Id), MemberStep.Promote(standby.Id)]);

    [SetUp]
    public void OneVoterIsDead()
    {
        cluster = new ReplicaCluster(voters: 3, standbys: 1);
        leader = cluster.WaitForLeader();
        cluster.Settle(leader);
        ReplicaNode[] others = [.. cluster.Nodes.Where(node => node != leader)];
        (follower, standby) = (others[0], others[2]);
        cluster.Kill(others[1]);
        cluster.Run(3000);
    }

    [Test]
    public void In_a_quiet_cluster_the_leader_finds_the_hung_disk_before_it_changes_the_voters([Values] bool hangs)
    {
        standby.HoldDisk = standby.HoldApplier = hangs;
        long deadline = cluster.Now + (30_000 * ReplicaCluster.Millisecond);
        leader.Handle(new MembershipRequested(new MembershipRequest(Replacement, deadline, null)));
        cluster.Until(() => leader.Changes.Count > 0);
        Assert.That(leader.Changes[0].Outcome.Succeeded, Is.EqualTo(!hangs));
        Assert.That(leader.Changes[0].Outcome.Refusal, Is.EqualTo(hangs ? MembershipRefusal.NoQuorumLeft : 0));
        follower.HoldApplier = !hangs;
        cluster.Settle(leader);
    }

    [Test]
    public void After_a_write_the_dry_run_of_every_member_refuses_the_change()
    {
        standby.HoldDisk = standby.HoldApplier = true;
        cluster.Settle(leader);
        cluster.Run(3000);
        foreach (ReplicaNode asked in (ReplicaNode[])[leader, follower])
        {
            RaftNodeStatus status = asked.Replica.CaptureStatus();
            status = status with { Peers = [.. status.Peers.Select(peer => peer with { Connected = true })] };
            Assert.That(status.MissingMembers, Does.Contain(standby.Id));
            Assert.That(
                () => MembershipPreview.Of(cluster.Configuration, Replacement, status),
                Throws
                    .TypeOf<MembershipRefusedException>()
                    .With.Property(nameof(MembershipRefusedException.Refusal))
                    .EqualTo(MembershipRefusal.NoQuorumLeft)
            );
        }
    }

    /// <summary>The commit index stands still too, so this voter does not seem to be behind.</summary>
    [Test]
    public void Every_member_names_a_voter_whose_hung_disk_holds_up_all_writes()
    {
        follower.HoldDisk = true;
        _ = leader.Propose(1);
        cluster.Run(3000);
        Assert.That(leader.Replica.CaptureStatus().MissingVoters, Does.Contain(follower.Id));
        Assert.That(standby.Replica.CaptureStatus().MissingVoters, Does.Contain(follower.Id));
    }
}
