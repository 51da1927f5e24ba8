namespace Loom.Raft.Consensus;

/// <summary>
/// Sends a voter's report to the followers that count commits themselves (rule E9). The report says how far the voter's
/// log is flushed and equal to that of this term's leader. It is the same <see cref="AppendAccepted"/> that the leader
/// gets.
/// </summary>
internal static class MatchReport
{
    /// <summary>
    /// Reports how far this member's log is flushed, if it is a voter, to each follower that detects commits by itself.
    /// <paramref name="counters"/> has one bit for each of them, as the append has named them. While the leader has
    /// another configuration, the bits may mean other members here. That costs only time, because a report is true
    /// whichever member gets it.
    /// </summary>
    public static void SendToAll(CoreState state, ulong counters, long match)
    {
        if (!state.Quorum.IsVoter(state.Quorum.PositionOf(state.Self)))
        {
            return;
        }

        ReadOnlySpan<MemberId> ids = state.Quorum.Ids;
        for (int i = 0; i < Math.Min(ids.Length, Counters.MaxPositions); i++)
        {
            if ((counters & (1UL << i)) != 0 && ids[i] != state.Self && ids[i] != state.Leader)
            {
                Send(state, ids[i], match);
            }
        }
    }

    /// <summary>
    /// Reports that this member's log is flushed up to <paramref name="match"/> to one follower that detects commits by
    /// itself. The report leaves after the log is flushed (rule L8).
    /// </summary>
    public static void Send(CoreState state, MemberId counter, long match)
    {
        AppendAccepted report = new(state.Self, counter, state.Term) { Match = match };
        state.SendAfterFlush(report);
    }
}
