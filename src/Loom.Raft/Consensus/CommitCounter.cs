using Loom.Raft.Quorums;

namespace Loom.Raft.Consensus;

/// <summary>
/// E9 on a follower: counts the reports of voters by the leader's own rule, and so knows of a commit before the leader
/// can tell it. If a report is lost, the leader's commit notice comes as always.
/// </summary>
internal sealed class CommitCounter(CoreState state)
{
    /// <summary>The configuration to whose positions <see cref="matches"/> belongs.</summary>
    private CommitQuorum? quorum;

    private long[] matches = [];

    /// <summary>Up to here this log equals the leader's, and the leader's reads wait for it (R1).</summary>
    private long countable;

    /// <summary>A new term: a match with the former leader says nothing about the new one's log.</summary>
    public void Forget()
    {
        countable = 0;
        Array.Clear(matches);
    }

    /// <summary>An append that names counters was accepted. It ends at this index.</summary>
    public void Allow(long index)
    {
        countable = Math.Max(countable, index);
        Count();
    }

    /// <summary>A report of this term. It may come before the entries that it speaks of.</summary>
    public void OnReport(MemberId from, long match)
    {
        Note(from, match);
        Count();
    }

    /// <summary>Commits what a CommitQuorum holds flushed, if its entry is of this term (E5, figure 8).</summary>
    public void Count()
    {
        long limit = Limit();
        if (limit <= state.Commit)
        {
            return;
        }

        long flushed = state.Log.Log.DurableIndex;
        Note(state.Self, Math.Min(flushed, limit));
        long index = Math.Min(Reached(), limit);
        if (index > state.Commit && IsOfThisTerm(index))
        {
            state.CommitTo(index);
        }
    }

    /// <summary>
    /// Nothing is counted while this log holds a configuration that is not committed. So the newest configuration is
    /// in force at each counted entry, and only a leader commits a configuration (E4).
    /// </summary>
    private long Limit()
    {
        bool isSettled = state.Configurations.Index <= state.Commit;
        return isSettled ? countable : 0;
    }

    private CommitQuorum InForce => state.Quorum;

    private long Reached() => InForce.Reached(matches);

    private bool IsOfThisTerm(long index) => state.Log.TermAt(index) == state.Term;

    private void Note(MemberId member, long match)
    {
        if (quorum != InForce)
        {
            quorum = InForce;
            matches = new long[quorum.Count];
        }

        if (quorum.PositionOf(member) is int position and >= 0)
        {
            matches[position] = Math.Max(matches[position], match);
        }
    }
}
