namespace Loom.Raft.Consensus;

/// <summary>
/// Checks the term of each incoming message, and then passes the message to the role that handles it.
/// </summary>
/// <remarks>
/// Terms are how Raft tells old news from new (rule E3). A request of an earlier term is refused, and the refusal
/// tells its sender the current term. A message of a later term first makes this member a follower in that term. So
/// the roles only ever see messages of the current term. Pre-votes are the exception, because they ask about a term
/// that has not started.
/// </remarks>
internal sealed class MessageRouter(
    CoreState state,
    VoteHandler votes,
    RoleChanges roles,
    Follower follower,
    Leader leader
)
{
    private bool IsLeader => state.Role == RaftRole.Leader;

    public void Route(Message message)
    {
        if (message.To != state.Self)
        {
            return;
        }

        state.Suspicions.Heard(message.From);
        if (message.Term < state.Term)
        {
            RefuseFormerTerm(message);
            return;
        }

        if (message is PreVoteRequest preVote)
        {
            RoutePreVote(preVote);
            return;
        }

        if (message is VoteRequest vote && votes.IsBoundByPromise(vote))
        {
            return;
        }

        if (message.Term > state.Term && message is not PreVoteResponse { IsGranted: true })
        {
            roles.BecomeFollower(message.Term, MemberId.None);
        }

        RouteCurrentTerm(message);
    }

    private void RoutePreVote(PreVoteRequest request)
    {
        // A leader asks for pre-votes only after it has stepped down.
        if (request.Term > state.Term && request.From == state.Leader)
        {
            follower.LoseLeader();
        }

        if (!votes.IsBoundByPromise(request) && (request.Term == state.Term || !votes.IsSticky))
        {
            votes.OnPreVoteRequest(request);
        }

        roles.OnRival(request);
    }

    private void RouteCurrentTerm(Message message)
    {
        switch (message)
        {
            case AppendRequest append:
                roles.Follow(append.From);
                follower.OnAppend(append);
                break;
            case AppendAccepted accepted when IsLeader:
                leader.OnAppendAccepted(accepted);
                break;
            case AppendAccepted report:
                follower.OnReport(report);
                break;
            case AppendRefused refused when IsLeader:
                leader.OnAppendRefused(refused);
                break;
            case Heartbeat heartbeat:
                roles.Follow(heartbeat.From);
                follower.OnHeartbeat(heartbeat);
                break;
            case HeartbeatResponse response when IsLeader:
                leader.OnHeartbeatResponse(response);
                break;
            case SnapshotNeeded needed:
                roles.Follow(needed.From);
                follower.OnSnapshotNeeded(needed);
                break;
            case ReadMessage read:
                RouteRead(read);
                break;
            default:
                RouteElection(message);
                break;
        }
    }

    private void RouteRead(ReadMessage message)
    {
        switch (message)
        {
            case ReadIndexRequest request when IsLeader:
                leader.RequestRead(request.From, request.Incarnation, request.RequestId);
                break;
            case ReadIndexRequest request:
                RefuseRead(request);
                break;
            case ReadIndexResponse response:
                follower.OnReadIndexResponse(response);
                break;
            case ReadLeaseRequest request when IsLeader:
                leader.OnLeaseRequest(request);
                break;
            case ReadLeaseReceipt receipt when IsLeader:
                leader.OnLeaseReceipt(receipt);
                break;
            case ReadLeaseRelease release when IsLeader:
                leader.OnLeaseRelease(release);
                break;
            case ReadLeaseGrant grant:
                follower.OnLeaseGrant(grant);
                break;
            case ReadLeaseRecall recall:
                follower.OnLeaseRecall(recall);
                break;
            default:
                // The message is for a leader, and this member no longer leads.
                break;
        }
    }

    private void RouteElection(Message message)
    {
        switch (message)
        {
            case VoteRequest request:
                if (state.Role == RaftRole.PreCandidate && state.Leader.IsNone)
                {
                    roles.BecomeFollower(state.Term, MemberId.None);
                }

                votes.OnVoteRequest(request);
                break;
            case PreVoteResponse response
                when state.Role == RaftRole.PreCandidate && (!response.IsGranted || response.Term == state.Term + 1):
                roles.OnPreVoteResponse(response);
                break;
            case VoteResponse response:
                roles.OnVoteResponse(response);
                break;
            case TimeoutNow when !IsLeader && message.From == state.Leader && state.MayCampaign:
                roles.TakeOver();
                break;
            default:
                // The message is for a role that this member no longer has.
                break;
        }
    }

    /// <summary>
    /// Answers a request of an earlier term with the current term, which makes a deposed leader step down.
    /// </summary>
    private void RefuseFormerTerm(Message message)
    {
        switch (message)
        {
            case AppendRequest append:
                RefuseAppend(append.From, append.PreviousIndex);
                break;
            case SnapshotNeeded needed:
                RefuseAppend(needed.From, needed.MinIndex);
                break;
            case Heartbeat:
                state.Send(
                    new HeartbeatResponse(state.Self, message.From, state.Term) { LacksState = state.Inputs.LacksState }
                );
                break;
            case PreVoteRequest:
                state.Send(new PreVoteResponse(state.Self, message.From, state.Term) { IsGranted = false });
                break;
            case VoteRequest:
                state.Send(new VoteResponse(state.Self, message.From, state.Term) { IsGranted = false });
                break;
            case ReadIndexRequest request:
                RefuseRead(request);
                break;
        }
    }

    private void RefuseAppend(MemberId formerLeader, long previousIndex) =>
        state.Send(new AppendRefused(state.Self, formerLeader, state.Term) { PreviousIndex = previousIndex });

    private void RefuseRead(ReadIndexRequest request) =>
        state.Send(
            new ReadIndexResponse(state.Self, request.From, state.Term)
            {
                Incarnation = request.Incarnation,
                RequestId = request.RequestId,
                ReadIndex = ReadResponse.Refused,
            }
        );
}
