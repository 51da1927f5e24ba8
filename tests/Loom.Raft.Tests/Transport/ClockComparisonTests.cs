using Loom.Platform;
using Loom.Raft.Model;
using Loom.Raft.Tests.Host;
using Loom.Raft.Transport;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Transport;

/// <summary>Goal: the true rate of a peer's clock lies within the error of the measured one, and that error is useful.</summary>
[TestFixture]
public sealed class ClockComparisonTests
{
    private const long Millisecond = 1_000_000;
    private const long Interval = 500 * Millisecond;
    private const long RoundTrip = 80 * Millisecond;

    [Test]
    public void The_rate_is_within_its_error_although_pings_are_held_up_and_this_process_pauses(
        [Values(-0.08, -0.012, 0, 0.012, 0.08)] double faster
    )
    {
        ClockComparison clocks = new();
        Random random = new(1);
        long arrived = 0;
        for (int ping = 0; ping < 2000; ping++)
        {
            long sent = ping * Interval;
            long delay = random.Next(4) == 0 ? 400 * Millisecond : random.NextInt64(RoundTrip);
            long pause = random.Next(100) == 0 && arrived < sent - Interval / 2 ? 12_000 * Millisecond : 0;
            arrived = Math.Max(arrived, sent + delay + pause);
            clocks.Add(123_456_789_000 + (long)(sent * (1 + faster)), arrived, RoundTrip);
            if (ping > 100)
            {
                ClockRate rate = clocks.Rate!.Value;
                Assert.That(rate.Error, Is.LessThan(0.003));

                // A wrong clock biases the choice of the fastest ping a little. A right one must never look wrong.
                Assert.That(rate.Faster, Is.EqualTo(faster).Within(rate.Error + (Math.Abs(faster) / 10)));
            }
        }
    }

    [Test]
    public void Only_the_recent_rate_counts_and_a_new_connection_begins_anew()
    {
        ClockComparison clocks = new();
        (long theirs, long ours) = (0, 0);
        double? After(int seconds, double faster)
        {
            for (int i = 0; i < 2 * seconds; i++)
            {
                clocks.Add(theirs += (long)(Interval * (1 + faster)), ours += Interval, RoundTrip);
            }

            return clocks.Rate?.Faster;
        }

        Assert.That(After(3600, 0), Is.Zero);
        Assert.That(After(60, 0.05), Is.EqualTo(0.05).Within(1e-6));

        clocks.Forget();
        theirs = 0;
        Assert.That(After(9, 0), Is.Null);
        Assert.That(After(3, 0), Is.Zero);
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Real_members_find_the_one_whose_clock_is_fast()
    {
        await using RealCluster cluster = RealCluster.OfThree();
        await cluster.StartAsync("east");
        await cluster.StartAsync("west");
        cluster.Now = static () => (long)(MonotonicClock.Nanoseconds * 1.05);
        await cluster.StartAsync("south");

        bool Sees(string name, double faster) =>
            cluster["east"].Status.Peers.FirstOrDefault(peer => peer.Id == cluster[name].Status.MemberId)?.ClockRate
                is { } rate
            && Math.Abs(rate.Faster - faster) < 0.005;
        await Wait.UntilAsync(() => Sees("south", 0.05) && Sees("west", 0));
    }
}
