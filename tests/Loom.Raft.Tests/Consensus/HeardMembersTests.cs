using Loom.Raft.Consensus;
using NUnit.Framework;

namespace Loom.Raft.Tests.Consensus;

/// <summary>A follower names the members that it hears by position, and positions move when the members change.</summary>
internal sealed class HeardMembersTests
{
    private const long Heartbeat = 100_000_000;

    private readonly Queue<Message> flying = [];
    private CoreNode[] nodes = [];
    private long now;

    [Test]
    public void The_leader_believes_only_what_was_said_of_its_own_configuration()
    {
        Configuration before = Clusters.Of(3, 1, PlacementGoal.Majority, ["a", "b", "c", "a"]);
        nodes = [.. before.Members.Select(m => new CoreNode(m.Id, before, OptionsOf, now))];
        nodes[1].Core.Inputs.Hears = 0b1111;
        Beat(times: 2);
        Assert.That(Believed(), Is.EqualTo(0b1111));

        // The response to this heartbeat comes behind the change.
        nodes[0].Step(now += Heartbeat, Wake.Instance, flying.Enqueue);
        Configuration after = before with { Members = [.. before.Members.Take(3)] };
        nodes[0].Step(now, new ProposeConfiguration(after), flying.Enqueue);
        Assert.That(Believed(), Is.Zero);
        Settle();
        Assert.That(Believed(), Is.Zero);

        nodes[1].Core.Inputs.Hears = 0b111;
        Beat(times: 1);
        Assert.That(Believed(), Is.EqualTo(0b111));
    }

    private static RaftCoreOptions OptionsOf(CoreNode node) =>
        new()
        {
            Self = node.Id,
            Incarnation = 1,
            Seed = 1,
        };

    private ulong Believed()
    {
        List<PeerView> peers = [];
        nodes[0].Core.Peers(peers);
        return peers.Single(peer => peer.Id == nodes[1].Id).Hears;
    }

    private void Beat(int times)
    {
        for (int i = 0; i < times; i++)
        {
            nodes[0].Step(now += Heartbeat, Wake.Instance, flying.Enqueue);
            Settle();
        }
    }

    private void Settle()
    {
        while (flying.TryDequeue(out Message? message))
        {
            CoreNode node = nodes[message.To.Value - 1];
            node.Step(now, new MessageReceived(message), flying.Enqueue);
            node.Flush(now, node.Log.Written, flying.Enqueue);
        }
    }
}
