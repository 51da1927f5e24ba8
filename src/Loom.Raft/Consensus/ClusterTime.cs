using Loom.Raft.Model;

namespace Loom.Raft.Consensus;

/// <summary>
/// Computes the <i>cluster time</i> that the leader writes into each entry, and by which leases expire (rule T5).
/// </summary>
/// <remarks>
/// <para>A lease must never end early, but a new leader's wall clock may be minutes ahead. So no wall clock is read. A
/// leader starts from the time in its last entry, and adds the time for which it can prove that it has led, by rounds
/// that a quorum has confirmed. Its clock may be 10 % fast, so 11 s of it count as 10 s. A lease therefore outlives its
/// TTL by that margin, and by each failover.</para>
/// <para>The time since the last confirmed round counts too, up to one election timeout. Otherwise an entry would get
/// the time of that round, and a lease that it grants would expire that much too early. If such an entry commits, that
/// proves that its leader still led.</para>
/// </remarks>
internal sealed class ClusterTime(long lastStamp, long capNanoseconds)
{
    private const int FastestPercent = 100 + ClockRate.MarginPercent;

    private long baseStamp;
    private long elapsed;
    private long confirmedAt;

    /// <summary>The cluster time in the last entry of the log, in ns.</summary>
    public long Last { get; private set; } = lastStamp;

    /// <summary>
    /// How many times as fast this member's clock was measured to run as those of most members. It is at least 1, and
    /// elapsed time is divided by it.
    /// </summary>
    public double Ratio { get; set; } = 1;

    /// <summary>
    /// Returns the real time that has surely passed while a clock within its rated error has counted this much.
    /// </summary>
    public static long AtLeast(long counted) =>
        (counted / FastestPercent * 100) + (counted % FastestPercent * 100 / FastestPercent);

    /// <summary>
    /// Notes the cluster time in the log's new last entry. It may be lower than before if the log was cut.
    /// </summary>
    public void Appended(long stamp) => Last = stamp;

    public void StartLeading(long now)
    {
        baseStamp = Last;
        elapsed = 0;
        confirmedAt = now;
    }

    /// <summary>
    /// Advances the cluster time by the time since a quorum last confirmed a round of heartbeats, because it has now
    /// confirmed another one. At most one election timeout counts, so a long pause of the leader does not.
    /// </summary>
    public void Confirmed(long now)
    {
        long since = now - confirmedAt;
        elapsed += Counted(since);
        confirmedAt = now;
    }

    /// <summary>
    /// Returns the cluster time for an entry that is appended now. It is never below that of the previous entry.
    /// </summary>
    public long StampAt(long now)
    {
        return Math.Max(Last, baseStamp + elapsed + Counted(now - confirmedAt));
    }

    private long Counted(long since) => AtLeast((long)(Math.Clamp(since, 0, capNanoseconds) / Ratio));
}
