using Loom.Raft.Consensus;
using Loom.Raft.Model;
using Loom.Raft.Proposals;
using Loom.Raft.Replica;
using NUnit.Framework;

namespace Loom.Raft.Tests.Replica;

/// <summary>
/// G9 on three voters and a standby. Read leases cover the odd numbers, and the standby holds one. All times are those
/// of a virtual clock.
/// </summary>
[TestFixture]
public sealed class LeaseScopeTests
{
    private const string Odd = "odd";

    private ReplicaCluster cluster = null!;
    private ReplicaNode leader = null!;
    private ReplicaNode standby = null!;

    private RaftCore Core => leader.Replica.Core;

    [SetUp]
    public void Start()
    {
        cluster = new ReplicaCluster(3, standbys: 1);
        leader = cluster.WaitForLeader();
        standby = cluster.Nodes[3];
        cluster.Settle(leader);
        ChangeScope(Odd);
        Hold(Odd);
    }

    [Test]
    public void A_write_outside_the_scope_waits_for_no_holder_and_one_inside_does()
    {
        LoseAppends();
        Assert.That(Commits(leader.Propose(2)));
        Assert.That(standby.Replica.Lease.Take(Odd)!.Index, Is.LessThan(Core.Commit));

        ProposalRequest inside = leader.Propose(3);
        Assert.That(Commits(inside), Is.False);
        cluster.Lose = (_, _, _) => false;
        cluster.Until(() => leader.CompletionOf(inside) is not null);
    }

    [Test]
    public void A_write_behind_an_awaited_one_waits_too_and_one_before_it_does_not()
    {
        LoseAppends();
        ProposalRequest[] writes = [leader.Propose(2), leader.Propose(3), leader.Propose(4)];
        Assert.That(writes.Select(Commits), Is.EqualTo([true, false, false]));
    }

    [Test]
    public void A_shared_entry_waits_if_its_last_write_is_inside_the_scope()
    {
        LoseAppends();
        Assert.That(Commits(leader.Share(2, count: 2)), Is.False);
    }

    [Test]
    public void A_dead_holder_delays_no_write_outside_the_scope()
    {
        cluster.Kill(standby);
        for (int number = 2; number <= 100; number += 2)
        {
            Assert.That(Commits(leader.Propose(number)));
        }

        Assert.That(Core.GrantedLeases, Is.Empty);
    }

    [Test]
    public void A_read_of_the_whole_state_neither_gets_the_lease_nor_asks_for_one()
    {
        Assert.That(standby.Replica.Lease.Take(), Is.Null);

        ReplicaNode voter = cluster.Follower;
        Assert.That(voter.Replica.Lease.Take(), Is.Null);
        Assert.That(voter.Replica.Lease.Take("even"), Is.Null);
        cluster.Run(1000);
        Assert.That(Core.GrantedLeases.Select(lease => lease.Holder), Is.EqualTo([standby.Id]));
    }

    [TestCase("even")]
    [TestCase("")]
    public void Another_scope_commits_only_after_the_lease_of_a_holder_that_hears_nothing(string next)
    {
        cluster.Isolate(standby);
        ChangeScope(next);
        Assert.That(standby.Replica.Lease.Published?.Until ?? 0, Is.LessThanOrEqualTo(cluster.Now));

        cluster.Heal();
        Hold(next);
        Assert.That(standby.Replica.Lease.Take(Odd), Is.Null);
    }

    [Test]
    public void A_lease_for_the_whole_state_stays_one_while_a_configuration_with_a_scope_is_under_way()
    {
        ChangeScope("");
        Hold("");
        cluster.Isolate(standby);
        ProposalRequest outside = leader.Propose(2);
        BeginChange(Odd);
        Assert.That(Commits(outside), Is.False);
        Assert.That(standby.Replica.Lease.Take()?.Until, Is.GreaterThan(cluster.Now));
    }

    [Test]
    public void A_member_that_lacks_the_configuration_gets_no_lease_for_the_scope_that_it_knows()
    {
        LoseAppends();
        ChangeScope("even");
        for (int i = 0; i < 100; i++)
        {
            Assert.That(standby.Replica.Lease.Take(Odd), Is.Null);
            cluster.Run(20);
        }
    }

    private void LoseAppends() => cluster.Lose = (_, to, message) => to == standby.Number && message is AppendRequest;

    private bool Commits(ProposalRequest write)
    {
        cluster.Run(20);
        return leader.CompletionOf(write) is { Succeeded: true };
    }

    private void ChangeScope(string scope)
    {
        BeginChange(scope);
        cluster.Until(() => Core.Commit >= Core.Configurations[^1].Index);
    }

    private void BeginChange(string scope)
    {
        ConfigurationAt basis = Core.Configurations[^1];
        Configuration next = basis.Configuration.WithReadLeases(TimeSpan.FromSeconds(1), scope)!;
        leader.Handle(new ConfigurationRequested(basis, next));
    }

    private void Hold(string scope) =>
        cluster.Until(() => standby.Replica.Lease.Take(scope) is { } lease && cluster.Now < lease.Until);
}
