using Loom.Raft.Consensus;
using Loom.Raft.Host;
using Loom.Raft.Model;
using Loom.Raft.Proposals;
using Loom.Raft.Replica;
using Loom.Raft.Tests.Transport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Replica;

/// <summary>Goal: the leader's history and its log name the holder that a write waited for, and no other. The clock is virtual.</summary>
[TestFixture]
public sealed class AwaitedHolderTests
{
    private ReplicaCluster cluster = null!;
    private ReplicaNode leader = null!;
    private ReplicaNode near = null!;
    private ReplicaNode far = null!;
    private EntryHistory history = null!;
    private SlowHolderLog slowHolders = null!;
    private LinesLog log = null!;

    private RaftCore Core => leader.Replica.Core;

    [SetUp]
    public void Start()
    {
        cluster = new ReplicaCluster(3, standbys: 2);
        (leader, near, far) = (cluster.WaitForLeader(), cluster.Nodes[3], cluster.Nodes[4]);
        cluster.Settle(leader);
        (history, slowHolders) = (new(leader.Id, Core, leader.Log), new(Core, log = new LinesLog()));
        ConfigurationAt basis = Core.Configurations[^1];
        Configuration next = basis.Configuration with { ReadLeaseDuration = TimeSpan.FromSeconds(1) };
        leader.Handle(new ConfigurationRequested(basis, next));
        Until(() => near.Replica.Lease.Take() is not null && far.Replica.Lease.Take() is not null);
    }

    [Test]
    public void The_last_holder_is_named_with_the_time_after_the_quorum()
    {
        DelayAppends(node =>
            node == far ? 80
            : node == near ? 40
            : 10
        );
        (MemberId holder, long milliseconds) = Write()!.Value;
        Assert.That(holder, Is.EqualTo(far.Id));
        Assert.That(milliseconds, Is.EqualTo(70).Within(5));
        Assert.That(log.Lines, Is.Empty);
    }

    [Test]
    public void A_holder_that_is_faster_than_the_quorum_is_not_named()
    {
        DelayAppends(node => node == far || node == near ? 10 : 40);
        Assert.That(Write(), Is.Null);
    }

    [Test]
    public void With_a_scope_the_holder_is_named_only_for_the_writes_that_it_has_delayed()
    {
        ConfigurationAt basis = Core.Configurations[^1];
        Configuration next = basis.Configuration.WithReadLeases(TimeSpan.FromSeconds(1), "odd")!;
        leader.Handle(new ConfigurationRequested(basis, next));
        Until(() => far.Replica.Lease.Take("odd") is not null);
        DelayAppends(node => node == far ? 80 : 10);
        Assert.That(Write(number: 2), Is.Null);

        // The even write comes later than the odd one, and commits with it before the holder has it.
        _ = leader.Propose(3);
        Run(30);
        Assert.That(Write(number: 4)?.Holder, Is.EqualTo(far.Id));
    }

    [Test]
    public void A_dead_holder_is_named_for_one_write_and_logged_once([Values(0, 800)] long silentBefore)
    {
        cluster.Kill(far);
        Run(silentBefore);
        Assert.That(Write()?.Holder, Is.EqualTo(far.Id));
        Assert.That(Write(), Is.Null);
        Run(5000);
        Assert.That(log.Lines, Has.Exactly(1).Items.And.All.StartsWith($"Member {NameOf(far)} loses its read lease"));
    }

    [Test]
    public void Each_slow_holder_is_logged_also_if_it_releases_its_lease()
    {
        DelayAppends(node => node == far || node == near ? 600 : 0);
        _ = Write();
        Assert.That(log.Lines.Select(line => line.Split(' ')[1]), Is.EquivalentTo([NameOf(near), NameOf(far)]));
    }

    [Test]
    public void A_lease_that_ends_without_a_delay_is_not_logged()
    {
        cluster.Kill(far);
        Run(35_000);
        Assert.That(Core.GrantedLeases, Is.Empty);
        Assert.That(Write(), Is.Null);
        Assert.That(log.Lines, Is.Empty);
    }

    private string NameOf(ReplicaNode node) => Core.Configuration.Find(node.Id)!.Name;

    private void DelayAppends(Func<ReplicaNode, long> milliseconds) =>
        cluster.Lose = (_, to, sent) =>
        {
            if (sent is not AppendRequest append)
            {
                return false;
            }

            ReplicaNode node = cluster.Nodes[to];
            cluster.Schedule(milliseconds(node) * ReplicaCluster.Millisecond, () =>
                node.Handle(new PeerMessage(append))
            );
            return true;
        };

    private (MemberId Holder, long Milliseconds)? Write(long? number = null)
    {
        ProposalRequest write = leader.Propose(number ?? cluster.Now);
        Until(() => leader.CompletionOf(write) is not null);
        EntryTimes times = history.Of(Core.Commit, Core.Term);
        Assert.That(times.Committed, Is.Not.Null);
        return times.AwaitedHolder is var (holder, since)
            ? (holder, (times.Committed!.Value - since) / ReplicaCluster.Millisecond)
            : null;
    }

    private void Run(long milliseconds)
    {
        long end = cluster.Now + (milliseconds * ReplicaCluster.Millisecond);
        Until(() => cluster.Now >= end);
    }

    /// <summary>Both look after each step, as the host lets them.</summary>
    private void Until(Func<bool> condition) =>
        cluster.Until(() =>
        {
            history.Tick(cluster.Now);
            slowHolders.Tick(cluster.Now, leader.Log.LastIndex);
            return condition();
        });
}
