namespace Loom.Raft.Consensus;

/// <summary>
/// Says when a member that does not lead takes its next step towards an election, and whether it ignores the pre-votes
/// of others until then (rule E2).
/// </summary>
/// <remarks>
/// The waits follow the measured round trips and flushes, and double after each failed election, so that an election
/// also ends on slow disks (rule E3). The timer is never due while the member's promise for read leases lasts (rule
/// G1).
/// </remarks>
internal sealed class ElectionTimer(CoreState state)
{
    /// <summary>
    /// The max flush time that the waits allow for, in election timeouts. So one stall of the disk cannot slow the next
    /// election without bound.
    /// </summary>
    public const int LongestFlushTimeouts = 10;

    private const int MaxDoublings = 10;

    /// <summary>
    /// The number of elections in a row that may fail by chance. If more fail, the disks of others must be slower than
    /// this one, and the bounds of the waits grow.
    /// </summary>
    private const int QuickElections = 3;

    private long dueAt;
    private bool isSticky;

    /// <summary>
    /// The number of times that this member has asked for pre-votes since it last voted or heard a leader.
    /// </summary>
    private int preVotes;

    /// <summary>The number of elections that this member has voted in since it last heard a leader.</summary>
    private int elections;

    public long Deadline => Math.Max(dueAt, state.PromisedUntil);

    public bool IsDue => state.Now >= Deadline;

    /// <summary>
    /// True while the member trusts its leader, or the election in which it has just voted. It then grants no pre-vote.
    /// </summary>
    public bool IsSticky => isSticky && state.Now < dueAt;

    /// <summary>The time within which an election ends if all goes well, in ns.</summary>
    public long ElectionTime => 4 * Exchange;

    /// <summary>The time for a request to a quorum and its responses, including their flushes, in ns.</summary>
    private long Exchange => RoundTrip + state.FlushTime + state.Options.HeartbeatNanoseconds;

    /// <summary>
    /// The factor, from 1 to 32, by which the upper bounds of the election timer's waits grow after many failed
    /// elections. With a fixed bound, no election could ever end on disks that need longer than that.
    /// </summary>
    private long Stretch => 1L << Math.Clamp(elections - QuickElections, 0, 5);

    private long MaxElectionTime => Math.Max(ElectionTime, 2 * state.ElectionTimeout * Stretch);

    private long RoundTrip =>
        QuorumRoundTrip.Of(state) is var measured and not QuorumRoundTrip.Unknown
            ? Math.Min(measured, state.ElectionTimeout / 2)
            : 0;

    /// <summary>
    /// Restarts the timer after a sign of life from the leader. The member trusts it for one election timeout, unless a
    /// suspicion shortens that.
    /// </summary>
    public void HearLeader()
    {
        preVotes = 0;
        elections = 0;
        dueAt = state.Now + state.ElectionTimeout + 1;
        isSticky = true;
    }

    /// <summary>
    /// Waits one election timeout without trusting any leader. That suits a member whose leader may not have called
    /// yet, or that may not campaign.
    /// </summary>
    public void AwaitLeader()
    {
        dueAt = state.Now + state.ElectionTimeout + 1;
        isSticky = false;
    }

    /// <summary>Brings the deadline forward to this time, unless it is earlier already.</summary>
    public void Shorten(long until) => dueAt = Math.Min(dueAt, until);

    /// <summary>
    /// Sets the time at which the member asks for pre-votes again, with a backoff. It must retry, because a voter that
    /// still trusts its leader does not respond.
    /// </summary>
    public void AwaitPreVotes()
    {
        dueAt = state.Now + Doubled(2 * Exchange, preVotes, state.ElectionTimeout / 2);
        isSticky = false;
        preVotes++;
    }

    /// <summary>
    /// Waits for the result of an election in which the member has voted, for itself or for another. Each further
    /// election gets twice the time, which slow disks may need.
    /// </summary>
    public void AwaitVotes()
    {
        preVotes = 0;
        long max = MaxElectionTime;
        dueAt = state.Now + Doubled(ElectionTime, elections, max);
        isSticky = true;
        elections++;
    }

    /// <summary>Sets the time at which the member campaigns, now that it has enough pre-votes.</summary>
    public void AwaitTurn(long at) => dueAt = at;

    /// <summary>
    /// Returns how long the member waits before it campaigns, in ns, so that this many better successors can go first
    /// (rule E3).
    /// </summary>
    public long HeadStart(int successors) =>
        Doubled(
            successors * (RoundTrip + state.FlushTime + state.Options.HeadStartNanoseconds),
            elections,
            Math.Max(2 * successors * state.FlushTime, state.ElectionTimeout * Stretch)
        );

    /// <summary>
    /// Returns a random extra wait before this member campaigns, in ns, or 0 for the first election. After a failed
    /// election the members may disagree on their order, so chance must break the tie.
    /// </summary>
    public long DrawJitter() => elections == 0 ? 0 : state.Random.Below(1 + HeadStart(1));

    private static long Doubled(long wait, int times, long max) => Math.Min(wait << Math.Min(times, MaxDoublings), max);
}
