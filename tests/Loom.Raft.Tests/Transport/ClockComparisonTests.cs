using Loom.Raft.Host;
using Loom.Raft.Model;
using Loom.Raft.Transport;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Transport;

/// <summary>Goal: the true rate of a peer's clock lies within the error of the measured one, and that error is useful (G8).</summary>
internal sealed class ClockComparisonTests
{
    private const long Millisecond = 1_000_000;
    private const long Interval = 500 * Millisecond;
    private const long RoundTrip = 80 * Millisecond;

    [Test]
    [Category(Tier.Slow)]
    public void The_rate_is_within_its_error_although_pongs_are_held_up_and_processes_freeze(
        [Values(-0.5, -0.08, -0.012, 0, 0.012, 0.08, 1)] double faster
    )
    {
        ClockComparison clocks = new();
        Random random = new(1);
        long Delay() =>
            random.Next(200) == 0 ? 12_000 * Millisecond
            : random.Next(4) == 0 ? 400 * Millisecond
            : random.NextInt64(RoundTrip / 2);
        for (long ping = 0, sent = 0, arrived; ping < 1000; ping++, sent = Math.Max(arrived, sent + Interval))
        {
            long read = sent + Delay();
            arrived = read + Delay();
            clocks.Add(new Pong(sent, 1, 123_456_789_000 + (long)(read * (1 + faster)), 0, 0), arrived);
            if (ping > 100)
            {
                (ClockRate? rate, bool differs, ClockPause? pause) = clocks.Reading;
                Assert.That(rate!.Value.Error, Is.LessThan(0.003));
                Assert.That(rate.Value.Faster, Is.EqualTo(faster).Within(rate.Value.Error + 1e-9));
                Assert.That((differs, pause), Is.EqualTo((Math.Abs(faster) > 0.1, (ClockPause?)null)));
                Assert.That(clocks.Reading.IsTrusted, Is.EqualTo(!differs));
            }
        }
    }

    [Test]
    public void A_clock_that_goes_wrong_is_found_within_a_second_and_is_trusted_after_30_good_seconds(
        [Values(-0.5, 1)] double faster
    )
    {
        Link link = new();
        Assert.That(link.After(0.5).IsTrusted, Is.False, "one pong tells no rate");
        Assert.That(link.After(1.5).IsTrusted);
        Assert.That(link.After(100).IsTrusted);
        Assert.That(link.After(1, faster).Differs);
        Assert.That(link.After(100, faster).Rate!.Value.Faster, Is.EqualTo(faster).Within(0.01));
        Assert.That(link.After(29).IsTrusted, Is.False);
        Assert.That(link.After(4), Has.Property("IsTrusted").True.And.Property("Pause").Null);
    }

    [Test]
    public void A_clock_that_stood_still_is_a_pause_and_no_rate([Values] bool isOwn, [Values] bool holdsUpPong)
    {
        Link link = new();
        _ = link.After(60);
        link.Pause(8000 * Millisecond, isOwn, holdsUpPong);
        ClockReading reading = link.After(3);
        Assert.That(reading.Pause?.Lost / 1e9, Is.EqualTo(isOwn ? -8 : 8).Within(0.2));
        Assert.That(reading.IsTrusted);
    }

    [Test]
    public void A_pause_shorter_than_a_lease_is_seen_too([Values] bool holdsUpPong)
    {
        Link link = new();
        _ = link.After(60);
        link.Pause(300 * Millisecond, isOwn: false, holdsUpPong);
        Assert.That(link.After(20).Pause?.Lost / 1e9, Is.EqualTo(0.3).Within(0.1));
    }

    [Test]
    public void Another_process_begins_anew()
    {
        Link link = new();
        Assert.That(link.After(60, -0.5).Differs);
        (link.Process, link.Theirs) = (2, 0);
        Assert.That(link.After(0.5), Is.EqualTo(default(ClockReading)));
        Assert.That(link.After(2), Has.Property("IsTrusted").True.And.Property("Pause").Null);
    }

    [TestCase(2, -0.5, -0.6)]
    [TestCase(1, -0.5, 0)]
    [TestCase(1, -0.5)]
    [TestCase(1, -0.08, -0.08)]
    [TestCase(1, 1.0, 1.0)]
    [TestCase(1, -0.5, -0.5, 0, 0)]
    public void A_member_takes_its_own_clock_for_fast_only_on_the_word_of_most_others(
        double ratio,
        params double[] others
    ) =>
        Assert.That(
            ClockWatch.OwnRatio(others.Select(faster => new ClockReading(new ClockRate(faster, 0.001), false, null))),
            Is.EqualTo(ratio)
        );

    private sealed class Link
    {
        private readonly ClockComparison clocks = new();
        private long ours;

        public ulong Process { get; set; } = 1;

        public long Theirs { get; set; }

        public ClockReading After(double seconds, double faster = 0)
        {
            for (int i = 0; i < 2 * seconds; i++)
            {
                (ours, Theirs) = (ours + Interval, Theirs + (long)(Interval * (1 + faster)));
                clocks.Add(new Pong(ours - (RoundTrip / 2), Process, Theirs, 0, 0), ours + (RoundTrip / 2));
            }

            return clocks.Reading;
        }

        public void Pause(long time, bool isOwn, bool holdsUpPong)
        {
            (long sent, long read) = (ours += Interval, Theirs += Interval);
            (ours, Theirs) = isOwn ? (ours, Theirs + time) : (ours + time, Theirs);
            if (holdsUpPong)
            {
                clocks.Add(new Pong(sent - (RoundTrip / 2), Process, read, 0, 0), ours + (RoundTrip / 2));
            }
        }
    }
}
