using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Replica;

/// <summary>
/// E8, N3: a leader that cannot flush or apply while the others go on hands over; one that is no worse than the others
/// stays.
/// </summary>
[TestFixture]
public sealed class LeaderHealthTests
{
    private const long ElectionTimeout = 1000 * ReplicaCluster.Millisecond;

    [Test]
    public void A_leader_whose_flush_hangs_while_the_others_commit_hands_over()
    {
        ReplicaCluster cluster = new(3);
        ReplicaNode hung = cluster.WaitForLeader();
        hung.HoldDisk = true;
        long began = cluster.Now;
        cluster.Follower.Propose(1);
        cluster.Until(() => cluster.Leader is { } other && other != hung);
        Assert.That(
            cluster.Now - began,
            Is.GreaterThan(ElectionTimeout / 2).And.LessThan(ElectionTimeout),
            "a hand-over, not an election by time-out"
        );

        // Writes go through a member that is well, and the old leader comes back when its disk does.
        Raft.Proposals.ProposalRequest write = cluster.Leader!.Propose(2);
        cluster.Until(() => cluster.Leader!.CompletionOf(write) is { Succeeded: true });
        hung.HoldDisk = false;
        hung.ResumeDisk();
        cluster.Until(() => hung.Replica.Applied == cluster.Leader!.Replica.Applied);
    }

    /// <summary>Only some entries are timed, so the flush hangs at each distance from the last of them.</summary>
    [Test]
    public void A_busy_leader_whose_flush_hangs_hands_over_as_soon([Range(0, 5)] int laterWrites)
    {
        ReplicaCluster cluster = new(3);
        ReplicaNode hung = cluster.WaitForLeader();
        long hangsAt = cluster.Now + ((200 + (10 * laterWrites)) * ReplicaCluster.Millisecond);
        WriteUntil(cluster, () => cluster.Now >= hangsAt);

        hung.HoldDisk = true;
        WriteUntil(cluster, () => cluster.Leader is { } other && other != hung);

        Assert.That(cluster.Now - hangsAt, Is.LessThan(ElectionTimeout));
    }

    [Test]
    public void Disks_that_all_hang_move_nobody()
    {
        ReplicaCluster cluster = new(3);
        ReplicaNode leader = cluster.WaitForLeader();
        long term = leader.Replica.Core.Term;
        foreach (ReplicaNode node in cluster.Nodes)
        {
            node.HoldDisk = true;
        }

        Raft.Proposals.ProposalRequest write = cluster.Follower.Propose(1);
        cluster.Run(5000);
        Assert.That(
            (cluster.Leader, leader.Replica.Core.Term, leader.Replica.Core.Transferring),
            Is.EqualTo((leader, term, false))
        );
        foreach (ReplicaNode node in cluster.Nodes)
        {
            node.HoldDisk = false;
            node.ResumeDisk();
        }

        cluster.Until(() => cluster.Nodes.Any(n => n.CompletionOf(write) is { Succeeded: true }));
        Assert.That(leader.Replica.Core.Term, Is.EqualTo(term));
    }

    [Test]
    public void An_idle_leader_owes_nothing_to_its_disk()
    {
        ReplicaCluster cluster = new(3);
        ReplicaNode leader = cluster.WaitForLeader();
        leader.HoldDisk = true;
        cluster.Run(20_000);
        Assert.That(cluster.Leader, Is.SameAs(leader));
    }

    [Test]
    public void A_leader_whose_applier_hangs_for_ten_seconds_hands_over()
    {
        ReplicaCluster cluster = new(3);
        ReplicaNode stuck = cluster.WaitForLeader();
        stuck.HoldApplier = true;
        cluster.Follower.Propose(1);
        cluster.Run(9500);
        Assert.That(cluster.Leader, Is.SameAs(stuck));
        cluster.Until(() => cluster.Leader is { } other && other != stuck);
        Raft.Proposals.ProposalRequest write = cluster.Leader!.Propose(2);
        cluster.Until(() => cluster.Leader!.CompletionOf(write) is { Succeeded: true });
    }

    [Test]
    public void A_leader_whose_flushes_are_slower_than_the_quorums_for_five_seconds_hands_over()
    {
        ReplicaCluster cluster = new(3);
        ReplicaNode slow = cluster.WaitForLeader();
        slow.FlushMilliseconds = 200;
        long began = cluster.Now;
        WriteUntil(cluster, () => cluster.Leader is { } other && other != slow);
        Assert.That(
            cluster.Now - began,
            Is.InRange(5000 * ReplicaCluster.Millisecond, 8000 * ReplicaCluster.Millisecond)
        );
    }

    [Test]
    [Category(Tier.Slow)]
    public void Disks_that_are_slow_alike_move_nobody()
    {
        ReplicaCluster cluster = new(3);
        ReplicaNode leader = cluster.WaitForLeader();
        foreach (ReplicaNode node in cluster.Nodes)
        {
            node.FlushMilliseconds = 200;
        }

        WriteUntil(cluster, () => cluster.Now > 20_000 * ReplicaCluster.Millisecond);
        Assert.That(cluster.Leader, Is.SameAs(leader));
    }

    /// <summary>Each flush takes longer than one that counts as hung, and the followers finish theirs a little sooner.</summary>
    [TestCase(600, 700)]
    [TestCase(1100, 1150)]
    public void Disks_that_are_very_slow_and_nearly_alike_move_no_leader(int followers, int own)
    {
        ReplicaCluster cluster = new(3);
        ReplicaNode leader = cluster.WaitForLeader();
        long term = leader.Replica.Core.Term;
        foreach (ReplicaNode node in cluster.Nodes)
        {
            node.FlushMilliseconds = node == leader ? own : followers;
        }

        for (int number = 1; number <= 100; number++)
        {
            leader.Propose(number);
            cluster.Run(300);
        }

        Assert.That((cluster.Leader, leader.Replica.Core.Term), Is.EqualTo((leader, term)));
    }

    [Test]
    public void A_leader_whose_disk_alone_does_not_recover_hands_over_after_five_seconds()
    {
        ReplicaCluster cluster = new(3);
        ReplicaNode hung = cluster.WaitForLeader();
        cluster.Nodes.ToList().ForEach(node => node.HoldDisk = true);
        hung.Propose(1);
        cluster.Run(10_000);
        foreach (ReplicaNode node in cluster.Nodes.Where(node => node != hung))
        {
            node.HoldDisk = false;
            node.ResumeDisk();
        }

        long began = cluster.Now;
        cluster.Until(() => cluster.Leader is { } other && other != hung);

        Assert.That(cluster.Now - began, Is.InRange(5 * ElectionTimeout, 6 * ElectionTimeout));
    }

    [Test]
    [Category(Tier.Slow)]
    public void A_leader_whose_slow_disk_is_needed_for_the_quorum_stays()
    {
        ReplicaCluster cluster = new(3);
        ReplicaNode leader = cluster.WaitForLeader();
        leader.FlushMilliseconds = 200;
        cluster.Isolate(cluster.Nodes.First(n => n != leader));
        WriteUntil(cluster, () => cluster.Now > 20_000 * ReplicaCluster.Millisecond);
        Assert.That(cluster.Leader, Is.SameAs(leader));
    }

    /// <summary>A write every 10 ms, whatever became of the ones before.</summary>
    private static void WriteUntil(ReplicaCluster cluster, Func<bool> done)
    {
        for (long number = 1; !done(); number++)
        {
            cluster.Leader?.Propose(number);
            cluster.Run(10);
            Assert.That(number, Is.LessThan(5000), "it never came");
        }
    }
}
