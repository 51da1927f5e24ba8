using Cronos;

namespace Loom.Jobs;

/// <summary>
/// The times of a cron expression on the clocks of a time zone. Cronos gets only UTC here. With a zone whose winter
/// time is the exception, such as Europe/Dublin, it gives times in the past and skips an hour.
/// </summary>
/// <remarks>
/// A time that the clocks skip falls due when they change. A time that they repeat falls due once, unless the expression
/// is an interval.
/// </remarks>
internal sealed class ZonedCron(string cron, TimeZoneInfo zone)
{
    private static readonly TimeSpan Day = TimeSpan.FromDays(1);

    private readonly CronExpression expression = CronText.Parse(cron);

    /// <summary>As Cronos defines it: the second, minute or hour has a star, a range or a step.</summary>
    private bool IsInterval =>
        cron.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries) is var fields && fields.Length == 1
            ? fields[0].ToUpperInvariant() is "@EVERY_SECOND" or "@EVERY_MINUTE" or "@HOURLY"
            : fields[..^3].Any(text => text.AsSpan().ContainsAny("*?-/"));

    /// <summary>The first time that is later than this one, in UTC. Null: there is none.</summary>
    public DateTimeOffset? After(DateTimeOffset time)
    {
        // Each round looks for the first time from here on, as if the clocks did not change.
        DateTimeOffset from = time.ToUniversalTime().AddTicks(1);
        while (true)
        {
            TimeSpan offset = zone.GetUtcOffset(from.AddTicks(-1));
            if (expression.GetNextOccurrence((from + offset).UtcDateTime, inclusive: true) is not { } local)
            {
                return null;
            }

            DateTimeOffset next = new DateTimeOffset(local) - offset;
            if (next < from)
            {
                throw new ArgumentException(
                    $"The cron expression '{cron}' gives no time after {time:u}. Nothing was written."
                );
            }

            if (FirstChange(from, next, offset) is { } change)
            {
                TimeSpan later = zone.GetUtcOffset(change);
                bool isSkipped = next < change + (later - offset);
                DateTime shown = (change + later).UtcDateTime;
                if (isSkipped || (expression.GetNextOccurrence(shown, inclusive: true) == shown && Counts(change)))
                {
                    return change;
                }

                from = change.AddTicks(1);
            }
            else if (Counts(next))
            {
                return next;
            }
            else
            {
                from = next.AddTicks(1);
            }
        }
    }

    /// <summary>False: the clocks have shown this time before, and it fell due then.</summary>
    private bool Counts(DateTimeOffset time)
    {
        TimeSpan before = zone.GetUtcOffset(time - Day);
        TimeSpan setBack = before - zone.GetUtcOffset(time);
        return setBack <= TimeSpan.Zero || zone.GetUtcOffset(time - setBack) != before || IsInterval;
    }

    /// <summary>The first moment from the one time through the other that has another offset. Null: there is none.</summary>
    private DateTimeOffset? FirstChange(DateTimeOffset from, DateTimeOffset through, TimeSpan offset)
    {
        for (DateTimeOffset same = from.AddTicks(-1); same < through; same += Day)
        {
            DateTimeOffset other = same + Day < through ? same + Day : through;
            if (zone.GetUtcOffset(other) != offset)
            {
                while ((other - same).Ticks > 1)
                {
                    DateTimeOffset middle = same.AddTicks((other - same).Ticks / 2);
                    (same, other) = zone.GetUtcOffset(middle) == offset ? (middle, other) : (same, middle);
                }

                return other;
            }
        }

        return null;
    }
}
