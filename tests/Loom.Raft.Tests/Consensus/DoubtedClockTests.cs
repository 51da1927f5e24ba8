using Loom.Raft.Consensus;
using NUnit.Framework;

namespace Loom.Raft.Tests.Consensus;

/// <summary>G8: no read lease rests on a clock that the leader doubts. Three cores, and all of them have readers.</summary>
internal sealed class DoubtedClockTests
{
    private readonly Queue<Message> flying = [];
    private CoreNode[] nodes = [];
    private long now;

    [Test]
    public void A_doubted_member_loses_its_lease_and_its_promise_does_not_count()
    {
        Configuration on = Clusters.Of(3) with { ReadLeaseDuration = TimeSpan.FromSeconds(1) };
        nodes =
        [
            .. on.Members.Select(m => new CoreNode(
                m.Id,
                on,
                n =>
                    new()
                    {
                        Self = n.Id,
                        Incarnation = 1,
                        Seed = 1,
                    },
                now
            )),
        ];
        Array.ForEach(nodes, node => node.Step(now, new ReadLeaseWanted(true), flying.Enqueue));
        Assert.That(HoldersAfter(6000), Is.EqualTo([true, true, true]));

        nodes[0].Core.Inputs.DoubtedClocks = [nodes[1].Id];
        Assert.That(HoldersAfter(200), Is.EqualTo([true, false, true]), "recalled before it ends");
        Assert.That(HoldersAfter(3000), Is.EqualTo([true, false, true]));

        nodes[0].Core.Inputs.DoubtedClocks = [nodes[1].Id, nodes[2].Id];
        Assert.That(
            HoldersAfter(1000),
            Is.EqualTo([false, false, false]),
            "the leader's own needs a quorum's promises"
        );

        nodes[0].Core.Inputs.DoubtedClocks = [];
        Assert.That(HoldersAfter(1000), Is.EqualTo([true, true, true]));
    }

    /// <summary>Only the first member wakes up, so it leads.</summary>
    private bool[] HoldersAfter(int milliseconds)
    {
        for (int i = 0; i < milliseconds / 100; i++, now += 100_000_000)
        {
            nodes[0].Step(now, Wake.Instance, flying.Enqueue);
            nodes[0].Flush(now, nodes[0].Log.Written, flying.Enqueue);
            while (flying.TryDequeue(out Message? message))
            {
                CoreNode to = nodes[message.To.Value - 1];
                to.Step(now, new MessageReceived(message), flying.Enqueue);
                to.Flush(now, to.Log.Written, flying.Enqueue);
            }
        }

        return [.. nodes.Select(node => node.Core.ReadLease.Until > now)];
    }
}
