using Loom.Store.Maintenance;
using NUnit.Framework;

namespace Loom.Store.Tests.Maintenance;

/// <summary>
/// A store that gets one revision a second, in steps of a quarter of a second: what is compacted when.
/// </summary>
internal sealed class AutoCompactionTests
{
    private const long Second = 1000,
        Minute = 60 * Second,
        Hour = 60 * Minute;

    [Test]
    public void An_embedded_store_keeps_a_day_unless_it_is_told_otherwise()
    {
        Assert.That(new LoomOptions().Copy().AutoCompactionPeriod, Is.EqualTo(TimeSpan.FromHours(24)));
        Assert.That(
            new LoomOptions { AutoCompactionPeriod = TimeSpan.Zero }
                .Copy()
                .AutoCompactionPeriod,
            Is.EqualTo(TimeSpan.Zero)
        );
        LoomOptions byCount = new() { AutoCompactionRevisions = 1000 };
        Assert.That((byCount.AutoCompactionPeriod, byCount.Errors().Count), Is.EqualTo((TimeSpan.Zero, 0)));
    }

    [TestCase(30, 33)]
    [TestCase(24 * 60, 25 * 60)]
    public void By_age_the_history_is_never_shorter_than_its_period_and_little_longer(int minutes, int mostMinutes)
    {
        List<(long At, long Revision)> done = Run((TimeSpan.FromMinutes(minutes), 0), 3 * minutes * Minute);

        Assert.That(
            done.Select(one => one.At - ((one.Revision - 1) * Second)),
            Is.All.InRange(minutes * Minute, (minutes * Minute) + Second)
        );
        Assert.That(
            done.Zip(done.Skip(1), (one, next) => next.At - ((one.Revision - 1) * Second)),
            Is.Not.Empty.And.All.AtMost((mostMinutes * Minute) + Second)
        );
    }

    [TestCase(20, 0)]
    [TestCase(0, 100)]
    public void Restarts_do_not_stop_it(int seconds, long revisions) =>
        Assert.That(
            Run((TimeSpan.FromSeconds(seconds), revisions), 20 * Minute, restartEvery: 15 * Second)[^1].Revision,
            Is.GreaterThan(850)
        );

    [Test]
    public void By_count_all_but_the_newest_go_about_every_five_minutes() =>
        Assert.That(
            Run((TimeSpan.Zero, 100), 20 * Minute).Select(one => (one.At / Minute, one.Revision)),
            Is.EqualTo(new[] { (5L, 201L), (10L, 501L), (15L, 801L), (20L, 1101L) })
        );

    [Test]
    public void By_count_many_do_not_wait_for_the_five_minutes() =>
        Assert.That(
            new AutoCompaction().Tick(0, (TimeSpan.Zero, 1_000), revision: 101_500, compacted: -1, _ => 0),
            Is.EqualTo(100_500)
        );

    [Test]
    public void What_is_off_or_has_nothing_new_asks_for_nothing()
    {
        Assert.That(Run((TimeSpan.Zero, 0), Hour), Is.Empty);
        Assert.That(Run((TimeSpan.Zero, 100_000), Hour), Is.Empty);
        Assert.That(
            new AutoCompaction().Tick(Hour, (TimeSpan.FromMinutes(10), 0), revision: 7, compacted: 7, _ => 7),
            Is.Zero
        );
    }

    [Test]
    public void A_compaction_that_has_failed_is_tried_again_after_a_pause()
    {
        AutoCompaction compaction = new();

        IEnumerable<int> asked = Enumerable
            .Range(0, 20)
            .Where(at => compaction.Tick(at * Second, (TimeSpan.FromMinutes(10), 0), 9, -1, _ => 5) > 0);

        Assert.That(asked.ToList(), Is.EqualTo((int[])[0, 6, 12, 18]));
    }

    private static List<(long At, long Revision)> Run(
        (TimeSpan, long) kept,
        long until,
        long restartEvery = long.MaxValue
    )
    {
        List<(long, long)> done = [];
        AutoCompaction compaction = new();
        long compacted = -1;
        for (long at = 0; at <= until + Second; at += 250)
        {
            compaction = at % restartEvery == 0 ? new() : compaction;
            long RevisionOfAge(long age) => at < age ? 0 : 1 + ((at - age) / Second);
            if (compaction.Tick(at, kept, RevisionOfAge(0), compacted, RevisionOfAge) is > 0 and long revision)
            {
                Assert.That(revision, Is.GreaterThan(compacted));
                done.Add((at, compacted = revision));
            }
        }

        return done;
    }
}
