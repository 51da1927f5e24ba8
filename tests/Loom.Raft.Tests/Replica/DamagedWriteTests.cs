using System.Runtime.InteropServices;
using Loom.Raft.Proposals;
using Loom.Raft.Replica;
using NUnit.Framework;

namespace Loom.Raft.Tests.Replica;

/// <summary>
/// A bit of a write flips in the memory of the member that proposes it (rule L10). That member must stop, the damaged
/// write must never be applied, and the other members must go on.
/// </summary>
public sealed class DamagedWriteTests
{
    /// <summary>The first write of a member waits until its session is open, and so has no checksum yet.</summary>
    private static ReplicaCluster WithOpenSessions(int members)
    {
        ReplicaCluster cluster = new(members);
        cluster.WaitForLeader();
        cluster.Nodes.ToList().ForEach(cluster.Settle);
        return cluster;
    }

    // Each follower has its turn, so one of these cases damages the write of the next leader.
    [Test]
    public void A_write_is_damaged_while_it_waits_for_an_election([Range(0, 3)] int follower, [Values] bool wasSent)
    {
        ReplicaCluster cluster = WithOpenSessions(5);
        ReplicaNode oldLeader = cluster.WaitForLeader();
        ReplicaNode node = cluster.Nodes.Where(one => one != oldLeader).ElementAt(follower);
        ProposalRequest? sent = wasSent ? node.Propose(100) : null;
        cluster.Kill(oldLeader);
        ProposalRequest write = sent ?? node.Propose(100);

        FlipLowestBit(write);
        cluster.Run(20_000);

        Assert.That(node.CompletionOf(write)?.Error, Is.EqualTo(RaftErrorCode.Failed));
        AssertOnlyItHasFailed(cluster, node, damagedValue: 101);
    }

    [Test]
    public void A_caller_that_leaves_a_shared_entry_gives_the_damaged_write_of_another_no_new_checksum()
    {
        ReplicaCluster cluster = WithOpenSessions(5);
        ReplicaNode node = cluster.Follower;
        cluster.Kill(cluster.WaitForLeader());
        ProposalRequest shared = node.Share(101, 2);
        ProposalRequest later = new(TallyMachine.Payload(200), cluster.Now + (1_000 * ReplicaCluster.Millisecond));

        FlipLowestBit(shared);
        node.Handle(new ProposalAbandoned(shared), new ProposalRequested(later));
        cluster.Run(20_000);

        Assert.That(node.CompletionOf(shared, 0)?.Succeeded, Is.False);
        Assert.That(node.CompletionOf(shared, 1)?.Succeeded, Is.False);
        Assert.That(node.CompletionOf(later)?.Error, Is.EqualTo(RaftErrorCode.Failed), "a caller of the same step");
        AssertOnlyItHasFailed(cluster, node, damagedValue: 103);
    }

    [Test]
    public void A_new_session_gives_a_damaged_write_no_new_checksum()
    {
        ReplicaCluster cluster = new(3, maxSessions: 1);
        ReplicaNode leader = cluster.WaitForLeader();
        ReplicaNode node = cluster.Follower;
        cluster.Settle(node);
        cluster.Settle(leader);
        cluster.Run(100);

        // The leader's session has displaced this member's. The member learns that from the intact write.
        cluster.Isolate(node);
        ProposalRequest write = node.Propose(100);
        node.Propose(7);
        FlipLowestBit(write);
        cluster.Heal();
        cluster.Run(20_000);

        Assert.That(node.CompletionOf(write)?.Succeeded, Is.False);
        AssertOnlyItHasFailed(cluster, node, damagedValue: 101);
    }

    /// <summary>Changes the number that the request's last write carries in its last eight bytes.</summary>
    private static void FlipLowestBit(ProposalRequest request) =>
        MemoryMarshal.AsMemory(request.Pending!.Body).Span[^8] ^= 1;

    private static void AssertOnlyItHasFailed(ReplicaCluster cluster, ReplicaNode failed, long damagedValue)
    {
        Assert.That(cluster.Nodes.Where(node => node.Replica.Failure is not null), Is.EqualTo(new[] { failed }));
        cluster.Kill(failed);
        cluster.Settle(cluster.Nodes.First(node => node.Alive));

        // The error advises to start the process again, so the member must then take writes.
        cluster.Settle(cluster.Restart(failed));
        cluster.AssertEqual();
        Assert.That(failed.Machine.Seen, Does.Not.Contain(damagedValue));
        Assert.That(cluster.Nodes.SelectMany(node => node.Machine.Seen), Does.Not.Contain(damagedValue));
    }
}
