namespace Loom.Store.Maintenance;

/// <summary>
/// Decides at which revision the leader compacts, as the setting "history" says. The ages come from the replicated state
/// (T7), so neither a restart nor a new leader delays it.
/// </summary>
/// <remarks>
/// By age, it waits until the history is a tenth older than its period, or an hour. By count, it drops all but the newest
/// revisions every five minutes, and sooner when 100,000 more have come together. Millions that are dropped at once would
/// hold up the clients that write meanwhile.
/// </remarks>
internal sealed class AutoCompaction
{
    private const long CountIntervalMilliseconds = 5 * 60_000;
    private const long LongestSlackMilliseconds = 60 * 60_000;
    private const long LeastSlackMilliseconds = 1000;
    private const long MostBeyond = 100_000;

    private long? triedAt;

    /// <summary>Returns the revision to compact at now, or 0.</summary>
    /// <param name="now">Monotonic milliseconds.</param>
    /// <param name="kept">The setting.</param>
    /// <param name="revision">The newest revision.</param>
    /// <param name="compacted">The oldest one.</param>
    /// <param name="revisionOfAge">Gives the newest revision that is at least so many milliseconds old, or 0.</param>
    public long Tick(
        long now,
        (TimeSpan Period, long Revisions) kept,
        long revision,
        long compacted,
        Func<long, long> revisionOfAge
    )
    {
        long period = (long)kept.Period.TotalMilliseconds;
        long slack =
            period > 0
                ? Math.Clamp(period / 10, LeastSlackMilliseconds, LongestSlackMilliseconds)
                : CountIntervalMilliseconds;
        long oldest = Math.Max(0, compacted);
        bool isFarBeyond = kept.Revisions > 0 && revision - kept.Revisions - oldest >= MostBeyond;

        // A try that has failed, or that a subscription has held back, is repeated after a pause.
        long pause = period > 0 || isFarBeyond ? slack / 10 : slack;
        if ((period == 0 && kept.Revisions == 0) || now - triedAt < pause)
        {
            return 0;
        }

        bool isDue = isFarBeyond || revisionOfAge(period + slack) > oldest;
        long target =
            !isDue ? 0
            : period > 0 ? revisionOfAge(period)
            : revision - kept.Revisions;
        if (target <= oldest)
        {
            return 0;
        }

        triedAt = now;
        return target;
    }
}
