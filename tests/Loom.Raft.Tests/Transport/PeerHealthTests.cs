using Loom.Raft.Transport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Transport;

/// <summary>A leader moves beyond a cut if another voter still hears the lost member. So a dead one must be missed in time (E8).</summary>
public sealed class PeerHealthTests
{
    private const long Interval = 500_000_000;

    [Test]
    public void A_dead_peer_is_missed_after_three_pings_however_rough_its_link_was()
    {
        PeerHealth peer = new(Interval);
        long now = 0;
        for (int i = 0; i < 20; i++)
        {
            peer.PingArrived(now += i % 2 == 0 ? Interval : 5 * Interval);
        }

        Assert.That(peer.HasMissedPings(now + (3 * Interval)), Is.False);
        Assert.That(peer.HasMissedPings(now + (3 * Interval) + 1), Is.True);
    }

    [Test]
    public void A_peer_with_a_longer_interval_is_heard_by_its_responses()
    {
        PeerHealth peer = new(Interval);
        peer.PingArrived(0);
        peer.PongArrived(new Pong(9 * Interval, 1, 0, 0, 0), (9 * Interval) + 1000);
        Assert.That(peer.HasMissedPings(10 * Interval), Is.False);
    }
}
