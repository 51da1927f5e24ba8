using Loom.Raft.Consensus;
using Loom.Raft.Model;
using Loom.Raft.Replica;
using NUnit.Framework;

namespace Loom.Raft.Tests.Replica;

/// <summary>
/// A leader dies in silence, or only seems to (E2, E3, E8). The settings are the defaults. All times are ms of a virtual
/// clock, so each bound is exact.
/// </summary>
[TestFixture]
public sealed class FailoverTests
{
    private const long Millisecond = ReplicaCluster.Millisecond;

    /// <summary>The detector's timeout on a quiet link, and what a few flushes and steps take.</summary>
    private const long Notice = 180;
    private const long Slack = 15;

    private readonly List<(ReplicaNode Node, long Began, long Ended)> acknowledged = [];
    private readonly Dictionary<long, long> begun = [];
    private ReplicaCluster cluster = null!;
    private ReplicaNode leader = null!;
    private long proposed;

    private long Now => cluster.Now / Millisecond;

    private long Term => cluster.Nodes.Max(node => node.Replica.Core.Term);

    private ReplicaNode[] Survivors => [.. cluster.Nodes.Where(node => node != leader && node.Alive)];

    [TestCase(2)]
    [TestCase(40)]
    [TestCase(80)]
    public void Writes_go_on_after_the_timeout_and_two_and_a_half_round_trips(int roundTrip)
    {
        Start((_, _) => roundTrip);
        long estimate = leader.Replica.CaptureStatus().NextFailover!.Pause / Millisecond;
        (long term, long died) = (Term, Now);
        leader.Alive = false;
        Write(1500, Survivors);

        long expected = Notice + (5 * roundTrip / 2);
        Assert.That(Term, Is.EqualTo(term + 1), "no vote was split");
        Failover told = cluster.Leader!.Replica.CaptureStatus().LastFailover!;
        Assert.Multiple(() =>
        {
            Assert.That(estimate, Is.EqualTo(expected).Within(Slack));
            Assert.That((told.Former, told.Term), Is.EqualTo((leader.Id, Term)));
            Assert.That((told.Notice + told.Election + told.Commit) / Millisecond, Is.EqualTo(expected).Within(Slack));

            // The last message of the leader was on its way for half a round trip. The news of the commit is, too.
            foreach (ReplicaNode node in Survivors)
            {
                long first = acknowledged.First(write => write.Node == node && write.Began >= died).Ended;
                Assert.That(
                    first - died,
                    Is.LessThan(expected + roundTrip + Slack),
                    "the first round trip has carried it"
                );
            }
        });
        AssertEachWriteOnce();
    }

    /// <summary>An election needs two flushes in a row. Here they take 50 election timeouts, so the wait must grow.</summary>
    [Test]
    public void An_election_ends_although_each_flush_takes_25_seconds()
    {
        Start((_, _) => 2);
        Array.ForEach(cluster.Nodes, node => node.FlushMilliseconds = 25_000);
        cluster.Kill(leader);

        long limit = Now + (20 * 25_000);
        while (cluster.Leader is null && Now < limit)
        {
            cluster.Run(100);
        }

        Assert.That(cluster.Leader, Is.Not.Null);
    }

    [Test]
    public void The_successor_is_near_to_a_quorum_outside_of_the_leaders_datacenter()
    {
        // Member 1 is nearest to all, and dies with the leader. Member 4 is nearer to the others than they are to each other.
        Start(
            (one, other) =>
                one < 2 || other < 2 ? 4
                : one == 4 || other == 4 ? 20
                : 80,
            ["a", "a", "b", "c", "d"]
        );
        Assert.That(leader.Replica.CaptureStatus().NextFailover!.Successor, Is.EqualTo(cluster.Nodes[4].Id));
        long term = Term;
        (leader.Alive, cluster.Nodes[1].Alive) = (false, false);
        cluster.Run(Notice + 60);
        Assert.That((cluster.Leader, Term), Is.EqualTo((cluster.Nodes[4], term + 1)));
    }

    [Test]
    public void A_preferred_datacenter_comes_before_a_near_one()
    {
        Start((_, _) => 20);
        Configure(leader.Replica.Core.Configuration.WithSetting(ClusterSettings.PreferredDatacenters, "dc0,dc2")!);
        leader.Alive = false;
        cluster.Run(Notice + 60);
        Assert.That(cluster.Leader, Is.SameAs(cluster.Nodes[2]));
    }

    [Test]
    public void The_second_successor_takes_over_if_the_first_has_died_too()
    {
        Start((_, _) => 20, ["a", "b", "c", "d", "e"]);
        MemberId first = leader.Replica.CaptureStatus().NextFailover!.Successor;
        long term = Term;
        (leader.Alive, cluster.Nodes.Single(node => node.Id == first).Alive) = (false, false);
        cluster.Run(Notice + 120 + 50 + Slack);
        Assert.That((cluster.Leader?.Replica.Core.IsConfirmed, Term), Is.EqualTo((true, term + 1)));
    }

    [TestCase(150)]
    [TestCase(300)]
    public void On_slow_disks_the_first_election_succeeds(int flush)
    {
        Start((_, _) => 2);
        Array.ForEach(cluster.Nodes, node => node.FlushMilliseconds = flush);
        Write(2000, cluster.Nodes);
        cluster.Run(2000);
        long term = Term;
        leader.Alive = false;
        cluster.Run(Notice + (3 * flush) + 50);
        Assert.That((cluster.Leader?.Replica.Core.IsConfirmed, Term), Is.EqualTo((true, term + 1)));
    }

    [TestCase(1100, true)]
    [TestCase(1100, false)]
    [TestCase(5000, true)]
    [TestCase(5000, false)]
    public void However_slow_the_disks_are_a_write_commits_within_ten_flushes(int flush, bool comesBack)
    {
        Start((_, _) => 2);
        Array.ForEach(cluster.Nodes, node => node.FlushMilliseconds = flush);
        for (int i = 0; i < 4; i++)
        {
            leader.Propose(1);
            cluster.Run(2 * flush);
        }

        long term = Term;
        leader.PausedUntil = cluster.Now + (400 * ReplicaCluster.Millisecond);
        leader.Alive = comesBack;
        cluster.Run(2 * flush);
        int waited = 2 * flush;
        for (
            ;
            waited < 40 * flush && !(cluster.Leader?.Replica.Core.IsConfirmed == true && (comesBack || Term > term));
            waited += 100
        )
        {
            cluster.Run(100);
        }

        Assert.That(waited, Is.AtMost(10 * flush));
        term = Term;
        cluster.Run(10 * flush);
        Assert.That((cluster.Leader?.Replica.Core.IsConfirmed, Term), Is.EqualTo((true, term)), "and the leader stays");
    }

    [Test]
    public void An_election_ends_also_if_the_disks_have_become_slow_just_before_it()
    {
        Start((_, _) => 2);
        Array.ForEach(cluster.Nodes, node => node.FlushMilliseconds = 5000);
        leader.Alive = false;

        cluster.Run(120_000);

        Assert.That(cluster.Leader?.Replica.Core.IsConfirmed, Is.True);
    }

    [Test]
    public void A_killed_process_is_noticed_at_once()
    {
        Start((_, _) => 2);
        cluster.Run(50);
        cluster.Kill(leader);
        cluster.Run(Slack);
        Assert.That(cluster.Leader?.Replica.Core.IsConfirmed, Is.True);
    }

    [Test]
    public void One_follower_that_suspects_its_leader_keeps_it_and_deposes_none()
    {
        Start((_, _) => 20);
        long term = Term;
        cluster.Lose = (from, to, _) => (from, to) == (leader.Number, 1);
        cluster.Run(900);
        Assert.That(cluster.Nodes[1].Replica.Core.Role, Is.EqualTo(RaftRole.PreCandidate));
        Assert.That(cluster.Nodes[1].Replica.CaptureStatus() is { Role: ReplicaRole.Follower, IsCutOff: true });
        cluster.Lose = (_, _, _) => false;
        cluster.Run(200);
        Assert.That((Term, cluster.Leader), Is.EqualTo((term, leader)));
        Assert.That(cluster.Nodes[1].Replica.CaptureStatus().IsCutOff, Is.False);
    }

    [Test]
    public void Each_survivor_of_a_failover_stays_ready()
    {
        Start((_, _) => 80);
        leader.Alive = false;
        for (int i = 0; i < 200; i++)
        {
            cluster.Run(10);
            Assert.That(
                Survivors.Select(node => node.Replica.CaptureStatus() is { IsCutOff: false, ExpectsLeader: true }),
                Is.All.True
            );
        }
    }

    [TestCase(150)]
    [TestCase(170)]
    [TestCase(600)]
    public void A_pause_of_the_whole_machine_causes_no_election(int pause)
    {
        Start((_, _) => 2);
        long term = Term;
        Array.ForEach(cluster.Nodes, node => node.PausedUntil = cluster.Now + (pause * Millisecond));
        cluster.Run(2000);
        Assert.That(Term, Is.EqualTo(term));
    }

    [Test]
    [Category(TestSupport.Tier.Slow)]
    public void A_leader_that_pauses_loses_no_write_and_soon_keeps_its_place([Range(200, 420, 20)] int pause)
    {
        Start((_, _) => 40);
        List<long> terms = [];
        for (int i = 0; i < 6; i++)
        {
            cluster.Leader!.PausedUntil = cluster.Now + (pause * Millisecond);
            Write(1000, cluster.Nodes);
            cluster.Run(12_000);
            terms.Add(Term);
        }

        Assert.That(terms[2], Is.EqualTo(terms[^1]), "repeated false alarms have raised the bar");
        Assert.That(acknowledged.Max(write => write.Ended - write.Began), Is.LessThan(pause + 300));
        AssertEachWriteOnce();
    }

    [Test]
    public void A_member_that_wakes_from_a_long_pause_refuses_no_call([Values] bool leads)
    {
        Start((_, _) => 40);
        ReplicaNode paused = leads ? leader : cluster.Nodes[1];
        long back = Now + 5600;

        // Its peers have closed the connections, and dial again.
        cluster.Lose = (from, to, _) => Now < back && (from == paused.Number || to == paused.Number);
        cluster.Run(50);
        paused.PausedUntil = cluster.Now + (5000 * Millisecond);
        cluster.Run(4900);
        Write(1000, [paused]);
        AssertEachWriteOnce();
    }

    [Test]
    public void A_member_that_wakes_and_is_cut_off_refuses_calls_after_two_election_timeouts()
    {
        Start((_, _) => 40);
        ReplicaNode paused = cluster.Nodes[1];
        cluster.Lose = (from, to, _) => from == paused.Number || to == paused.Number;
        cluster.Run(50);
        paused.PausedUntil = cluster.Now + (5000 * Millisecond);
        cluster.Run(7600);
        Assert.That(paused.Replica.CaptureStatus().NoQuorum);

        paused.PausedUntil = cluster.Now + (5000 * Millisecond);
        cluster.Run(5100);
        Assert.That(paused.Replica.CaptureStatus().NoQuorum, "another pause brings no quorum back");
    }

    [Test]
    public void On_a_rough_link_the_members_wait_longer_by_themselves()
    {
        Start((_, _) => 40);
        SeededRandom random = new(1);
        cluster.Delay = (_, _) => (20 + random.Below(90)) * Millisecond;
        long term = Term;
        cluster.Run(120_000);
        Assert.That(Term, Is.EqualTo(term));
        Assert.That(cluster.Nodes[1].Replica.Core.Inputs.MeasuredTimeout / Millisecond, Is.InRange(250, 400));
    }

    [Test]
    public void A_leader_that_hears_no_follower_makes_way()
    {
        Start((_, _) => 40);
        cluster.Lose = (_, to, _) => to == leader.Number;
        long cut = Now;
        Write(1500, Survivors);
        Assert.That(
            acknowledged.First(write => write.Began >= cut).Ended - cut,
            Is.LessThan(Notice + 200 + 160 + Slack)
        );
        Assert.That(
            cluster.Leader!.Replica.CaptureStatus().LastFailover!.Notice / Millisecond,
            Is.EqualTo(Notice + 200).Within(Slack),
            "the event counts the time in which the leader only sent"
        );
        AssertEachWriteOnce();
    }

    /// <summary>As TCP over a link that loses packets: no stall is long enough for a suspicion, once the bar has risen.</summary>
    [TestCase(false)]
    [TestCase(true)]
    public void A_leader_with_stalling_links_makes_way_only_for_one_with_better_links(bool areAllStalling)
    {
        Start((_, _) => 40);
        for (int i = 0; i < 2; i++)
        {
            Array.ForEach(cluster.Nodes, node =>
                node.Handle(new PeerSilent(leader.Id == node.Id ? cluster.Nodes[1].Id : leader.Id))
            );
            Array.ForEach(cluster.Nodes, node => node.PausedUntil = cluster.Now + (700 * Millisecond));
            cluster.Run(1500);
        }

        (leader, long term) = (cluster.Leader!, Term);
        cluster.Delay = (from, to) =>
            from == leader.Number || to == leader.Number ? (Math.Max(0, 330 - (Now % 500)) + 20) * Millisecond
            : areAllStalling ? 350 * Millisecond
            : 20 * Millisecond;
        cluster.Run(3000);
        Assert.That(cluster.Leader == leader, Is.EqualTo(areAllStalling));
        Assert.That(Term, Is.EqualTo(areAllStalling ? term : term + 1));
    }

    [Test]
    public void Leadership_comes_to_rest_if_the_links_of_each_leader_stall()
    {
        Start((_, _) => 2);
        cluster.Delay = (from, to) =>
            (from == cluster.Leader?.Number || to == cluster.Leader?.Number ? Math.Max(0, 220 - (Now % 350)) + 1 : 1)
            * Millisecond;
        long first = Term;
        cluster.Run(30_000);
        long term = Term;
        cluster.Run(25_000);
        Assert.That(term, Is.GreaterThan(first + 3));
        Assert.That(Term, Is.EqualTo(term));
    }

    [TestCase(true, 700)]
    [TestCase(false, 400)]
    public void With_read_leases_the_pause_follows_the_round_trips(bool leaderDies, int longestPause)
    {
        Start(
            (one, other) =>
                one + other == 1 ? 20
                : one + other == 3 ? 40
                : 80
        );
        Configure(leader.Replica.Core.Configuration with { ReadLeaseDuration = TimeSpan.FromSeconds(1) });
        Array.ForEach(cluster.Nodes, node => node.Replica.Lease.Take());
        cluster.Run(1000);
        for (int i = 0; i < 200; i++)
        {
            cluster.Run(7);
            Assert.That(
                cluster.Nodes.Select(node => node.Replica.Lease.Published?.Until),
                Is.All.GreaterThan(cluster.Now)
            );
        }

        (leaderDies ? leader : cluster.Nodes[1]).Alive = false;
        long died = Now;
        Write(1500, [.. cluster.Nodes.Where(node => node.Alive)]);
        Assert.That(acknowledged.First(write => write.Began >= died).Ended - died, Is.LessThan(longestPause));
        AssertEachWriteOnce();
    }

    /// <summary>The member wakes up to a backlog of heartbeats, and its responses look like very long round trips.</summary>
    [Test]
    public void The_pause_of_a_follower_does_not_slow_the_next_failover([Values] bool withLeases)
    {
        Start((_, _) => 20);
        if (withLeases)
        {
            Configure(leader.Replica.Core.Configuration with { ReadLeaseDuration = TimeSpan.FromSeconds(1) });
            Array.ForEach(cluster.Nodes, node => node.Replica.Lease.Take());
            cluster.Run(1000);
        }

        long usual = leader.Replica.CaptureStatus().NextFailover!.Pause / Millisecond;
        cluster.Nodes[1].PausedUntil = cluster.Now + (3000 * Millisecond);
        cluster.Run(4000);
        leader.Alive = false;
        long died = Now;
        Write(1500, Survivors);
        Assert.That(acknowledged.First(write => write.Began >= died).Ended - died, Is.LessThan(usual + 60));
    }

    /// <summary>Member 0 leads, and all links are measured.</summary>
    private void Start(Func<int, int, int> roundTrip, string[]? datacenters = null)
    {
        acknowledged.Clear();
        proposed = 0;
        cluster = new ReplicaCluster(datacenters?.Length ?? 3, datacenters: datacenters)
        {
            Delay = (from, to) => roundTrip(from, to) * Millisecond / 2,
        };
        leader = cluster.WaitForLeader();
        Assert.That(leader.Number, Is.Zero);
        Array.ForEach(cluster.Nodes, cluster.Settle);
        cluster.Run(12_000);
        Write(300, cluster.Nodes);
    }

    private void Configure(Configuration next)
    {
        leader.Handle(new ConfigurationRequested(leader.Replica.Core.Configurations[^1], next));
        cluster.Run(1000);
    }

    /// <summary>Each of these members begins a write every 10 ms.</summary>
    private void Write(long milliseconds, ReplicaNode[] writers)
    {
        for (long end = Now + milliseconds; Now < end; cluster.Run(10))
        {
            foreach (ReplicaNode node in writers)
            {
                (long number, long began) = (++proposed, Now);
                begun[number] = began;
                node.Acknowledged = done => acknowledged.Add((node, begun.GetValueOrDefault(done), Now));
                _ = node.Propose(number);
            }
        }
    }

    private void AssertEachWriteOnce()
    {
        cluster.Run(2000);
        foreach (
            ReplicaNode node in cluster.Nodes.Where(node => node.Alive && node.Replica.Core.Leader != MemberId.None)
        )
        {
            Assert.That(node.Proposals.Select(done => done.Succeeded), Is.All.True);
            Assert.That(node.Replica.UnsettledProposals, Is.Zero);
            Assert.That(node.Machine.Seen.Where(number => number > 0), Is.Unique);
        }

        cluster.AssertEqual();
    }
}
