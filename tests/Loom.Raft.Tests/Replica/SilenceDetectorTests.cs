using Loom.Platform;
using Loom.Raft.Model;
using Loom.Raft.Observers;
using NUnit.Framework;

namespace Loom.Raft.Tests.Replica;

/// <summary>Which silence is unusual for a link (E2, O1).</summary>
[TestFixture]
public sealed class SilenceDetectorTests
{
    private const long Millisecond = 1_000_000;

    [Test]
    public void It_knows_nothing_of_a_link_before_eight_beats()
    {
        SilenceDetector link = new(100 * Millisecond);
        Beat(link, 7, 100);
        Assert.That(link.Timeout, Is.EqualTo(long.MaxValue));
        Beat(link, 1, 100);
        Assert.That(link.Timeout / Millisecond, Is.InRange(177, 180));
    }

    /// <summary>DotNext alone ignores each beat behind an outage, and some late beats leave it with NaN.</summary>
    [Test]
    public void A_late_beat_or_an_outage_is_forgotten_after_a_hundred_even_ones()
    {
        SilenceDetector link = new(100 * Millisecond);
        for (long late = 101_700_000; late < 3_600_000 * Millisecond; late += late / 20)
        {
            link.Learn(late);
            Assert.That(link.Suspicion(0), Is.LessThan(1));
            Beat(link, 101, 100);
            Assert.That(link.Timeout / Millisecond, Is.InRange(177, 180), $"after {late} ns");
        }
    }

    [Test]
    public void It_learns_a_peer_whose_heartbeat_interval_is_longer()
    {
        SilenceDetector link = new(100 * Millisecond);
        Beat(link, 8, 500);
        Assert.That(link.Timeout / Millisecond, Is.GreaterThan(500));
    }

    [Test]
    public void Only_a_second_false_alarm_raises_the_bar_and_only_for_ten_minutes()
    {
        FalseAlarms alarms = new();
        alarms.Add(0, 800);
        Assert.That(alarms.MinSilence(0), Is.Zero);
        alarms.Add(60_000 * Millisecond, 400);
        Assert.That(alarms.MinSilence(599_000 * Millisecond), Is.EqualTo(500));
        Assert.That(alarms.MinSilence(601_000 * Millisecond), Is.Zero);
    }

    /// <summary>Seed 5003750: the bar fell again and again, and the elections never ended.</summary>
    [Test]
    public void Short_false_alarms_do_not_push_the_long_ones_out()
    {
        FalseAlarms alarms = new();
        alarms.Add(0, 400);
        alarms.Add(1, 400);
        for (int second = 1; second < 700; second++)
        {
            alarms.Add(second * 1000 * Millisecond, 40);
            Assert.That(alarms.MinSilence(second * 1000 * Millisecond), second < 600 ? Is.EqualTo(500) : Is.AtMost(50));
        }

        Assert.That(alarms.MinSilence(700_000 * Millisecond), Is.EqualTo(50));
    }

    [TestCase(250, TestName = "An_observer_measures_an_idle_source")]
    [TestCase(5, TestName = "An_observer_measures_a_busy_source")]
    public void An_observer_measures_its_source(int gap)
    {
        long now = 0;
        SourceTimeout timeout = new(1000 * Millisecond, () => now);
        for (int source = 0; source < 3; source++)
        {
            timeout.Begin();
            Assert.That(timeout.Current / Millisecond, Is.EqualTo(1000));
            for (long end = now + (5000 * Millisecond); now < end; )
            {
                now += gap * Millisecond;
                timeout.Received(now - (gap * Millisecond));
            }

            Assert.That(timeout.Current / Millisecond, Is.EqualTo(source < 2 ? 446 : 1000).Within(3));
            timeout.NoteFalseAlarm(timeout.Current);
        }
    }

    private static void Beat(SilenceDetector link, int count, long milliseconds)
    {
        for (int i = 0; i < count; i++)
        {
            link.Learn(milliseconds * Millisecond);
        }
    }
}
