namespace Loom.Raft.Consensus;

/// <summary>
/// Takes each message to the role that it is for, after a look at its term (E3): a message of a former term is refused,
/// and one of a later term makes this member a follower of that term first.
/// </summary>
internal sealed class MessageRouter(
    CoreState state,
    VoteHandler votes,
    RoleChanges roles,
    Follower follower,
    Leader leader
)
{
    public void Take(Message m)
    {
        if (m.To != state.Self)
        {
            return;
        }

        state.Suspicions.Heard(m.From);
        if (m.Term < state.Term)
        {
            RefuseFormerTerm(m);
        }
        else if (m.Kind == MessageKind.PreVote)
        {
            TakePreVote(m);
        }
        else if (m.Kind != MessageKind.Vote || !votes.IsBound(m))
        {
            // A granted pre-vote speaks of a term that the candidate has not entered yet.
            if (m.Term > state.Term && (m.Kind != MessageKind.PreVoteResponse || m.Reject))
            {
                roles.BecomeFollower(m.Term, MemberId.None);
            }

            TakeCurrentTerm(m);
        }
    }

    private void TakePreVote(Message m)
    {
        if (m.Term > state.Term && m.From == state.Leader)
        {
            follower.LoseLeader();
        }

        if (!votes.IsBound(m) && (m.Term == state.Term || !votes.IsSticky))
        {
            votes.Respond(m);
        }

        roles.OnRival(m);
    }

    private void TakeCurrentTerm(Message m)
    {
        switch (m.Kind)
        {
            case MessageKind.Append:
                roles.Follow(m.From);
                follower.OnAppend(m);
                break;
            case MessageKind.Heartbeat:
                roles.Follow(m.From);
                follower.OnHeartbeat(m);
                break;
            case MessageKind.SnapshotNeeded:
                roles.Follow(m.From);
                follower.OnSnapshotNeeded(m);
                break;
            case MessageKind.AppendResponse when state.Role == RaftRole.Leader:
                leader.OnAppendResponse(m);
                break;
            case MessageKind.AppendResponse when !m.Reject:
                follower.OnReport(m);
                break;
            case MessageKind.HeartbeatResponse when state.Role == RaftRole.Leader:
                leader.OnHeartbeatResponse(m);
                break;
            case MessageKind.ReadIndex when state.Role == RaftRole.Leader:
                leader.RequestRead(m.From, m.Incarnation, m.Context);
                break;
            case MessageKind.ReadIndex:
                RefuseRead(m);
                break;
            case MessageKind.ReadIndexResponse:
                follower.OnReadIndexResponse(m);
                break;
            case MessageKind.ReadLease or MessageKind.Receipt when state.Role == RaftRole.Leader:
                leader.OnHolderMessage(m);
                break;
            case MessageKind.ReadLeaseResponse:
                follower.OnLeaseResponse(m);
                break;
            case MessageKind.Vote:
                if (state.Role == RaftRole.PreCandidate && state.Leader.IsNone)
                {
                    roles.BecomeFollower(state.Term, MemberId.None);
                }

                votes.Respond(m);
                break;
            case MessageKind.PreVoteResponse
                when state.Role == RaftRole.PreCandidate && (m.Reject || m.Term == state.Term + 1):
                roles.OnPreVoteResponse(m);
                break;
            case MessageKind.VoteResponse:
                roles.OnVoteResponse(m);
                break;
            case MessageKind.TimeoutNow
                when state.Role != RaftRole.Leader && m.From == state.Leader && state.MayCampaign:
                roles.TakeOver();
                break;
            default:
                // A response to a role that is over.
                break;
        }
    }

    /// <summary>
    /// The sender lives in a term that is over. It learns so; a leader that is no more steps down by it (E3).
    /// </summary>
    private void RefuseFormerTerm(Message m)
    {
        switch (m.Kind)
        {
            case MessageKind.Append or MessageKind.SnapshotNeeded:
                Refuse(m, MessageKind.AppendResponse);
                break;
            case MessageKind.Heartbeat:
                Refuse(m, MessageKind.HeartbeatResponse);
                break;
            case MessageKind.Vote or MessageKind.PreVote:
                votes.Refuse(m);
                break;
            case MessageKind.ReadIndex:
                RefuseRead(m);
                break;
            default:
                break;
        }
    }

    private void Refuse(Message m, MessageKind kind) =>
        state.Send(
            new Message
            {
                Kind = kind,
                From = state.Self,
                To = m.From,
                Term = state.Term,
                Reject = true,
                Index = m.Index,
            }
        );

    private void RefuseRead(Message m) =>
        state.Send(
            new Message
            {
                Kind = MessageKind.ReadIndexResponse,
                From = state.Self,
                To = m.From,
                Term = state.Term,
                Reject = true,
                Context = m.Context,
                Incarnation = m.Incarnation,
            }
        );
}
