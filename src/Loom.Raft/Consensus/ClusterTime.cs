using Loom.Raft.Model;

namespace Loom.Raft.Consensus;

/// <summary>
/// T5: cluster time is the stamp of the last entry plus the time that this leader can prove to have led, and what has
/// passed since the last proof, at most E. The clock may be fast by the margin, so 11 s of it count as 10 s.
/// No wall clock is read. So a lease outlives its time to live, by that margin and by fail-overs, but never ends early.
/// What has passed since the last proof counts, or an entry would be stamped with the time of the last round: a lease
/// that it grants would be due that much too early.
/// Such an entry proves by its own commit that its leader led until then.
/// </summary>
internal sealed class ClusterTime(long lastStamp, long capNanoseconds)
{
    private const int FastestPercent = 100 + ClockRate.MarginPercent;

    private long baseStamp;
    private long elapsed;
    private long confirmedAt;

    /// <summary>Stamp of the last entry in the log.</summary>
    public long Last { get; private set; } = lastStamp;

    /// <summary>This clock was measured to run so many times as fast as those of most members. At least 1.</summary>
    public double Ratio { get; set; } = 1;

    /// <summary>The time that has surely passed while a clock within the margin counted so much.</summary>
    public static long AtLeast(long counted) =>
        (counted / FastestPercent * 100) + (counted % FastestPercent * 100 / FastestPercent);

    /// <summary>
    /// The last entry of the log is now one with this stamp (also after a cut: then the stamp may go back).
    /// </summary>
    public void Appended(long stamp) => Last = stamp;

    public void StartLeading(long now)
    {
        baseStamp = Last;
        elapsed = 0;
        confirmedAt = now;
    }

    /// <summary>
    /// A round was confirmed by a CommitQuorum: the time since the last one counts, at most E of it (a paused leader's
    /// pause does not).
    /// </summary>
    public void Confirmed(long now)
    {
        long since = now - confirmedAt;
        elapsed += Counted(since);
        confirmedAt = now;
    }

    /// <summary>What an entry appended now is stamped with.</summary>
    public long StampAt(long now)
    {
        return Math.Max(Last, baseStamp + elapsed + Counted(now - confirmedAt));
    }

    private long Counted(long since) => AtLeast((long)(Math.Clamp(since, 0, capNanoseconds) / Ratio));
}
