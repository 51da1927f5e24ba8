namespace Loom.Store.Maintenance;

/// <summary>
/// Decides when and at which revision the leader compacts the history, following the setting "history". The ages of
/// revisions come from the replicated state (rule T7), so neither a restart nor a new leader delays a compaction.
/// </summary>
/// <remarks>
/// With a period, it waits until the oldest history exceeds the period by a tenth, but at most by an hour. With a
/// count, it drops all but the newest revisions every five minutes, and sooner once 100,000 more have accumulated.
/// Dropping millions at once would stall the clients that write meanwhile.
/// </remarks>
internal sealed class AutoCompaction
{
    private const long CountIntervalMilliseconds = 5 * 60_000;
    private const long LongestSlackMilliseconds = 60 * 60_000;
    private const long LeastSlackMilliseconds = 1000;
    private const long MostBeyond = 100_000;

    private long? triedAt;

    /// <summary>Returns the revision to compact at now, or 0 if no compaction is due.</summary>
    /// <param name="now">The monotonic time, in milliseconds.</param>
    /// <param name="kept">How much history the setting keeps.</param>
    /// <param name="revision">The newest revision.</param>
    /// <param name="compacted">The revision of the last compaction.</param>
    /// <param name="revisionOfAge">Returns the newest revision that is at least this many milliseconds old, or
    /// 0.</param>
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

        // An attempt that has failed, or that a subscription has held back, is retried only after a pause.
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
