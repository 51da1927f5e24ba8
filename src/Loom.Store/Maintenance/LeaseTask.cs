using Loom.Store.Commands;

namespace Loom.Store.Maintenance;

/// <summary>The inputs from which <see cref="LeaseTask"/> decides.</summary>
internal readonly record struct LeaseView
{
    /// <summary>Whether this member leads, as far as it knows. Another member may have taken over.</summary>
    public required bool Leads { get; init; }

    public required long Term { get; init; }

    /// <summary>
    /// The cluster time with which an entry would be stamped if it were appended now, in nanoseconds (rule T5).
    /// </summary>
    public required long LogTime { get; init; }

    /// <summary>The cluster time of the last entry that this member has applied, in nanoseconds.</summary>
    public required long AppliedTime { get; init; }

    /// <summary>
    /// The cluster time at which the next lease expires, or <c>long.MaxValue</c> if no lease will ever expire.
    /// </summary>
    public required long NextExpiry { get; init; }

    /// <summary>Whether any lease exists.</summary>
    public required bool Any { get; init; }
}

/// <summary>What <see cref="LeaseTask"/> tells the leader to propose.</summary>
internal enum LeaseOrder
{
    Nothing,

    /// <summary>Propose a <see cref="LeaseExpireCommand"/> with the leases that are due.</summary>
    Expire,

    /// <summary>
    /// Propose a <see cref="LeaseExpireCommand"/> without leases, which only records the cluster time in the log.
    /// </summary>
    Mark,
}

/// <summary>
/// Decides when the leader proposes the expiry of leases (rule T5). Whether a lease really expires is decided when the
/// entry is applied. It reads no clock, and depends only on the times that it is given (rule T1).
/// </summary>
/// <remarks>
/// <para>A new leader first waits two heartbeats, so that renewals which the change of leader has delayed arrive
/// first.</para>
/// <para>While nothing is written, the leader also records the time in the log. Time that is not in the log is lost at
/// the next change of leader, and the leases would live that much longer. The interval is a tenth of the time that the
/// next lease has left, but between one second and one minute.</para>
/// </remarks>
/// <param name="heartbeat">The interval between two heartbeats.</param>
internal sealed class LeaseTask(TimeSpan heartbeat)
{
    private const long Second = 1_000_000_000;
    private const long ShortestMark = Second;
    private const long LongestMark = 60 * Second;

    private long ledTerm = -1;
    private long ledSince;

    /// <summary>Returns what this member should propose now.</summary>
    /// <param name="now">The monotonic time, in milliseconds.</param>
    /// <param name="seen">The current state of the member and its leases.</param>
    public LeaseOrder Tick(long now, in LeaseView seen)
    {
        if (!seen.Leads)
        {
            ledTerm = -1;
            return LeaseOrder.Nothing;
        }

        if (ledTerm != seen.Term)
        {
            ledTerm = seen.Term;
            ledSince = now;
        }

        if (!seen.Any || now - ledSince < 2 * heartbeat.TotalMilliseconds)
        {
            return LeaseOrder.Nothing;
        }

        if (seen.NextExpiry <= seen.LogTime)
        {
            return LeaseOrder.Expire;
        }

        long pause = Math.Clamp((seen.NextExpiry - seen.LogTime) / 10, ShortestMark, LongestMark);
        return seen.LogTime - seen.AppliedTime >= pause ? LeaseOrder.Mark : LeaseOrder.Nothing;
    }
}
