using Loom.Raft.Model;

namespace Loom.Raft.Consensus;

/// <summary>Runs this member's part in an election, and makes every change of its role.</summary>
/// <remarks>
/// <para>When the leader dies, writes pause until another voter leads. Textbook Raft waits for a long random timeout,
/// so that the voters seldom campaign at once and split the vote. Loom acts as soon as the leader's heartbeats are
/// unusually late for their link (the <i>failure detector</i> then suspects the leader), and avoids the split by an
/// order that the leader has announced in advance (rules E2 and E3):</para>
/// <code>
/// Follower ── suspects the leader ──► PreCandidate ── has a quorum of pre-votes, ──► Candidate ── has a majority ──► Leader
///                                                     and its turn has come                       of the votes
/// </code>
/// <para>The first voter in the order of <see cref="Successors"/> campaigns as soon as it has its pre-votes. Each other
/// voter waits one <see cref="ElectionTimer.HeadStart"/> for each voter before it, except for those whose log is behind
/// its own. A head start is about a round trip, a flush and a heartbeat interval. Usually the first one's request for a
/// vote arrives in that time, and the others vote for it.</para>
/// <para>Invariants:</para>
/// <list type="bullet">
/// <item>A pre-candidate keeps its term and its leader, so a false alarm disturbs no call.</item>
/// <item>Any role becomes a follower when it hears the leader of its term, or learns of a later term.</item>
/// <item>The order and all timers only affect speed. The rules of <see cref="VoteHandler"/> keep an election
/// safe.</item>
/// </list>
/// </remarks>
internal sealed class RoleChanges(CoreState state, ElectionTimer timer, Follower follower, Leader leader)
{
    private readonly Candidate candidate = new(state, follower);
    private readonly FailoverStopwatch stopwatch = new(state, follower);

    /// <summary>
    /// The time from which this pre-candidate waits for better successors of the leader to campaign first: when it had
    /// enough pre-votes, plus a random delay if an election has failed before. It is null while the pre-votes are not
    /// enough.
    /// </summary>
    private long? turnFrom;

    /// <inheritdoc cref="RaftCore.LastFailover"/>
    public Failover? LastFailover => stopwatch.Last;

    /// <summary>Sets the first election timer after a start.</summary>
    /// <remarks>A member usually waits for the election timeout, because a leader may exist that has not called yet. It
    /// campaigns at once if that cannot be so: the cluster has never had an election, this member is the only voter, or
    /// all other voters have just said that they know no leader. If they have elected one since, they ignore its
    /// pre-vote.</remarks>
    public void AwaitFirstLeader()
    {
        timer.AwaitLeader();
        bool isSoleVoter = state.Quorum.IsSoleVoter(state.Quorum.PositionOf(state.Self));
        if (state.MayCampaign && (state.Term == 0 || isSoleVoter || state.Options.FoundNoLeader))
        {
            timer.Shorten(state.Now);
        }
    }

    /// <summary>Takes the next step towards leadership if the election timer has run out.</summary>
    public void CampaignIfDue()
    {
        if (!timer.IsDue)
        {
            return;
        }

        if (!state.MayCampaign)
        {
            timer.AwaitLeader();
        }
        else if (state.Role == RaftRole.PreCandidate && turnFrom is not null)
        {
            BecomeCandidate(isTransfer: false);
        }
        else
        {
            BecomePreCandidate();
        }
    }

    /// <summary>
    /// Campaigns at once and without pre-votes, because the leader transfers leadership to this member (rule E6).
    /// </summary>
    public void TakeOver() => BecomeCandidate(isTransfer: true);

    /// <summary>
    /// Ends this leader's term and campaigns at once for the next one, so that it can grant read leases again
    /// (<see cref="Leader.NeedsNewTerm"/> says why).
    /// </summary>
    public void RenewTerm()
    {
        leader.End();
        BecomeCandidate(isTransfer: true);
    }

    /// <summary>
    /// Gives up as a leader or a candidate. The member then asks for pre-votes, which tells the others so.
    /// </summary>
    public void StepDown()
    {
        BecomeFollower(state.Term, MemberId.None);
        timer.Shorten(state.Now);
    }

    public void OnPreVoteResponse(PreVoteResponse response)
    {
        candidate.CountPreVote(response);
        DecidePreVotes();
    }

    /// <summary>
    /// Counts a vote of the current term, even if the election has timed out. The voter's disk may be slow.
    /// </summary>
    public void OnVoteResponse(VoteResponse response)
    {
        if (candidate.CountsVotes)
        {
            candidate.CountVote(response);
            DecideVotes();
        }
    }

    /// <summary>
    /// Notes that another voter asks for pre-votes. Its request shows how long its log is, and counts as its pre-vote
    /// for this member unless this member's log is behind.
    /// </summary>
    public void OnRival(PreVoteRequest request)
    {
        stopwatch.OnPreVoteRequest(request);
        candidate.OnRival(request);
        if (state.Role == RaftRole.PreCandidate)
        {
            DecidePreVotes();
        }
    }

    /// <summary>Follows a member that has sent a message which only the leader of the current term sends.</summary>
    /// <exception cref="InvalidOperationException">This member leads the same term, which the rules make
    /// impossible.</exception>
    public void Follow(MemberId from)
    {
        if (state.Role == RaftRole.Leader)
        {
            throw new InvalidOperationException($"{from} claims to lead term {state.Term}, which {state.Self} leads");
        }

        stopwatch.Reset();
        if (state.Role != RaftRole.Follower || state.Leader != from)
        {
            BecomeFollower(state.Term, from);
        }
    }

    /// <summary>Makes this member a follower, in the current term or a later one.</summary>
    /// <param name="term">The term. A later one is saved, with no vote yet.</param>
    /// <param name="knownLeader">The leader of that term, or None if it is not known.</param>
    public void BecomeFollower(long term, MemberId knownLeader)
    {
        if (state.Role == RaftRole.Leader)
        {
            leader.End();
        }

        if (term > state.Term)
        {
            state.SaveHardState(term, MemberId.None);
            follower.ForgetVerified();
        }

        candidate.StopCountingVotes();
        follower.SetLeader(knownLeader);
        state.Role = RaftRole.Follower;
        timer.AwaitPreVotes();
    }

    /// <summary>
    /// Finishes the timing of the failover that this member has won (<see cref="LastFailover"/>), once this leader has
    /// committed. It runs after each step of a leader.
    /// </summary>
    public void NoteFirstCommit()
    {
        if (leader.IsConfirmed)
        {
            stopwatch.OnCommitted();
        }
    }

    private void BecomePreCandidate()
    {
        state.Role = RaftRole.PreCandidate;
        turnFrom = null;
        stopwatch.OnLeaderSuspected();
        timer.AwaitPreVotes();
        candidate.AskPreVotes();
        DecidePreVotes();
    }

    private void DecidePreVotes()
    {
        switch (candidate.PreVoteResult)
        {
            case ElectionResult.Won:
                CampaignInTurn();
                break;
            case ElectionResult.Lost:
                BecomeFollower(state.Term, state.Leader);
                break;
        }
    }

    /// <summary>
    /// Campaigns now if no other voter is a better successor to the leader, and otherwise sets the election timer so
    /// that the better ones can campaign first.
    /// </summary>
    private void CampaignInTurn()
    {
        turnFrom ??= state.Now + timer.DrawJitter();
        timer.AwaitTurn(turnFrom.Value + timer.HeadStart(candidate.CountBetterSuccessors()));
        if (timer.IsDue)
        {
            BecomeCandidate(isTransfer: false);
        }
    }

    private void BecomeCandidate(bool isTransfer)
    {
        follower.SetLeader(MemberId.None);
        state.SaveHardState(state.Term + 1, state.Self);
        follower.ForgetVerified();
        state.Role = RaftRole.Candidate;
        timer.AwaitVotes();
        candidate.AskVotes(isTransfer);
        DecideVotes();
    }

    private void DecideVotes()
    {
        switch (candidate.VoteResult)
        {
            case ElectionResult.Won:
                BecomeLeader();
                break;
            case ElectionResult.Lost when state.Role == RaftRole.Candidate:
                // This member has deposed the leader in vain. A better voter may be waiting for its pre-vote.
                StepDown();
                break;
        }
    }

    private void BecomeLeader()
    {
        // The requests for these votes left only after the term was flushed. A sole voter has no such proof.
        if (candidate.Grants.Count > 0)
        {
            state.TermOnDisk = state.Term;
        }

        stopwatch.OnElected();
        candidate.StopCountingVotes();
        state.Role = RaftRole.Leader;
        follower.Lead();
        leader.Begin(candidate.Grants);
    }
}
