using Loom.Raft.Consensus;
using NUnit.Framework;

namespace Loom.Raft.Tests.Consensus;

/// <summary>G1: a member promises for the duration that its own log names. The model of read leases has found this order.</summary>
internal sealed class StalePromiseTests
{
    private const long Millisecond = 1_000_000;
    private CoreCluster cluster = null!;

    [Test]
    public void A_voter_with_a_configuration_that_was_never_committed_is_not_asked_for_a_promise()
    {
        Configuration off = Configurations.Of(3);
        cluster = new CoreCluster(off);
        (CoreNode a, CoreNode b, CoreNode c) = (cluster[0], cluster[1], cluster[2]);
        cluster.Run(a, 200, _ => true);
        cluster.Step(a, new ProposeConfiguration(off with { ReadLeaseDuration = TimeSpan.FromSeconds(5) }));
        cluster.Run(a, 200, _ => true);

        // A turns leases off, and no other member hears of it. B takes over, and sees A's process die.
        cluster.Step(a, new ProposeConfiguration(off));
        cluster.Run(a, 100, _ => false);
        cluster.Now += 3000 * Millisecond;
        cluster.Run(b, 300, m => !Touches(m, a));
        Assert.That((b.Core.Role, b.Core.Commit), Is.EqualTo((RaftRole.Leader, 3L)));
        cluster.Step(b, new TruncateLog(2));
        cluster.Step(b, new PeerSuspected(a.Id, IsDisconnected: true));
        cluster.Step(b, Wake.Instance);
        a.Restart(cluster.Now);

        // A's match reaches B's base. The appends that would cut its log are slow. C is cut off.
        cluster.Step(b, new ReadLeaseWanted(true));
        cluster.Run(b, 6000, m => !Touches(m, c) && m is not AppendRequest);

        // B pauses.
        cluster.Run(c, 2500, m => !Touches(m, b));
        Assert.That(
            b.Core.ReadLease.Until > cluster.Now && c.Core.Commit > b.Core.ReadLease.Index,
            Is.False,
            "stale read"
        );
    }

    private static bool Touches(Message m, CoreNode node) => m.From == node.Id || m.To == node.Id;
}
