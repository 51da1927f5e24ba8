namespace Loom.Raft.Consensus;

/// <summary>
/// Takes this member from role to role: a follower that hears no leader asks for pre-votes, then for votes, and leads
/// or follows (E2, E3).
/// </summary>
internal sealed class RoleChanges(CoreState state, ElectionTimer timer, Follower follower, Leader leader)
{
    private readonly Candidate candidate = new(state);

    /// <summary>
    /// At the start. In a cluster that never elected a leader, a campaign disturbs no leader. So its members campaign
    /// in turn at once and do not wait for the election timeout. A single voter does not wait either: it needs no other
    /// vote. Nor does a member that found all voters without a leader. If they have elected one since, they ignore its
    /// pre-vote.
    /// </summary>
    public void AwaitFirstLeader()
    {
        bool alone = state.Quorum.IsSoleVoter(state.Quorum.PositionOf(state.Self));
        if (state.MayCampaign && (state.Term == 0 || alone || state.Options.FoundNoLeader))
        {
            timer.Hurry(Rank(except: MemberId.None));
        }
        else
        {
            timer.Restart();
        }
    }

    /// <summary>No leader was heard for an election timeout.</summary>
    public void CampaignIfDue()
    {
        if (!timer.IsDue)
        {
            return;
        }

        if (state.MayCampaign)
        {
            BecomePreCandidate();
        }
        else
        {
            timer.Restart();
        }
    }

    /// <summary>
    /// E2: the process of this follower's leader died. The member may grant votes at once, and campaign without waiting
    /// for the election timeout.
    /// </summary>
    public void LeaderDied(MemberId former)
    {
        state.Leader = MemberId.None;
        follower.RefuseReads();
        timer.Hurry(Rank(except: former));
        if (timer.IsDue && state.MayCampaign)
        {
            BecomePreCandidate();
        }
    }

    /// <summary>The leader of this term hands over to this member (E6).</summary>
    public void TakeOver() => BecomeCandidate(transfer: true);

    /// <summary>This leader hands over to itself, because only a new term ends the order of a failed transfer (G5).</summary>
    public void RenewTerm()
    {
        leader.End();
        BecomeCandidate(transfer: true);
    }

    /// <summary>A response to a request for a vote or pre-vote.</summary>
    public void OnVoteResponse(Message m)
    {
        candidate.OnResponse(m);
        DecideElection();
    }

    /// <summary>The sender leads this term, so this member follows it.</summary>
    public void Follow(MemberId from)
    {
        if (state.Role == RaftRole.Leader)
        {
            throw new InvalidOperationException($"{from} claims to lead term {state.Term}, which {state.Self} leads");
        }

        if (state.Role != RaftRole.Follower || state.Leader != from)
        {
            BecomeFollower(state.Term, from);
        }
    }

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

        follower.RefuseReads();
        state.Role = RaftRole.Follower;
        state.Leader = knownLeader;
        timer.AwaitVotes();
    }

    private void BecomePreCandidate()
    {
        follower.RefuseReads();
        state.Role = RaftRole.PreCandidate;
        state.Leader = MemberId.None;
#if LOOM_MUTATIONS
        if (Diagnostics.Mutations.On("E2-no-pre-vote"))
        {
            BecomeCandidate(transfer: false);
            return;
        }
#endif
        timer.AwaitPreVotes();
        candidate.AskPreVotes();
        DecideElection();
    }

    private void BecomeCandidate(bool transfer)
    {
        follower.RefuseReads();
        state.SaveHardState(state.Term + 1, state.Self);
        follower.ForgetVerified();
        state.Role = RaftRole.Candidate;
        state.Leader = MemberId.None;
        timer.AwaitVotes();
        candidate.AskVotes(transfer);
        DecideElection();
    }

    private void DecideElection()
    {
        long result = candidate.Result;
        if (result < 0)
        {
            BecomeFollower(state.Term, MemberId.None);
        }
        else if (result > 0 && state.Role == RaftRole.PreCandidate)
        {
            BecomeCandidate(transfer: false);
        }
        else if (result > 0)
        {
            BecomeLeader();
        }
    }

    private void BecomeLeader()
    {
        if (candidate.OthersResponded)
        {
            state.TermOnDisk = state.Term;
        }

        state.Role = RaftRole.Leader;
        state.Leader = state.Self;
        follower.ForgetNeededSnapshot();
        leader.Begin();
    }

    /// <summary>Place among the voters, without one of them.</summary>
    private int Rank(MemberId except)
    {
        int rank = 0;
        for (int i = 0; i < state.Quorum.Count; i++)
        {
            MemberId id = state.Quorum.Ids[i];
            if (id < state.Self && id != except && state.Quorum.IsVoter(i))
            {
                rank++;
            }
        }

        return rank;
    }
}
