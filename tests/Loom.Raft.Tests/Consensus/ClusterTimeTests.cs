using Loom.Raft.Consensus;
using NUnit.Framework;

namespace Loom.Raft.Tests.Consensus;

/// <summary>T5, in ns of a leader whose cap E is 1100. Each 110 of its clock count as 100.</summary>
internal sealed class ClusterTimeTests
{
    private const long E = 1100;

    /// <summary>
    /// An entry between two rounds is stamped with its own time, not with that of the round before: a lease that it
    /// grants would be due that much too early, because the time before the grant is added by the next round.
    /// </summary>
    [Test]
    public void Two_entries_are_never_further_apart_than_the_time_between_them()
    {
        ClusterTime time = new(0, E);
        time.StartLeading(5000);
        time.Confirmed(5110);
        long granted = time.StampAt(5209);
        time.Confirmed(5220);
        Assert.That(time.StampAt(5319) - granted, Is.EqualTo(100));
        Assert.That(granted, Is.EqualTo(190));
    }

    [TestCase(1.083, 1)]
    [TestCase(1.1, 1)]
    [TestCase(2.2, 2)]
    public void A_lease_of_20_s_lasts_20_s_under_a_fast_leader(double rate, double measuredRatio)
    {
        const long Second = 1_000_000_000;
        ClusterTime time = new(0, Second) { Ratio = measuredRatio };
        time.StartLeading(0);
        long real = 0;
        while (time.StampAt((long)(real * rate)) < 20 * Second)
        {
            real += Second / 10;
            time.Confirmed((long)(real * rate));
        }

        Assert.That(real, Is.InRange(20 * Second, 20.5 * Second));
    }

    [Test]
    public void A_pause_counts_once_and_at_most_E_of_it()
    {
        ClusterTime time = new(70, E);
        time.StartLeading(0);
        time.Confirmed(110);
        Assert.That(
            time.StampAt(100_000),
            Is.EqualTo(70 + 100 + 1000),
            "before the round that comes after it is confirmed"
        );
        time.Confirmed(100_000);
        Assert.That(time.StampAt(100_000), Is.EqualTo(70 + 100 + 1000), "and by it");
        Assert.That(time.StampAt(100_055), Is.EqualTo(70 + 100 + 1000 + 50));
    }

    [Test]
    public void A_leader_that_nobody_confirms_stands_still_after_E()
    {
        ClusterTime time = new(0, E);
        time.StartLeading(0);
        Assert.That((time.StampAt(E - 1), time.StampAt(E), time.StampAt(50 * E)), Is.EqualTo((999L, 1000L, 1000L)));
    }

    [Test]
    public void A_new_leader_goes_on_where_the_log_ends_and_never_before_it()
    {
        ClusterTime time = new(9000, E);
        time.StartLeading(20);
        Assert.That(time.StampAt(20), Is.EqualTo(9000));
        time.Appended(9500);
        Assert.That(time.StampAt(120), Is.EqualTo(9500), "the last stamp is the least");
    }
}
