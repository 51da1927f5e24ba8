using Cronos;
using Loom.Platform;

namespace Loom.Store.Backups;

/// <summary>Computes when scheduled backups are due, from an interval or from a cron expression in UTC.</summary>
internal sealed class BackupTimes
{
    private static readonly TimeSpan Shortest = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Longest = TimeSpan.FromDays(366);
    private static readonly TimeSpan FirstRetry = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan LongestRetry = TimeSpan.FromMinutes(30);

    private readonly CronExpression? cron;
    private readonly TimeSpan interval;

    private BackupTimes(CronExpression? cron, TimeSpan interval)
    {
        this.cron = cron;
        this.interval = interval;
    }

    /// <summary>
    /// Parses a schedule. Returns null unless the text is an interval from 1 s to 366 days, or a cron expression that
    /// has a next occurrence.
    /// </summary>
    public static BackupTimes? Parse(string text)
    {
        if (GoDuration.Parse(text, Longest.TotalMilliseconds) is { } interval)
        {
            return interval >= Shortest ? new BackupTimes(null, interval) : null;
        }

        try
        {
            bool hasSeconds = text.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries).Length == 6;
            CronExpression cron = CronExpression.Parse(
                text,
                hasSeconds ? CronFormat.IncludeSeconds : CronFormat.Standard
            );
            return cron.GetNextOccurrence(DateTime.UtcNow) is null ? null : new BackupTimes(cron, default);
        }
        catch (Exception exception) when (exception is FormatException or ArgumentException or MissingSeedException)
        {
            return null;
        }
    }

    /// <summary>Returns the first scheduled time after the given time.</summary>
    public DateTimeOffset After(DateTimeOffset time) =>
        cron is null ? time + interval : cron.GetNextOccurrence(time, TimeZoneInfo.Utc) ?? DateTimeOffset.MaxValue;

    /// <summary>
    /// Returns whether a backup is due. All times that were missed since the last backup result in only one. A backup
    /// is also due if the last one lies in the future, because the clock was then set back, and waiting could take
    /// years.
    /// </summary>
    /// <param name="last">When the last good backup started, or null if there is none.</param>
    /// <param name="now">The current time.</param>
    public bool IsDue(DateTimeOffset? last, DateTimeOffset now) =>
        last is not { } taken || taken > now || After(taken) <= now;

    /// <summary>
    /// Returns how long to wait before the next attempt, after this many backups in a row have failed. The backoff
    /// starts at 10 s and doubles up to 30 min, but never lasts beyond the next scheduled time.
    /// </summary>
    public TimeSpan PauseAfter(int failures, DateTimeOffset now)
    {
        TimeSpan doubled = FirstRetry * (1 << Math.Min(failures - 1, 16));
        return new[] { doubled, LongestRetry, After(now) - now }.Min();
    }
}
