using System.Globalization;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Jobs.Tests;

/// <summary>Schedules go on over each change of the clocks, in every time zone of this machine.</summary>
internal sealed class TimetableTests
{
    private static readonly DateTimeOffset Year = new(2027, 1, 1, 0, 0, 0, TimeSpan.Zero);

    [Test]
    [Category(Tier.Slow)]
    public void Each_time_is_later_than_the_last_and_none_is_left_out()
    {
        List<string> faults = [];
        int changes = 0;
        foreach (TimeZoneInfo zone in TimeZoneInfo.GetSystemTimeZones())
        {
            foreach (DateTimeOffset day in Enumerable.Range(0, 365).Select(days => Year.AddDays(days)))
            {
                if (zone.GetUtcOffset(day) != zone.GetUtcOffset(day.AddDays(1)))
                {
                    changes++;
                    faults.AddRange(Walk("*/15 * * * *", zone, day, TimeSpan.FromMinutes(15), TimeSpan.Zero));
                    faults.AddRange(
                        Enumerable
                            .Range(0, 48)
                            .Select(half => $"{half % 2 * 30} {half / 2} * * *")
                            .SelectMany(cron => Walk(cron, zone, day, TimeSpan.FromDays(1), TimeSpan.FromHours(2)))
                    );
                }
            }
        }

        if (changes == 0)
        {
            TestRun.Lack("tzdata");
        }

        Assert.That(faults, Is.Empty, string.Join('\n', faults.Take(40)));
    }

    [TestCase("Europe/Dublin", "30 1 * * *", "03-27 01:30", "03-28 01:00, 03-29 00:30")]
    [TestCase("Europe/Dublin", "30 1 * * *", "10-30 00:30", "10-31 00:30, 11-01 01:30")]
    [TestCase("Europe/Dublin", "0 1 * * *", "10-30 00:00", "10-31 00:00, 11-01 01:00")]
    [TestCase("Europe/Dublin", "@hourly", "10-31 00:00", "10-31 01:00, 10-31 02:00")]
    [TestCase("Europe/Berlin", "0 0 3 * * *", "03-27 02:00", "03-28 01:00, 03-29 01:00")]
    [TestCase("Europe/Berlin", "0 12 1 2,8 *", "01-01 00:00", "02-01 11:00, 08-01 10:00")]
    public void A_skipped_time_falls_due_at_the_change_and_a_repeated_one_once(
        string zone,
        string cron,
        string last,
        string next
    )
    {
        DateTimeOffset time = DateTimeOffset.Parse($"2027-{last}Z", CultureInfo.InvariantCulture);
        string Step() =>
            (
                time = Timetable.Checked("s", cron, default, new() { Kind = "k", TimeZone = zone }, time).NextRunAt
            ).ToString("MM-dd HH:mm", CultureInfo.InvariantCulture);
        Assert.That($"{Step()}, {Step()}", Is.EqualTo(next));
    }

    private static IEnumerable<string> Walk(
        string cron,
        TimeZoneInfo zone,
        DateTimeOffset day,
        TimeSpan step,
        TimeSpan slack
    )
    {
        DateTimeOffset After(DateTimeOffset time) =>
            Timetable.Checked("s", cron, default, new() { Kind = "k", TimeZone = zone.Id }, time).NextRunAt;
        for (DateTimeOffset last = After(day.AddDays(-1)), next; last < day.AddDays(2); last = next)
        {
            next = After(last);
            if ((next - last - step).Duration() > slack)
            {
                yield return $"{zone.Id} '{cron}': {next:u} follows {last:u}";
                yield break;
            }
        }
    }
}
