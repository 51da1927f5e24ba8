using Loom.Raft.Consensus;
using Loom.Raft.Model;
using Loom.Raft.Proposals;
using Loom.Raft.Replica;
using NUnit.Framework;

namespace Loom.Raft.Tests.Replica;

/// <summary>Read leases of one second on three voters and a standby (G1 to G6). All times are those of a virtual clock.</summary>
[TestFixture]
public sealed class ReadLeaseTests
{
    private const long Duration = 1000;

    private ReplicaCluster cluster = null!;
    private ReplicaNode leader = null!;
    private ReplicaNode standby = null!;

    private long Now => cluster.Now / ReplicaCluster.Millisecond;

    [SetUp]
    public void Start() => StartWith(null);

    [Test]
    public void Only_readers_hold_leases_and_only_for_a_while_after_their_last_read()
    {
        cluster.Run(2000);
        Assert.That(cluster.Nodes.Select(n => n.Replica.Lease.Published), Is.All.Null);

        Hold(standby);
        Assert.That(Holders(), Is.EqualTo([standby.Id]));
        Assert.That(standby.Replica.CaptureStatus().HoldsReadLease);
        cluster.Run(29 * Duration);
        Assert.That(IsHeld(standby));
        cluster.Run(2 * Duration);
        Assert.That(IsHeld(standby), Is.False);
        Assert.That(Holders(), Is.Empty);
    }

    [Test]
    public void The_leader_and_each_other_member_can_hold_one_without_a_gap()
    {
        Array.ForEach(cluster.Nodes, Hold);
        for (int i = 0; i < 100; i++)
        {
            _ = leader.Propose(i);
            cluster.Run(37);
            Assert.That(cluster.Nodes.Select(IsHeld), Is.All.True);
        }
    }

    [Test]
    public void A_write_waits_for_the_receipt_of_a_holder_and_not_for_its_disk()
    {
        Hold(standby);
        standby.HoldDisk = true;
        Assert.That(TimeOfWrite(), Is.LessThan(10));
        Assert.That(standby.Replica.Lease.Published!.Index, Is.EqualTo(leader.Replica.Core.Commit));

        cluster.Lose = (_, to, message) => to == standby.Number && message is AppendRequest;
        ProposalRequest write = leader.Propose(2);
        cluster.Run(100);
        Assert.That(leader.CompletionOf(write), Is.Null);
    }

    [Test]
    public void A_holder_that_is_cut_off_delays_writes_once_and_has_stopped_reading_by_then()
    {
        Hold(standby);
        cluster.Isolate(standby);
        Assert.That(TimeOfWrite(), Is.InRange(Duration / 2, Duration));
        Assert.That(IsHeld(standby), Is.False);
        Assert.That(TimeOfWrite(), Is.LessThan(10));
    }

    [Test]
    public void A_slow_holder_loses_its_lease_for_ten_durations_and_then_for_twenty()
    {
        foreach (int durations in (int[])[10, 20])
        {
            Hold(standby);
            cluster.Lose = (_, to, message) => to == standby.Number && message is AppendRequest;
            Assert.That(TimeOfWrite(), Is.InRange(Duration / 4, Duration / 2));
            cluster.Lose = (_, _, _) => false;
            long since = Now;
            Hold(standby);
            Assert.That(Now - since, Is.EqualTo(durations * Duration).Within(Duration / 2));
        }
    }

    /// <summary>Its receipts take longer than a quarter of the lease, which would make a near holder a slow one (G6).</summary>
    [Test]
    [Category(TestSupport.Tier.Slow)]
    public void A_holder_at_a_round_trip_of_300_ms_keeps_its_lease_under_writes()
    {
        cluster = new ReplicaCluster(3, standbys: 1)
        {
            Delay = (from, to) => (from == 3 || to == 3 ? 150 : 1) * ReplicaCluster.Millisecond,
        };
        leader = cluster.WaitForLeader();
        standby = cluster.Nodes[3];
        cluster.Settle(leader);
        SetDuration(Duration);
        cluster.Run(2000);
        Hold(standby);

        for (int i = 0; i < 1000; i++)
        {
            _ = leader.Propose(i);
            cluster.Run(10);
            Assert.That(leader.Replica.Core.GrantedLeases.Single().IsRecalled, Is.False);
        }

        Assert.That(IsHeld(standby));
    }

    [Test]
    public void A_holder_that_closes_delays_no_write()
    {
        Hold(standby);
        standby.Handle(IntakeStopped.Instance);
        Assert.That(IsHeld(standby), Is.False);
        cluster.Run(2);
        cluster.Kill(standby);
        Assert.That(TimeOfWrite(), Is.LessThan(10));
    }

    [Test]
    public void After_the_death_of_the_leader_the_next_one_is_elected_as_soon_as_the_leases_have_ended()
    {
        Hold(standby);
        long since = Now;
        long until = standby.Replica.Lease.Published!.Until;
        cluster.Kill(leader);
        cluster.Until(() => cluster.Leader is not null);
        Assert.That(cluster.Now, Is.GreaterThan(until));
        Assert.That(Now - since, Is.LessThan(Duration + 100));
    }

    [Test]
    public void Without_readers_the_failover_waits_for_no_promise()
    {
        cluster.Run(2000);
        long since = Now;
        cluster.Kill(leader);
        cluster.Until(() => cluster.Leader is not null);
        Assert.That(Now - since, Is.LessThan(100));
    }

    [Test]
    public void A_transfer_recalls_the_leases_and_does_not_wait_for_their_end()
    {
        Array.ForEach(cluster.Nodes, Hold);
        ReplicaNode target = cluster.Follower;
        long since = Now;
        leader.Handle(new HandOver(target.Id));
        cluster.Until(() => cluster.Leader == target);
        Assert.That(Now - since, Is.LessThan(50));
        Assert.That(cluster.Nodes.Select(IsHeld), Is.All.False);
        Array.ForEach(cluster.Nodes, Hold);
    }

    [Test]
    public void A_transfer_outlasts_the_lease_of_a_dead_holder()
    {
        SetDuration(3 * Duration);
        Hold(standby);
        cluster.Kill(standby);
        ReplicaNode target = cluster.Follower;
        leader.Handle(new HandOver(target.Id));
        cluster.Run(3 * Duration + 100);
        Assert.That(cluster.Leader, Is.SameAs(target));
    }

    [Test]
    public void After_an_order_that_was_lost_leases_come_back_in_the_next_term()
    {
        Hold(standby);
        long term = leader.Replica.Core.Term;
        cluster.Lose = (_, _, message) => message is TimeoutNow;
        leader.Handle(new HandOver(cluster.Follower.Id));
        cluster.Run(10);
        Hold(standby);
        Assert.That(cluster.Leader, Is.SameAs(leader));
        Assert.That(standby.Replica.Lease.Published!.Term, Is.EqualTo(term + 1));
    }

    [Test]
    public void A_promise_counts_from_the_round_and_not_from_its_late_response()
    {
        Hold(leader);
        cluster.Lose = (_, _, sent) =>
        {
            if (sent is HeartbeatResponse response)
            {
                cluster.Schedule(500 * ReplicaCluster.Millisecond, () => leader.Handle(new PeerMessage(response)));
            }

            return sent is HeartbeatResponse;
        };
        cluster.Run(2 * Duration);
        long left = (leader.Replica.Lease.Published!.Until - cluster.Now) / ReplicaCluster.Millisecond;
        Assert.That(left, Is.InRange(1, (Duration * 4 / 5) - 500));
    }

    [Test]
    public void A_leader_that_has_stepped_down_keeps_its_promise()
    {
        Hold(standby);
        long until = standby.Replica.Lease.Published!.Until;
        HeartbeatResponse later = new(cluster.Follower.Id, leader.Id, leader.Replica.Core.Term + 1);
        PeerMessage request = new(
            new VoteRequest(later.From, later.To, later.Term) { LastIndex = 1000, LastTerm = later.Term - 1 }
        );
        cluster.Lose = (_, _, _) => true;
        leader.Handle(new PeerMessage(later));
        cluster.Until(() =>
        {
            leader.Handle(request);
            return leader.Log.HardState.Vote == later.From || cluster.Now > 2 * until;
        });
        Assert.That(cluster.Now, Is.InRange(until, 2 * until));
    }

    [Test]
    public void A_lease_ends_with_its_term()
    {
        Hold(standby);
        Heartbeat later = new(cluster.Follower.Id, standby.Id, leader.Replica.Core.Term + 1);
        standby.Handle(new PeerMessage(later));
        Assert.That(IsHeld(standby), Is.False);
    }

    [Test]
    public void A_configuration_commits_only_after_the_lease_of_a_holder_that_misses_the_recall()
    {
        Hold(standby);
        cluster.Lose = (_, _, message) => message is ReadLeaseGrant or ReadLeaseRecall;
        SetDuration(2 * Duration);
        Assert.That(IsHeld(standby), Is.False);
    }

    [Test]
    public void Once_leases_are_turned_off_none_is_left_and_a_start_waits_for_none()
    {
        Array.ForEach(cluster.Nodes, Hold);
        SetDuration(0);
        Assert.That(cluster.Nodes.Select(IsHeld), Is.All.False);
        cluster.Settle(leader);
        cluster.Run(2 * Duration);
        ReplicaNode voter = cluster.Follower;
        cluster.Kill(voter);
        _ = cluster.Restart(voter);
        cluster.Run(200);

        long since = Now;
        cluster.Kill(leader);
        cluster.Until(() => cluster.Leader is not null);
        Assert.That(Now - since, Is.LessThan(100));
    }

    [Test]
    public void A_read_that_waits_for_an_entry_of_a_dead_leader_asks_the_next_one()
    {
        Hold(standby);
        cluster.Lose = (_, to, message) => to != standby.Number && message is AppendRequest;
        for (int i = 0; i < 5; i++)
        {
            _ = leader.Propose(i);
        }

        cluster.Run(5);
        ReadLease lease = standby.Replica.Lease.Take()!;
        Assert.That(lease.Index, Is.EqualTo(lease.Applied + 5));
        ReadRequest read = new(long.MaxValue, 0) { Leased = (lease.Term, lease.Index) };
        standby.Handle(new ReadRequested(read));
        cluster.Kill(leader);
        cluster.Run(5);
        cluster.Lose = (_, _, _) => false;

        cluster.Until(() => standby.CompletionOf(read) is not null);
        Assert.That(standby.CompletionOf(read)!.Value.Succeeded);
        Assert.That(standby.Replica.Applied, Is.LessThan(lease.Index));
    }

    [Test]
    public void A_reader_looks_through_a_bounded_number_of_entries()
    {
        Hold(standby);
        standby.HoldApplier = true;
        ProposalRequest[] writes = [.. Enumerable.Range(0, 1500).Select(i => leader.Propose(i))];
        cluster.Run(200);
        Assert.That(leader.CompletionOf(writes[^1]), Is.Not.Null);

        ReadLease lease = standby.Replica.Lease.Take()!;
        List<long> seen = [];
        long index = lease.IndexFor(seen, static (entry, seen) =>
        {
            seen.Add(entry.Index);
            return false;
        });
        Assert.That(seen, Has.Count.EqualTo(1024));
        Assert.That((seen[0], index), Is.EqualTo((lease.Index, lease.Index - 1024)));
    }

    [Test]
    [Category(TestSupport.Tier.Slow)]
    public void A_holder_whose_applier_pauses_keeps_a_bounded_number_of_bytes_and_waits_for_the_rest()
    {
        StartWith(options => options with { MaxApplyBytes = 64 });
        Hold(standby);
        standby.HoldApplier = true;
        for (int i = 0; i < 500; i++)
        {
            _ = TimeOfWrite();
            ReadLease lease = standby.Replica.Lease.Take()!;
            List<PendingEntry> seen = [];
            long index = lease.IndexFor(seen, static (entry, seen) =>
            {
                seen.Add(entry);
                return false;
            });
            Assert.That(seen.Sum(entry => entry.Payload.Length), Is.LessThanOrEqualTo(16 * 64));
            Assert.That(Math.Max(index, lease.Applied), Is.EqualTo(lease.Index - seen.Count));
            Assert.That(seen.Select(one => one.Index), Is.EqualTo(seen.Select((_, back) => lease.Index - back)));
        }
    }

    private void StartWith(Func<ReplicaOptions, ReplicaOptions>? configure)
    {
        cluster = new ReplicaCluster(3, standbys: 1, configure);
        (leader, standby) = (cluster.WaitForLeader(), cluster.Nodes[3]);
        cluster.Settle(leader);
        SetDuration(Duration);
    }

    private void SetDuration(long milliseconds)
    {
        ConfigurationAt basis = leader.Replica.Core.Configurations[^1];
        Configuration next = basis.Configuration with { ReadLeaseDuration = TimeSpan.FromMilliseconds(milliseconds) };
        leader.Handle(new ConfigurationRequested(basis, next));
        cluster.Until(() => leader.Replica.Core.Commit >= leader.Replica.Core.Configurations[^1].Index);
    }

    /// <summary>Reads on this member until it has a lease.</summary>
    private void Hold(ReplicaNode node) =>
        cluster.Until(() => node.Replica.Lease.Take() is { } lease && cluster.Now < lease.Until);

    private bool IsHeld(ReplicaNode node) => node.Replica.Lease.Published is { } lease && cluster.Now < lease.Until;

    private IReadOnlyList<MemberId> Holders() => leader.Replica.CaptureStatus().ReadLeaseHolders;

    private long TimeOfWrite()
    {
        long since = Now;
        ProposalRequest write = leader.Propose(1000 + since);
        cluster.Until(() => leader.CompletionOf(write) is not null);
        Assert.That(leader.CompletionOf(write)!.Value.Succeeded);
        return Now - since;
    }
}
