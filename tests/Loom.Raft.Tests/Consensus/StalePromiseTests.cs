using Loom.Raft.Consensus;
using NUnit.Framework;

namespace Loom.Raft.Tests.Consensus;

/// <summary>G1: a member promises for the duration that its own log names. The model of read leases has found this order.</summary>
internal sealed class StalePromiseTests
{
    private const long Millisecond = 1_000_000;
    private readonly List<Message> flying = [];
    private CoreNode[] nodes = [];
    private long now;

    [Test]
    public void A_voter_with_a_configuration_that_was_never_committed_is_not_asked_for_a_promise()
    {
        Configuration off = Clusters.Of(3);
        nodes =
        [
            .. off.Members.Select(m => new CoreNode(
                m.Id,
                off,
                n =>
                    new()
                    {
                        Self = n.Id,
                        Incarnation = (ulong)n.Life + 1,
                        Seed = 1,
                    },
                now
            )),
        ];
        (CoreNode a, CoreNode b, CoreNode c) = (nodes[0], nodes[1], nodes[2]);
        Run(a, 200, _ => true);
        Step(a, new ProposeConfiguration(off with { ReadLeaseDuration = TimeSpan.FromSeconds(5) }));
        Run(a, 200, _ => true);

        // A turns leases off, and no other member hears of it. B takes over, and sees A's process die.
        Step(a, new ProposeConfiguration(off));
        Run(a, 100, _ => false);
        now += 3000 * Millisecond;
        Run(b, 300, m => !Touches(m, a));
        Assert.That((b.Core.Role, b.Core.Commit), Is.EqualTo((RaftRole.Leader, 3L)));
        Step(b, new TruncateLog(2));
        Step(b, new PeerSuspected(a.Id, IsDisconnected: true));
        Step(b, Wake.Instance);
        a.Restart(now);

        // A's match reaches B's base. The appends that would cut its log are slow. C is cut off.
        Step(b, new ReadLeaseWanted(true));
        Run(b, 6000, m => !Touches(m, c) && m is not AppendRequest);

        // B pauses.
        Run(c, 2500, m => !Touches(m, b));
        Assert.That(b.Core.ReadLease.Until > now && c.Core.Commit > b.Core.ReadLease.Index, Is.False, "stale read");
    }

    private static bool Touches(Message m, CoreNode node) => m.From == node.Id || m.To == node.Id;

    private void Step(CoreNode node, RaftEvent e) => node.Step(now, e, flying.Add);

    private void Run(CoreNode awake, int milliseconds, Predicate<Message> passes)
    {
        for (int i = 0; i < milliseconds / 100; i++, now += 100 * Millisecond)
        {
            Step(awake, Wake.Instance);
            awake.Flush(now, awake.Log.Written, flying.Add);
            while (flying.Find(passes) is { } message)
            {
                flying.Remove(message);
                CoreNode to = nodes[message.To.Value - 1];
                Step(to, new MessageReceived(message));
                to.Flush(now, to.Log.Written, flying.Add);
            }

            flying.Clear();
        }
    }
}
