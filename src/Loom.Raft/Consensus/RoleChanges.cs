using Loom.Raft.Model;

namespace Loom.Raft.Consensus;

/// <summary>
/// Takes this member from role to role: a follower that suspects its leader asks for pre-votes, then for votes, and leads
/// or follows (E2, E3). It keeps its leader while it only asks for pre-votes, so a false alarm disturbs no call.
/// </summary>
internal sealed class RoleChanges(CoreState state, ElectionTimer timer, Follower follower, Leader leader)
{
    private const long Never = long.MaxValue;

    private readonly Candidate candidate = new(state, follower);

    /// <summary>Since when the pre-votes are enough, plus the jitter of this attempt.</summary>
    private long turnFrom = Never;

    /// <summary>When this member first asked for pre-votes since it last heard a leader.</summary>
    private long noticedAt = long.MinValue;

    /// <summary>A leader that hears no quorum still sends. When it steps down, it tells since when it has committed nothing.</summary>
    private long stalledAt = Never;

    /// <summary>Waits for the first commit of this term.</summary>
    private (Failover Times, long ElectedAt)? failover;

    /// <inheritdoc cref="RaftCore.LastFailover"/>
    public Failover? LastFailover { get; private set; }

    /// <summary>
    /// At the start. In a cluster that never elected a leader, a campaign disturbs no leader. So its members campaign
    /// at once and do not wait for the election timeout. A single voter does not wait either: it needs no other
    /// vote. Nor does a member that found all voters without a leader. If they have elected one since, they ignore its
    /// pre-vote.
    /// </summary>
    public void AwaitFirstLeader()
    {
        timer.AwaitLeader();
        bool alone = state.Quorum.IsSoleVoter(state.Quorum.PositionOf(state.Self));
        if (state.MayCampaign && (state.Term == 0 || alone || state.Options.FoundNoLeader))
        {
            timer.Shorten(state.Now);
        }
    }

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
        else if (state.Role == RaftRole.PreCandidate && turnFrom != Never)
        {
            BecomeCandidate(transfer: false);
        }
        else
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

    /// <summary>This leader or candidate gives up. Its request for pre-votes tells the others so.</summary>
    public void StepDown()
    {
        BecomeFollower(state.Term, MemberId.None);
        timer.Shorten(state.Now);
    }

    /// <summary>A response to this member's request for a pre-vote.</summary>
    public void OnPreVoteResponse(Message response)
    {
        candidate.CountPreVote(response);
        DecidePreVotes();
    }

    /// <summary>A response to this member's request for a vote in the current term, however late it comes.</summary>
    public void OnVoteResponse(Message response)
    {
        if (candidate.CountsVotes)
        {
            candidate.CountVote(response);
            DecideVotes();
        }
    }

    /// <summary>Another voter asks for pre-votes.</summary>
    public void OnRival(Message request)
    {
        if (request.From == follower.LastLeader && request.Context <= 3 * (ulong)state.ElectionTimeout)
        {
            stalledAt = Math.Min(stalledAt, state.Now - (long)request.Context);
        }

        candidate.OnRival(request);
        if (state.Role == RaftRole.PreCandidate)
        {
            DecidePreVotes();
        }
    }

    /// <summary>The sender leads this term, so this member follows it.</summary>
    public void Follow(MemberId from)
    {
        if (state.Role == RaftRole.Leader)
        {
            throw new InvalidOperationException($"{from} claims to lead term {state.Term}, which {state.Self} leads");
        }

        (noticedAt, stalledAt) = (long.MinValue, Never);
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

        candidate.StopCountingVotes();
        follower.SetLeader(knownLeader);
        state.Role = RaftRole.Follower;
        timer.AwaitPreVotes();
    }

    /// <summary>After each step of a leader.</summary>
    public void NoteFirstCommit()
    {
        if (failover is var (times, electedAt) && leader.IsConfirmed)
        {
            (LastFailover, failover) = (times with { Commit = state.Now - electedAt }, null);
            state.Output.StateChanged = true;
        }
    }

    private void BecomePreCandidate()
    {
        state.Role = RaftRole.PreCandidate;
        (turnFrom, noticedAt) = (Never, noticedAt == long.MinValue ? state.Now : noticedAt);
        timer.AwaitPreVotes();
        candidate.AskPreVotes();
        DecidePreVotes();
    }

    private void BecomeCandidate(bool transfer)
    {
        follower.SetLeader(MemberId.None);
        state.SaveHardState(state.Term + 1, state.Self);
        follower.ForgetVerified();
        state.Role = RaftRole.Candidate;
        timer.AwaitVotes();
        candidate.AskVotes(transfer);
        DecideVotes();
    }

    private void DecidePreVotes()
    {
        long result = candidate.PreVoteResult;
        if (result < 0)
        {
            BecomeFollower(state.Term, state.Leader);
        }
        else if (result > 0)
        {
            CampaignInTurn();
        }
    }

    private void DecideVotes()
    {
        long result = candidate.VoteResult;
        if (result > 0)
        {
            BecomeLeader();
        }
        else if (result < 0 && state.Role == RaftRole.Candidate)
        {
            // It has deposed the leader in vain. A better voter may be waiting for its pre-vote.
            StepDown();
        }
    }

    /// <summary>All survivors have their pre-votes at about the same time. Only the best one campaigns at once (E3).</summary>
    private void CampaignInTurn()
    {
        if (turnFrom == Never)
        {
            turnFrom = state.Now + timer.DrawJitter();
        }

        timer.AwaitTurn(turnFrom + timer.HeadStart(candidate.CountBetterSuccessors()));
        if (timer.IsDue)
        {
            BecomeCandidate(transfer: false);
        }
    }

    private void BecomeLeader()
    {
        if (candidate.Grants.Count > 0)
        {
            state.TermOnDisk = state.Term;
        }

        MemberId former = follower.LastLeader;
        long began = Math.Min(follower.HeardAt, stalledAt);
        failover =
            noticedAt == long.MinValue || former.IsNone || former == state.Self
                ? null
                : (new Failover(state.Term, former, noticedAt - began, state.Now - noticedAt, 0), state.Now);
        (noticedAt, stalledAt) = (long.MinValue, Never);
        candidate.StopCountingVotes();
        state.Role = RaftRole.Leader;
        follower.Lead();
        leader.Begin(candidate.Grants);
    }
}
