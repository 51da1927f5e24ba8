using Loom.Raft.Consensus;
using Loom.Raft.Proposals;
using Loom.Raft.Replica;
using NUnit.Framework;

namespace Loom.Raft.Tests.Replica;

/// <summary>
/// A large entry travels in chunks over a slow link, and the heartbeats wait behind it in the socket's buffer (P5). The
/// settings are the defaults. All times are ms of a virtual clock.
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
