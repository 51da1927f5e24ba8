namespace Loom.Raft.Consensus;

/// <summary>
/// E9: a voter tells a counter how far its log is flushed and equal to that of this term's leader. The message is the
/// <see cref="AppendAccepted"/> that the leader gets.
/// </summary>
internal static class MatchReport
{
    /// <summary>
    /// To the counters that an append has named. While the leader has another configuration, the positions may mean
    /// other members. That costs time only: a report is true for every member.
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

    /// <summary>The report leaves after the flush (L8).</summary>
    public static void Send(CoreState state, MemberId counter, long match)
    {
        AppendAccepted report = new(state.Self, counter, state.Term) { Match = match };
        state.SendAfterFlush(report);
    }
}
