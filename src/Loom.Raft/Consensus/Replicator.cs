using Loom.Raft.Consensus.Membership;
using Loom.Raft.Consensus.ReadLeases;
using Loom.Raft.Quorums;

namespace Loom.Raft.Consensus;

/// <summary>
/// The leader's sending side: progress of every member by position, appends, heartbeats and commit notices.
/// </summary>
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

    /// <summary>A new term. The leader knows only where the logs of its voters end, so its first round trip can commit.</summary>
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

    /// <summary>The configuration in force changed: who stays keeps its progress.</summary>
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

    /// <summary>What a CommitQuorum holds flushed. The leader's own log counts as far as it is flushed (L8).</summary>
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

    /// <summary>The newest round that a CommitQuorum responded to.</summary>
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

    /// <summary>This leader and that member alone are a CommitQuorum.</summary>
    public bool IsQuorumWith(MemberId other)
    {
        for (int i = 0; i < members.Length; i++)
        {
            values[i] = i == self || members[i].Id == other ? 1 : 0;
        }

        return state.Quorum.Reached(values) > 0;
    }

    /// <summary>Since when a CommitQuorum has been heard.</summary>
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

    /// <summary>Sends every member what it lacks, as far as its window allows (P5).</summary>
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

    /// <summary>
    /// A member that loses its vote gets the configuration that takes it only when that is committed (E4). Otherwise it
    /// could be the only one that holds it: too far ahead to vote for the others, and without a vote of its own.
    /// </summary>
    private long EndFor(Progress to)
    {
        ConfigurationHistory history = state.Configurations;
        return
            history.Index > state.Commit
            && history.All.Count > 1
            && !state.Quorum.IsVoter(state.Quorum.PositionOf(to.Id))
            && history.All[^2].Configuration is { } before
            && (before.Find(to.Id)?.Role == MemberRole.Voter || before.OutgoingVoters.Contains(to.Id))
            ? history.Index - 1
            : state.Log.LastIndex;
    }

    /// <summary>
    /// An append without entries: asks whether everything sent so far arrived. Refused, it leads back to probing.
    /// </summary>
    public void SendEmptyAppend(Progress to)
    {
        if (!to.NeedsSnapshot && CanReach(to))
        {
            SendAppend(to, []);
        }
    }

    /// <summary>
    /// The member just said that it lives: tells it, at most once in half a heartbeat, what snapshot it needs (S4).
    /// From then on this log is kept for it.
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

    /// <summary>For each member with a snapshot, the index from which it needs this log, while its time lasts (S4).</summary>
    public IEnumerable<long> Pins =>
        members
            .Where(member =>
                member.PinnedIndex > 0 && state.Now - member.PinnedAt <= state.Options.SnapshotPinNanoseconds
            )
            .Select(member => member.PinnedIndex);

    /// <summary>Starts a confirmation round.</summary>
    /// <param name="successors">Of a periodic heartbeat, which goes to all. Null: reads wait, and it goes to the voters alone.</param>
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
    /// The commit index moved in this step. A member that got no append with the new index is told now, not at the next
    /// heartbeat (decision 0004).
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

    /// <summary>Windows that did not move since the last heartbeat may have lost an append: ask.</summary>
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
    /// A member whose next entry is below the base needs a snapshot; until one comes it gets heartbeats only.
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
