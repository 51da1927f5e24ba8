namespace Loom.Raft.Consensus;

/// <summary>
/// When a member that does not lead acts next, and whether it helps a candidate until then (E2). It is never due while the
/// member's promise lasts (G1).
/// </summary>
internal sealed class ElectionTimer(CoreState state)
{
    /// <summary>A longer flush counts as this many election timeouts. So one stall does not slow the next election without bound.</summary>
    public const int LongestFlushTimeouts = 10;

    private const int MostDoublings = 10;

    /// <summary>So many elections in a row may fail by chance. After more, the disks of others must be slower than this one.</summary>
    private const int QuickElections = 3;

    private long dueAt;
    private bool isSticky;
    private int preVotes;
    private int elections;

    public long Deadline => Math.Max(dueAt, state.PromisedUntil);

    public bool IsDue => state.Now >= Deadline;

    /// <summary>The member trusts its leader, or the election in which it has just voted.</summary>
    public bool IsSticky => isSticky && state.Now < dueAt;

    /// <summary>An election that goes well takes less than this.</summary>
    public long ElectionTime => 4 * Exchange;

    /// <summary>The time for a request to a quorum and its responses, with their flushes.</summary>
    private long Exchange => RoundTrip + state.FlushTime + state.Options.HeartbeatNanoseconds;

    /// <summary>Waits are bounded by the election timeout, unless the disks need more. Then no election could ever end within it.</summary>
    private long Stretch => 1L << Math.Clamp(elections - QuickElections, 0, 5);

    private long LongestElection => Math.Max(ElectionTime, 2 * state.ElectionTimeout * Stretch);

    private long RoundTrip =>
        QuorumRoundTrip.Of(state) is var measured and not QuorumRoundTrip.Unknown
            ? Math.Min(measured, state.ElectionTimeout / 2)
            : 0;

    /// <summary>Without a suspicion, the member trusts its leader for the election timeout.</summary>
    public void HearLeader()
    {
        preVotes = elections = 0;
        (dueAt, isSticky) = (state.Now + state.ElectionTimeout + 1, true);
    }

    /// <summary>A leader may exist that has not called yet. Or this member may not campaign.</summary>
    public void AwaitLeader() => (dueAt, isSticky) = (state.Now + state.ElectionTimeout + 1, false);

    /// <summary>The member waits until this time at most.</summary>
    public void Shorten(long until) => dueAt = Math.Min(dueAt, until);

    /// <summary>A sticky voter does not respond to a pre-vote, so the member asks again.</summary>
    public void AwaitPreVotes() =>
        (dueAt, isSticky) = (state.Now + Doubled(2 * Exchange, preVotes++, state.ElectionTimeout / 2), false);

    /// <summary>The member has voted, for itself or for another. On slow disks, a later election gets the time that it needs.</summary>
    public void AwaitVotes()
    {
        preVotes = 0;
        long most = LongestElection;
        (dueAt, isSticky) = (state.Now + Doubled(ElectionTime, elections++, most), true);
    }

    /// <summary>The member has its pre-votes, and campaigns at this time.</summary>
    public void AwaitTurn(long at) => dueAt = at;

    /// <summary>How long a member leaves to so many better successors (E3).</summary>
    public long HeadStart(int successors) =>
        Doubled(
            successors * (RoundTrip + state.FlushTime + state.Options.HeadStartNanoseconds),
            elections,
            Math.Max(2 * successors * state.FlushTime, state.ElectionTimeout * Stretch)
        );

    /// <summary>After a failed election the members may disagree on their ranks. Then chance decides.</summary>
    public long DrawJitter() => elections == 0 ? 0 : state.Random.Below(1 + HeadStart(1));

    private static long Doubled(long wait, int times, long most) =>
        Math.Min(wait << Math.Min(times, MostDoublings), most);
}
