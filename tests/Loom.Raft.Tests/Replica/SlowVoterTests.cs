using Loom.Raft.Proposals;
using NUnit.Framework;

namespace Loom.Raft.Tests.Replica;

/// <summary>L8: a voter that has not flushed the new term yet responds to heartbeats, and acknowledges no entry.</summary>
internal sealed class SlowVoterTests
{
    [Test]
    public void A_leader_stays_while_the_voter_that_it_needs_flushes_the_new_term()
    {
        ReplicaCluster cluster = new(voters: 3);
        ReplicaNode first = cluster.WaitForLeader();
        cluster.Settle(first);
        ReplicaNode slow = cluster.Follower;
        slow.HoldDisk = slow.HoldApplier = true;
        cluster.Kill(first);
        cluster.Restart(first);
        ReplicaNode leader = cluster.WaitForLeader();
        cluster.Settle(leader);
        long term = leader.Log.HardState.Term;

        cluster.Kill(cluster.Nodes.Single(node => node != leader && node != slow));
        ProposalRequest write = leader.Propose(1);
        cluster.Run(5000);

        Assert.That(cluster.Leader, Is.SameAs(leader));
        Assert.That(leader.CompletionOf(write), Is.Null);
        slow.ResumeDisk();
        cluster.Until(() => leader.CompletionOf(write) is not null);
        Assert.That(leader.Log.HardState.Term, Is.EqualTo(term));
    }
}
