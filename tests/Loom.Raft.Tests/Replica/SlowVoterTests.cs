using Loom.Raft.Proposals;
using NUnit.Framework;

namespace Loom.Raft.Tests.Replica;

/// <summary>One voter has a slow disk, and the others cannot do without it.</summary>
internal sealed class SlowVoterTests
{
    /// <summary>
    /// E3: the quick survivor knows only its own flushes, so it stops waiting long before the slow vote arrives.
    /// That vote must still count. Either survivor may be the one that campaigns first.
    /// </summary>
    [Test]
    public void An_election_takes_few_flushes_of_the_slow_survivor(
        [Values(1100, 5000)] int flushMilliseconds,
        [Values(0, 1)] int slowSurvivor,
        [Values] bool wasSlowBefore
    )
    {
        ReplicaCluster cluster = new(voters: 3);
        ReplicaNode first = cluster.WaitForLeader();
        cluster.Settle(first);
        ReplicaNode slow = cluster.Nodes.Where(node => node != first).ElementAt(slowSurvivor);
        slow.FlushMilliseconds = flushMilliseconds;
        for (int write = 0; wasSlowBefore && write < 3; write++)
        {
            _ = first.Propose(1);
            cluster.Run(3 * flushMilliseconds);
        }

        long diedAt = cluster.Now;
        cluster.Kill(first);
        _ = cluster.WaitForLeader();

        long milliseconds = (cluster.Now - diedAt) / ReplicaCluster.Millisecond;
        Assert.That(milliseconds, Is.LessThan(1000 + (6 * flushMilliseconds)));
    }

    /// <summary>L8: a voter that has not flushed the new term yet responds to heartbeats, and acknowledges no entry.</summary>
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
