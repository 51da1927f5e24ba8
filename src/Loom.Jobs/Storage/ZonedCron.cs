using Cronos;

namespace Loom.Jobs;

/// <summary>
/// Computes when a cron expression is due in a time zone, including the changes of daylight saving time.
/// </summary>
/// <remarks>
/// <para>Cronos could do that itself, but gets it wrong for a zone whose winter time is the exception, such as
/// Europe/Dublin: it skips an hour when the clocks go back. So this class passes only UTC to Cronos, and applies
/// the zone's offset itself.</para>
/// <para>A time that the clocks skip is due at the moment of the change. A time that they repeat is due once, unless
/// the expression is an interval.</para>
/// </remarks>
internal sealed class ZonedCron(string cron, TimeZoneInfo zone)
{
    private static readonly TimeSpan Day = TimeSpan.FromDays(1);

    private readonly CronExpression expression = CronText.Parse(cron);

    /// <summary>
    /// Whether the expression is an interval as Cronos defines it: its second, minute or hour has a star, a range or a
    /// step.
    /// </summary>
    private bool IsInterval =>
        cron.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries) is var fields && fields.Length == 1
            ? fields[0].ToUpperInvariant() is "@EVERY_SECOND" or "@EVERY_MINUTE" or "@HOURLY"
            : fields[..^3].Any(text => text.AsSpan().ContainsAny("*?-/"));

    /// <summary>Returns the first due time after <paramref name="time"/>, in UTC, or null if there is none.</summary>
    public DateTimeOffset? After(DateTimeOffset time)
    {
        // Each round finds the next due time as if the offset stayed the same, and then checks whether the offset
        // changes before that time.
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

    /// <summary>
    /// Returns whether a time that matches the cron expression is really due. It is not if daylight saving time has set
    /// the clocks back and they have shown it before, unless the expression is an interval.
    /// </summary>
    private bool Counts(DateTimeOffset time)
    {
        TimeSpan before = zone.GetUtcOffset(time - Day);
        TimeSpan setBack = before - zone.GetUtcOffset(time);
        return setBack <= TimeSpan.Zero || zone.GetUtcOffset(time - setBack) != before || IsInterval;
    }

    /// <summary>
    /// Returns the first moment between <paramref name="from"/> and <paramref name="through"/>, inclusive, at which the
    /// zone's offset differs from <paramref name="offset"/>. It returns null if there is none.
    /// </summary>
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
                    if (zone.GetUtcOffset(middle) == offset)
                    {
                        same = middle;
                    }
                    else
                    {
                        other = middle;
                    }
                }

                return other;
            }
        }

        return null;
    }
}
