namespace Loom.Raft.Consensus.Membership;

/// <summary>
/// A leader that votes in the old half of a joint configuration alone does not leave it (E4). It hands over to a voter
/// of the new half, and that one does.
/// </summary>
internal sealed class Succession(CoreState state, Replicator replicator, LeadershipTransfer transfer)
{
    private MemberId asked;
    private long nextAt;

    /// <summary>
    /// A new term. Where this member leads the same joint configuration again, the one that it asked was not elected.
    /// Writes get their time, and another one is asked.
    /// </summary>
    public void Begin()
    {
        asked = state.Quorum.Configuration.IsJoint ? asked : MemberId.None;
        nextAt = asked.IsNone ? state.Now : state.Now + (2 * state.ElectionTimeout);
        GreetRemoved();
    }

    /// <summary>
    /// Asks a voter of the configuration that comes. Writes wait meanwhile, so after an attempt that failed they have as
    /// much time as it took.
    /// </summary>
    public void HandOver(Configuration next)
    {
        if (state.Now < nextAt || Successor(next) is not { } successor)
        {
            return;
        }

        (asked, nextAt) = (successor.Id, state.Now + (2 * state.ElectionTimeout));
        transfer.Begin(successor.Id);
    }

    /// <summary>
    /// A member without a vote is gone with the joint configuration already, so no leader sends it anything. But it may
    /// have asked for this change, and must ask the new leader for the response. One heartbeat tells it who that is.
    /// </summary>
    private void GreetRemoved()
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
    /// The one that holds most, of those that were heard lately. The one that was asked last comes last: it may hear too
    /// few voters to be elected.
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
            best = fit && (best is null || Rank(member).CompareTo(Rank(best)) > 0) ? member : best;
        }

        return best;
    }

    private (bool IsNew, long Match) Rank(Progress member) => (member.Id != asked, member.Match);
}
