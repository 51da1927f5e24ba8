using Loom.Store.State;
using Loom.Testing;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.State;

/// <summary>Goal: the state "at a time" never has a later write, and the table stays small (T7).</summary>
internal sealed class RevisionTimesTests
{
    private const long Start = 1_800_000_000_000;

    [Test]
    public async Task A_time_leads_to_its_revision_and_back_on_every_member_also_after_a_restart()
    {
        await using LoomTestCluster test = new();
        DateTimeOffset first = test.Time.GetUtcNow();
        Revision good = await test["east"].PutAsync("a", 1);
        await test.AdvanceAsync(TimeSpan.FromHours(2));
        Revision bad = await test["west"].PutAsync("a", 2);
        await test.KillAsync("south");
        LoomStore store = test.Restart("south");

        Assert.That(await store.RevisionAtAsync(first.AddHours(1)), Is.EqualTo(good));
        Assert.That(await store.RevisionAtAsync(first.AddHours(2)), Is.EqualTo(bad));
        Assert.That(
            (await store.TimeOfAsync(bad), await store.TimeOfAsync(bad.Next)),
            Is.EqualTo(((DateTimeOffset?)first.AddHours(2), (DateTimeOffset?)null))
        );
        await store.Maintenance.CompactAsync(bad);
        LoomException? gone = await Assert.CatchAsync<LoomException>(async () =>
            await store.RevisionAtAsync(first.AddHours(1))
        );
        Assert.That(
            gone,
            ErrorCode.Is(LoomErrorCode.Compacted).And.Message.Contains($"{first.AddHours(2).UtcDateTime:s}Z")
        );
    }

    [TestCase(35, Category = Tier.Slow)]
    [TestCase(365, Category = Tier.Full)]
    public async Task By_default_keys_that_come_and_go_keep_a_day_of_history_through_daily_restarts(int days)
    {
        await using LoomTestCluster test = new();
        string[] datacenters = ["east", "west", "south"];
        for (int day = 0; day < days; day++)
        {
            for (int session = 0; session < 2; session++)
            {
                await test["east"].PutAsync($"session/{day}/{session}", session);
                await test["east"].DeleteAsync($"session/{day}/{session}");
                await test.AdvanceAsync(TimeSpan.FromHours(12));
            }

            foreach (string datacenter in datacenters)
            {
                await test.KillAsync(datacenter);
                test.Restart(datacenter);
            }

            if (day % 30 == 4)
            {
                // A member looks after its history by the real clock, so the test waits for that only now and then.
                await Wait.UntilAsync(() => test["east"].Status.VersionCount <= 6);
                Assert.That(
                    await test["east"].RevisionAtAsync(test.Time.GetUtcNow().AddHours(-24)),
                    Is.GreaterThan(default(Revision))
                );
            }
        }
    }

    [Test]
    public void A_year_of_writes_is_never_dated_too_early_and_only_a_little_too_late()
    {
        Random random = new(7);
        RevisionTimes times = new([]);
        List<long> dates = [0, 0];
        for (
            long date = Start;
            dates.Count < 400_000;
            date += dates.Count < 300_000 ? random.Next(200_000) : random.Next(100)
        )
        {
            times.Add(dates.Count, date, date - Start);
            dates.Add(date);
        }

        Assert.That(times.ToArray(), Has.Length.AtMost(RevisionTimes.MaxMarks));
        for (int revision = 2; revision < dates.Count; revision += 97)
        {
            TimeSpan age = TimeSpan.FromMilliseconds(dates[^1] - dates[revision]);
            long allowed =
                age.TotalHours < 1 ? 1000
                : age.TotalHours < 36 ? 60_000
                : age.TotalDays < 60 ? 3_600_000
                : 86_400_000;
            Assert.That(times.DateOf(revision) - dates[revision], Is.InRange(0, allowed));
            Assert.That(times.RevisionAt(dates[revision] - 1), Is.LessThan(revision));
        }
    }

    [Test]
    public void A_write_that_was_overtaken_has_the_date_of_the_one_before_it()
    {
        RevisionTimes times = new([]);

        times.Add(2, Start + 500, 0);
        times.Add(3, Start, 0);

        Assert.That((times.RevisionAt(Start + 499), times.DateOf(3)), Is.EqualTo((0L, (long?)Start + 500)));
    }

    [Test]
    public void A_clock_that_was_a_year_ahead_leaves_no_dates_in_the_future()
    {
        RevisionTimes times = new([]);

        times.Add(2, Start, 0);
        times.Add(3, Start + (365 * 86_400_000L), 0);
        times.Add(4, Start + 5000, 0);

        Assert.That((times.RevisionAt(Start + 4999), times.DateOf(3)), Is.EqualTo((2L, (long?)Start + 5000)));
    }

    /// <summary>One write a second, of which four have a wrong date. The last write comes long after.</summary>
    [Test]
    public void Wrong_dates_change_no_age_and_no_label(
        [Values(-48, 48, -0.1, 0.1)] double hours,
        [Values(1, 10)] int first
    )
    {
        RevisionTimes times = new([]);
        for (int second = 0; second < 20; second++)
        {
            long error = second >= first && second < first + 4 ? (long)(hours * 3_600_000) : 0;
            times.Add(second + 2, Start + (second * 1000) + error, second * 1000);
        }

        times.Add(22, Start + 500_000_000, 500_000_000);

        foreach (RevisionTimes table in (RevisionTimes[])[times, new(times.ToArray())])
        {
            IEnumerable<long> moments = Enumerable.Range(0, 20).Select(second => second * 1000L);
            Assert.That(moments.Select(at => table.RevisionAt(Start + at)), Is.EqualTo(Enumerable.Range(2, 20)));
            Assert.That(moments.Select(table.RevisionAtClusterTime), Is.EqualTo(Enumerable.Range(2, 20)));
        }
    }

    [Test]
    public void Dates_that_jump_about_leave_the_table_bounded_and_its_labels_in_order()
    {
        Random random = new(7);
        RevisionTimes times = new([]);
        for (int revision = 2; revision < 40_000; revision++)
        {
            times.Add(revision, Start + (revision * 10_000L) + random.Next(1_000_000), revision);
        }

        Assert.That(times.ToArray(), Has.Length.AtMost(RevisionTimes.MaxMarks));
        Assert.That(times.ToArray().Select(mark => times.DateOf(mark.Revision)!.Value), Is.Ordered);
    }
}
