namespace Loom.Store.Maintenance;

/// <summary>
/// Decides which revision to compact at, by age or by count, as etcd does. Every member keeps the samples, so that a
/// new leader goes on where the old one stopped. Only the leader proposes.
/// By age: the newest revision that is at least the period old. The first time is after one period, then every period
/// or hour, whichever is less.
/// By count: every five minutes, all but the newest so many revisions. It comes sooner when 100,000 more than these
/// have come together. Two million revisions that are dropped at once hold up the clients that write meanwhile. They
/// also take disk and memory until then.
/// A pure function of the times handed in (T1): monotonic, in milliseconds.
/// </summary>
/// <param name="period">Keep this much history; zero: not by age.</param>
/// <param name="revisions">Keep so many revisions; 0: not by count.</param>
internal sealed class AutoCompaction(TimeSpan period, long revisions)
{
    private const long RevisionInterval = 5 * 60_000;
    private const long LongestInterval = 60 * 60_000;
    private const int SamplesPerInterval = 10;
    private const long MostBeyond = 100_000;

    private readonly long keep = (long)period.TotalMilliseconds;
    private readonly RevisionAges ages = new(
        (long)period.TotalMilliseconds,
        PauseOf(IntervalOf((long)period.TotalMilliseconds))
    );
    private long doneAt = long.MinValue;
    private long triedAt = long.MinValue;
    private bool compactedOnce;

    public (TimeSpan Period, long Revisions) Kept { get; } = (period, revisions);

    public bool IsOn => keep > 0 || revisions > 0;

    private long Interval => IntervalOf(keep);

    /// <summary>Between two tries, and between two samples.</summary>
    private long Pause => PauseOf(Interval);

    /// <summary>
    /// The revision to compact at now, or 0. Say <see cref="Done"/> when it is; otherwise it is asked for again a tenth
    /// of the interval later.
    /// </summary>
    public long Tick(long now, bool leads, long revision, long compacted)
    {
        if (!IsOn)
        {
            return 0;
        }

        if (doneAt == long.MinValue)
        {
            doneAt = now;
        }

        ages.Sample(now, revision);
        long wait = keep > 0 && !compactedOnce ? keep : Interval;
        bool isDue =
            now - doneAt >= wait || (revisions > 0 && revision - revisions - Math.Max(0, compacted) >= MostBeyond);
        if (!leads || !isDue || (triedAt != long.MinValue && now - triedAt < Pause))
        {
            return 0;
        }

        long target = keep > 0 ? ages.Newest(now) : revision - revisions;
        if (target <= Math.Max(0, compacted))
        {
            return 0;
        }

        triedAt = now;
        return target;
    }

    /// <summary>The history is compacted, by this member or by another caller.</summary>
    public void Done(long now)
    {
        doneAt = now;
        triedAt = long.MinValue;
        compactedOnce = true;
    }

    private static long IntervalOf(long keep) => keep > 0 ? Math.Min(keep, LongestInterval) : RevisionInterval;

    private static long PauseOf(long interval) => Math.Max(1, interval / SamplesPerInterval);
}
