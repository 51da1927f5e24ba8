using Cronos;
using Loom.Platform;

namespace Loom.Store.Backups;

/// <summary>When backups fall due: after an interval, or at the times of a cron expression in UTC.</summary>
internal sealed class BackupTimes
{
    private static readonly TimeSpan Shortest = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Longest = TimeSpan.FromDays(366);
    private static readonly TimeSpan FirstRetry = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan LongestRetry = TimeSpan.FromMinutes(30);

    private readonly CronExpression? cron;
    private readonly TimeSpan interval;

    private BackupTimes(CronExpression? cron, TimeSpan interval) => (this.cron, this.interval) = (cron, interval);

    /// <summary>Null: the text is no interval from 1 s to 366 days, and no cron expression that falls due.</summary>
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

    /// <summary>The first scheduled time after this one.</summary>
    public DateTimeOffset After(DateTimeOffset time) =>
        cron is null ? time + interval : cron.GetNextOccurrence(time, TimeZoneInfo.Utc) ?? DateTimeOffset.MaxValue;

    /// <summary>
    /// Whether a backup is due. All times that were missed since the last one make one backup. A last backup in the
    /// future means that the clock was set back: waiting for it could take years.
    /// </summary>
    /// <param name="last">When the last good backup began; null: there is none.</param>
    /// <param name="now">The time.</param>
    public bool IsDue(DateTimeOffset? last, DateTimeOffset now) =>
        last is not { } taken || taken > now || After(taken) <= now;

    /// <summary>The pause after so many failures in a row. It doubles, and ends at the next scheduled time at the latest.</summary>
    public TimeSpan PauseAfter(int failures, DateTimeOffset now)
    {
        TimeSpan doubled = FirstRetry * (1 << Math.Min(failures - 1, 16));
        return new[] { doubled, LongestRetry, After(now) - now }.Min();
    }
}
