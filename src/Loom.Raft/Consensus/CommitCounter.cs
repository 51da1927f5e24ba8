using Loom.Raft.Quorums;

namespace Loom.Raft.Consensus;

/// <summary>
/// Lets a follower that is far from the leader find out by itself that an entry is committed, which saves its writes a
/// round trip (rule E9).
/// </summary>
/// <remarks>
/// The leader names such a follower as a <i>counter</i> (<see cref="Counters"/>). The voters then report their flushes
/// to it too, and it applies the leader's own rule to those reports. If a report is lost, the leader's commit notice
/// still comes as usual.
/// </remarks>
internal sealed class CommitCounter(CoreState state)
{
    /// <summary>The configuration whose member positions index <see cref="matches"/>.</summary>
    private CommitQuorum? quorum;

    /// <summary>
    /// For each member, the index up to which it has reported the log of this term's leader as flushed.
    /// </summary>
    private long[] matches = [];

    /// <summary>
    /// The highest index that this member may commit by counting the voters' flushes itself. Up to there its log equals
    /// the leader's, and the leader makes linearizable reads wait (rule R1).
    /// </summary>
    private long countable;

    /// <summary>
    /// Drops the voters' reports of their flushes at a change of term, because a match with the former leader says
    /// nothing about the new leader's log.
    /// </summary>
    public void Forget()
    {
        countable = 0;
        Array.Clear(matches);
    }

    /// <summary>
    /// Lets this follower commit entries up to an index by counting the voters' flushes itself. The index is the last
    /// one of an accepted append in which the leader names followers that do so.
    /// </summary>
    public void Allow(long index)
    {
        countable = Math.Max(countable, index);
        Count();
    }

    /// <summary>Counts a voter's report of the current term. It may arrive before the entries that it covers.</summary>
    public void OnReport(MemberId from, long match)
    {
        Note(from, match);
        Count();
    }

    /// <summary>
    /// Commits the highest entry that a quorum has flushed and that this follower may commit by itself, if that entry
    /// is of this term. An entry of an earlier term could still be overwritten (rule E5, and figure 8 of the Raft
    /// paper).
    /// </summary>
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
    /// Returns the highest index that this follower may now commit by counting the voters' flushes itself, or 0 while
    /// this log holds an uncommitted configuration. So the newest configuration is in force at each counted entry, and
    /// only a leader commits a configuration (rule E4).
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
