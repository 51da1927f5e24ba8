namespace Loom.Raft.Consensus.Membership;

/// <summary>
/// Transfers leadership when the leader is about to lose its vote. A leader that votes only in the old half of a joint
/// configuration does not finish the change itself, but lets a voter of the new half do it (rule E4).
/// </summary>
internal sealed class Succession(CoreState state, Replicator replicator, LeadershipTransfer transfer)
{
    /// <summary>The voter to which the last transfer was tried, or None.</summary>
    private MemberId asked;

    /// <summary>The earliest time for the next transfer.</summary>
    private long nextAt;

    /// <summary>
    /// Prepares for a new term in which this member leads. If it had tried a transfer under this joint configuration,
    /// that target was not elected. Writes then get some time before another voter is asked.
    /// </summary>
    public void Begin()
    {
        if (!state.Quorum.Configuration.IsJoint)
        {
            asked = MemberId.None;
        }

        nextAt = asked.IsNone ? state.Now : state.Now + (2 * state.ElectionTimeout);
        NotifyRemoved();
    }

    /// <summary>
    /// Starts a transfer of leadership to a voter of the next configuration, if one is due. Writes wait during a
    /// transfer, so after a failed attempt they get as much time as the attempt took.
    /// </summary>
    public void HandOver(Configuration next)
    {
        if (state.Now < nextAt || Successor(next) is not { } successor)
        {
            return;
        }

        asked = successor.Id;
        nextAt = state.Now + (2 * state.ElectionTimeout);
        transfer.Begin(successor.Id);
    }

    /// <summary>
    /// Sends one heartbeat to each non-voter that the joint configuration has removed. No leader sends it anything
    /// else, but it may have asked for this change, and must learn which leader to ask for the result.
    /// </summary>
    private void NotifyRemoved()
    {
        if (
            !state.Quorum.Configuration.IsJoint
            || state.Configurations.At(state.Configurations.Index - 1) is not { } before
        )
        {
            return;
        }

        foreach (Member removed in before.Members.Where(m => state.Quorum.PositionOf(m.Id) < 0))
        {
            state.Send(new Heartbeat(state.Self, removed.Id, state.Term));
        }
    }

    /// <summary>
    /// Returns the recently heard voter of the next configuration that has the most of the log, or null if there is
    /// none. The target of the last attempt comes last, because it may hear too few voters to be elected.
    /// </summary>
    private Progress? Successor(Configuration next)
    {
        Progress? best = null;
        foreach (Progress member in replicator.Members)
        {
            bool fit =
                member.Id != state.Self
                && state.Now - member.LastHeard <= state.ElectionTimeout
                && next.Find(member.Id)?.Role == MemberRole.Voter;
            if (fit && (best is null || Rank(member).CompareTo(Rank(best)) > 0))
            {
                best = member;
            }
        }

        return best;
    }

    private (bool IsNew, long Match) Rank(Progress member) => (member.Id != asked, member.Match);
}
