using Loom.Raft.Consensus.Membership;
using Loom.Raft.Consensus.ReadLeases;
using Loom.Raft.Quorums;

namespace Loom.Raft.Consensus;

/// <summary>
/// Sends the leader's log, heartbeats and commit index to the other members, and works out what a quorum of them has
/// reached.
/// </summary>
/// <remarks>
/// It keeps one <see cref="Progress"/> for each member, by position in the configuration, and sends each member what it
/// lacks at that member's own pace. So a slow member delays no other.
/// </remarks>
internal sealed class Replicator(CoreState state, ConfirmationRounds rounds, Counters counters, LeaderPromises promises)
{
    private Progress[] members = [];
    private long[] values = [];
    private int self;

    public ReadOnlySpan<Progress> Members => members;

    public bool IsSoleVoter => state.Quorum.IsSoleVoter(self);

    public Progress? Find(MemberId id)
    {
        int position = state.Quorum.PositionOf(id);
        return position < 0 || position >= members.Length ? null : members[position];
    }

    /// <summary>
    /// Starts a term of this leader, and forgets all earlier progress. The votes say where the voters' logs end, so a
    /// voter whose log agrees needs no search for the last common entry, and the first round trip can commit.
    /// </summary>
    public void Begin(IReadOnlyList<VoteResponse> votes)
    {
        members = [];
        Reconfigure();
        foreach (VoteResponse vote in votes)
        {
            if (vote.LastIndex >= state.Log.Log.BaseIndex && state.Log.Holds(vote.LastIndex, vote.LastTerm))
            {
                Find(vote.From)?.ReplicateAfter(vote.LastIndex);
            }
        }
    }

    /// <summary>Adapts the list of members to a new configuration. A member that stays keeps its progress.</summary>
    public void Reconfigure()
    {
        CommitQuorum quorum = state.Quorum;
        Progress[] former = members;
        members = new Progress[quorum.Count];
        values = new long[quorum.Count];
        self = quorum.PositionOf(state.Self);
        for (int i = 0; i < members.Length; i++)
        {
            members[i] = Array.Find(former, p => p.Id == quorum.Ids[i])
                ?? new Progress(
                    quorum.Ids[i],
                    state.Options.InflightMessages,
                    state.Options.InflightBytes,
                    state.Log.LastIndex + 1,
                    state.Now
                );
            members[i].Hears = 0;
        }
    }

    /// <summary>
    /// Returns the highest index that a quorum has flushed. The leader's own log counts only as far as it is flushed
    /// too (rule L8).
    /// </summary>
    public long MatchReached()
    {
        for (int i = 0; i < members.Length; i++)
        {
            values[i] = members[i].Match;
        }

        if (self >= 0)
        {
            values[self] = state.Log.Log.DurableIndex;
        }

        return state.Quorum.Reached(values);
    }

    /// <summary>Returns the newest round of heartbeats that a quorum has responded to.</summary>
    public long RoundReached()
    {
        for (int i = 0; i < members.Length; i++)
        {
            values[i] = members[i].AckedRound;
        }

        if (self >= 0)
        {
            values[self] = rounds.Sent;
        }

        return state.Quorum.Reached(values);
    }

    /// <summary>Returns whether this leader and one other member are a quorum by themselves.</summary>
    public bool IsQuorumWith(MemberId other)
    {
        for (int i = 0; i < members.Length; i++)
        {
            values[i] = i == self || members[i].Id == other ? 1 : 0;
        }

        return state.Quorum.Reached(values) > 0;
    }

    /// <summary>Returns the latest time since which the leader has heard every member of some quorum.</summary>
    public long HeardReached()
    {
        for (int i = 0; i < members.Length; i++)
        {
            values[i] = members[i].LastHeard;
        }

        if (self >= 0)
        {
            values[self] = state.Now;
        }

        return state.Quorum.Reached(values);
    }

    /// <summary>
    /// Sends every member the entries that it lacks, as far as its limit of appends in flight allows (rule P5).
    /// </summary>
    public void SendAppends()
    {
        for (int i = 0; i < members.Length; i++)
        {
            if (i != self)
            {
                SendAppends(members[i]);
            }
        }
    }

    public void SendAppends(Progress to)
    {
        long end = EndFor(to);
        while (to.MaySend && CanReach(to) && to.Next <= end)
        {
            LogSlice slice = state.Log.Read(to.Next, state.Options.AppendBytes);
            int count = (int)Math.Min(slice.Entries.Count, end - to.Next + 1);
            if (count == 0)
            {
                return;
            }

            SendAppend(to, count == slice.Entries.Count ? slice.Entries : [.. slice.Entries.Take(count)]);
            to.Sent(to.Next - 1 + count, slice.Bytes);
        }
    }

    /// <summary>Returns the last index that may be sent to a member now.</summary>
    /// <remarks>
    /// A member that loses its vote gets that configuration only once it is committed (rule E4). Otherwise it could be
    /// the only one that has it, and would then be too far ahead to vote for the others, and have no vote of its own.
    /// </remarks>
    private long EndFor(Progress to)
    {
        ConfigurationHistory history = state.Configurations;
        bool isLosingVote =
            history.Index > state.Commit
            && history.All.Count > 1
            && !state.Quorum.IsVoter(state.Quorum.PositionOf(to.Id))
            && history.All[^2].Configuration is { } before
            && (before.Find(to.Id)?.Role == MemberRole.Voter || before.OutgoingVoters.Contains(to.Id));
        return isLosingVote ? history.Index - 1 : state.Log.LastIndex;
    }

    /// <summary>
    /// Sends an append without entries, to learn whether all earlier ones have arrived. If the member refuses it, the
    /// leader probes again.
    /// </summary>
    public void SendEmptyAppend(Progress to)
    {
        if (!to.NeedsSnapshot && CanReach(to))
        {
            SendAppend(to, []);
        }
    }

    /// <summary>
    /// Tells a member that needs a snapshot which index the snapshot must reach, at most twice in a heartbeat interval
    /// (rule S4). From then on the leader keeps its log for the member, so call it only when the member has just
    /// responded.
    /// </summary>
    public void AskSnapshot(Progress to)
    {
        if (
            !to.NeedsSnapshot
            || (to.SnapshotIndex > 0 && state.Now - to.SnapshotAskedAt < state.Options.HeartbeatNanoseconds / 2)
        )
        {
            return;
        }

        to.AskSnapshot(state.Log.Log.BaseIndex, state.Now);
        state.Send(
            new SnapshotNeeded(state.Self, to.Id, state.Term)
            {
                MinIndex = to.SnapshotIndex,
                MinIndexTerm = state.Log.TermAt(to.SnapshotIndex),
                Commit = state.Commit,
            }
        );
    }

    /// <summary>
    /// For each member that downloads a snapshot or catches up after one, the index from which it needs the leader's
    /// log. A member drops out when its time for that is over (rule S4).
    /// </summary>
    public IEnumerable<long> Pins =>
        members
            .Where(member =>
                member.PinnedIndex > 0 && state.Now - member.PinnedAt <= state.Options.SnapshotPinNanoseconds
            )
            .Select(member => member.PinnedIndex);

    /// <summary>Sends a new round of heartbeats, whose responses confirm that this member still leads.</summary>
    /// <param name="successors">The order of successors for a periodic heartbeat, which goes to all members. It is null
    /// for a round that reads wait for, which goes only to the voters.</param>
    public void StartRound(Successors? successors)
    {
        long round = rounds.Start(state.Now);
        promises.OnRound();
        for (int i = 0; i < members.Length; i++)
        {
            if (i != self && (successors is not null || state.Quorum.IsVoter(i)))
            {
                SendHeartbeat(members[i], round, successors?.PlanFor(members[i]));
            }
        }
    }

    /// <summary>
    /// Sends the new commit index to each member that has not got it with an append. Callers there wait for it, so it
    /// must not wait for the next heartbeat (decision 0004).
    /// </summary>
    public void SendCommitNotices()
    {
        for (int i = 0; i < members.Length; i++)
        {
            if (i != self && members[i].Replicating && members[i].CommitSent < state.Commit)
            {
                SendHeartbeat(members[i], round: 0, plan: null);
            }
        }
    }

    /// <summary>
    /// Sends an empty append to each member that has acknowledged none of its appends in flight since the last
    /// heartbeat, because one may have been lost.
    /// </summary>
    public void CheckStalled()
    {
        for (int i = 0; i < members.Length; i++)
        {
            Progress member = members[i];
            if (i == self || !member.Replicating)
            {
                continue;
            }

            if (member.Match == member.MatchAtHeartbeat && member.Match < member.Next - 1)
            {
                SendEmptyAppend(member);
            }

            member.MatchAtHeartbeat = member.Match;
        }
    }

    /// <summary>
    /// Returns whether the log still has the entries that a member needs next. If not, it marks the member as needing a
    /// snapshot, and the member gets no appends until it has one.
    /// </summary>
    private bool CanReach(Progress to)
    {
        if (to.Next - 1 >= state.Log.Log.BaseIndex)
        {
            return true;
        }

        to.NeedSnapshot();
        return false;
    }

    private void SendAppend(Progress to, IReadOnlyList<Entry> entries)
    {
        long previous = to.Next - 1;
        to.CommitSent = state.Commit;
        state.Send(
            new AppendRequest(state.Self, to.Id, state.Term)
            {
                PreviousIndex = previous,
                PreviousTerm = state.Log.TermAt(previous),
                Entries = entries,
                Commit = state.Commit,
                Round = rounds.Sent,
                LeaderFlushed = state.Log.Log.DurableIndex,
                CounterBits = counters.Mark(members, previous, previous + entries.Count),
            }
        );
    }

    private void SendHeartbeat(Progress to, long round, FailoverPlan? plan)
    {
        bool known = to.Match >= state.Log.Log.BaseIndex;
        to.CommitSent = state.Commit;
        state.Send(
            new Heartbeat(state.Self, to.Id, state.Term)
            {
                Match = known ? to.Match : 0,
                MatchTerm = known ? state.Log.TermAt(to.Match) : 0,
                Commit = state.Commit,
                Round = round,
                LeaderFlushed = state.Log.Log.DurableIndex,
                MissingBits = MissingMembers.BitsFor(state, known ? to.Match : 0),
                PromiseDuration = round > 0 && promises.Asks(to.Match) ? promises.Duration : 0,
                Plan = plan,
            }
        );
    }
}
