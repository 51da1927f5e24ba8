using Loom.Raft.Consensus;
using Loom.Raft.Proposals;
using Loom.Raft.Replica;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Replica;

/// <summary>
/// A large entry travels in chunks over a slow link, and the heartbeats wait behind it in the socket's buffer (P5). The
/// leader steps down only if writes pile up there (E8). The settings are the defaults.
/// All times are ms of a virtual clock.
/// </summary>
[TestFixture]
public sealed class NarrowLinkTests
{
    private const long Millisecond = ReplicaCluster.Millisecond;

    /// <summary>The time for a chunk of 64 KiB at 20 Mbit/s.</summary>
    private const int ChunkTime = 26;

    private ReplicaCluster cluster = null!;
    private ReplicaNode leader = null!;

    private ReplicaNode[] Followers => [.. cluster.Nodes.Where(node => node != leader)];

    [SetUp]
    public void Start()
    {
        cluster = new ReplicaCluster(3);
        leader = cluster.WaitForLeader();
        Array.ForEach(cluster.Nodes, cluster.Settle);

        // The failure detectors learn that the links are steady, and so suspect a peer early.
        cluster.Run(12_000);
    }

    [Test]
    public void An_entry_that_travels_for_long_causes_no_election([Values(420, 5000)] int travelTime)
    {
        long term = leader.Replica.Core.Term;
        long arrival = cluster.Now + (travelTime * Millisecond);
        cluster.Delay = (from, _) => from == leader.Number ? Math.Max(Millisecond, arrival - cluster.Now) : Millisecond;

        ProposalRequest write = leader.Propose(1);
        DeliverChunks(travelTime, Followers);
        cluster.Run(1000);

        Assert.That(cluster.Nodes.Select(node => node.Replica.Core.Term), Is.All.EqualTo(term));
        Assert.That(leader.CompletionOf(write)?.Succeeded, Is.True);
    }

    [Test]
    public void A_follower_responds_to_chunks_at_most_twice_in_a_heartbeat_interval()
    {
        ReplicaNode follower = cluster.Follower;
        List<object> sent = HoldMessagesTo(follower);

        DeliverChunks(1000, [follower]);

        Assert.That(sent.OfType<HeartbeatResponse>().Count(one => one.From == follower.Id), Is.InRange(10, 20));
    }

    /// <summary>The leader repeats a probe when a heartbeat has passed. Each copy would hold the link up for longer.</summary>
    [Test]
    public void The_leader_does_not_repeat_a_probe_whose_chunks_are_arriving()
    {
        ReplicaNode follower = cluster.Follower;
        List<object> sent = HoldMessagesTo(follower);
        leader.Handle(new PeerDisconnected(follower.Id, PeerChannel.Control));
        leader.Handle(new PeerConnected(follower.Id, PeerChannel.Control));

        _ = leader.Propose(1);
        DeliverChunks(1000, [follower]);

        Assert.That(sent.OfType<AppendRequest>().Count(one => one.To == follower.Id), Is.EqualTo(1));
    }

    /// <summary>A chunk may have left the leader before the read began. So its response proves nothing for the read (R1).</summary>
    [Test]
    public void Responses_to_chunks_confirm_no_read()
    {
        cluster.Lose = (from, _, _) => from == leader.Number;

        ReadRequest read = leader.Read();
        DeliverChunks(1000, Followers);

        Assert.That(leader.Replica.Core.Role, Is.EqualTo(RaftRole.Leader));
        Assert.That(leader.CompletionOf(read), Is.Null);
    }

    [Test]
    public void A_leader_that_dies_in_the_middle_of_an_entry_is_replaced()
    {
        cluster.Lose = (from, _, _) => from == leader.Number;
        _ = leader.Propose(1);
        DeliverChunks(1000, Followers);

        leader.Alive = false;
        cluster.Run(300);

        Assert.That(Followers.Select(node => node.Replica.Core.Role), Has.One.EqualTo(RaftRole.Leader));
    }

    /// <summary>A new leader that needs this follower would step down before a slow flush has ended (L8).</summary>
    [Test]
    public void A_follower_responds_to_chunks_before_it_has_flushed_a_new_term()
    {
        ReplicaNode follower = cluster.Follower;
        List<object> sent = HoldMessagesTo(follower);
        follower.HoldDisk = true;
        Heartbeat ofNewTerm = new(leader.Id, follower.Id, leader.Replica.Core.Term + 1);

        follower.Handle(new PeerMessage(ofNewTerm), new PeerHeard(leader.Id));

        Assert.That(sent.OfType<HeartbeatResponse>().Select(one => one.Term), Does.Contain(ofNewTerm.Term));
    }

    [Test]
    public void A_leader_on_whose_links_writes_pile_up_steps_down_and_is_no_successor_afterwards()
    {
        long began = cluster.Now;
        DelayLeader(() => 2 * (cluster.Now - began));

        Assert.That(WriteWhileLeading(10_000), Is.InRange(1000, 2000));

        cluster.Delay = (_, _) => Millisecond;
        cluster.Run(10_000);
        List<PeerView> peers = [];
        cluster.Leader!.Replica.Core.Peers(peers);
        Assert.That(
            peers.Where(peer => peer.Report!.HasSlowLinks(1000 * Millisecond)).Select(peer => peer.Id),
            Is.EqualTo([leader.Id])
        );
        Assert.That(cluster.Leader.Replica.Core.NextFailover?.Successor, Is.Not.Null.And.Not.EqualTo(leader.Id));
    }

    /// <summary>Callers that wait for their writes keep the backlog from growing. It was there from the start.</summary>
    [Test]
    public void A_leader_whose_commits_stay_late_steps_down_after_five_seconds_of_that()
    {
        DelayLeader(() => 1100 * Millisecond);
        Burst(100);

        Assert.That(WriteWhileLeading(15_000), Is.InRange(5000, 9000));
    }

    [Test]
    [Category(Tier.Slow)]
    public void A_burst_with_small_writes_behind_it_moves_no_leader([Values(1500, 6000)] int travelTime)
    {
        long arrival = cluster.Now + (travelTime * Millisecond);
        DelayLeader(() => arrival - cluster.Now);
        Burst(600);

        Assert.That(WriteWhileLeading(15_000), Is.AtLeast(15_000));
    }

    [Test]
    public void A_leader_that_the_quorum_needs_stays_behind_its_narrow_links()
    {
        cluster.Kill(Followers[0]);
        long began = cluster.Now;
        DelayLeader(() => 2 * (cluster.Now - began));

        Assert.That(WriteWhileLeading(10_000), Is.AtLeast(10_000));
    }

    [Test]
    public void Writes_that_pile_up_before_the_disks_of_the_followers_move_no_leader()
    {
        Array.ForEach(Followers, node => node.HoldDisk = true);

        Assert.That(WriteWhileLeading(10_000), Is.AtLeast(10_000));
    }

    private void DelayLeader(Func<long> delay) =>
        cluster.Delay = (from, _) => from == leader.Number ? Math.Max(Millisecond, delay()) : Millisecond;

    private void Burst(int writes)
    {
        for (int i = 0; i < writes; i++)
        {
            _ = leader.Propose(leader.Proposals.Count + 1);
        }
    }

    /// <summary>Writes once for each chunk, until the leader steps down or the time is over. Returns how long that was.</summary>
    private int WriteWhileLeading(int duration)
    {
        int time = 0;
        for (; time < duration && leader.Replica.Core.Role == RaftRole.Leader; time += ChunkTime)
        {
            Burst(1);
            DeliverChunks(ChunkTime, [.. Followers.Where(node => node.Alive)]);
        }

        return time;
    }

    /// <summary>Lets no whole message reach a member, and returns the list of all that members send from now on.</summary>
    private List<object> HoldMessagesTo(ReplicaNode node)
    {
        List<object> sent = [];
        cluster.Lose = (_, to, message) =>
        {
            sent.Add(message);
            return to == node.Number;
        };
        return sent;
    }

    private void DeliverChunks(int duration, ReplicaNode[] receivers)
    {
        for (int time = ChunkTime; time <= duration; time += ChunkTime)
        {
            cluster.Run(ChunkTime);
            Array.ForEach(receivers, node => node.Handle(new PeerHeard(leader.Id)));
        }
    }
}
