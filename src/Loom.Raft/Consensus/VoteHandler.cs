namespace Loom.Raft.Consensus;

/// <summary>Handles requests for votes and pre-votes, in every role (E1 to E3, L8).</summary>
internal sealed class VoteHandler(CoreState state, ElectionTimer timer)
{
    /// <summary>
    /// Stickiness (E2): this member trusts a leader, so it grants no pre-vote. It still gives a vote: that candidate has
    /// raised its term, and so deposes the leader anyway.
    /// </summary>
    public bool IsSticky => (state.Role == RaftRole.Leader || timer.IsSticky);

    /// <summary>
    /// G1: read leases may stand on this member's promise. A leader's own order overrides it, because that leader has
    /// ended its leases first (G5).
    /// </summary>
    public bool IsBound(Message request) => !request.Transfer && state.Now < state.PromisedUntil;

    /// <summary>
    /// A request of this term or, for a pre-vote, of a later one. A member that gave its vote waits for the outcome of
    /// that election before it campaigns.
    /// </summary>
    public void Respond(Message request)
    {
        bool preVote = request.Kind == MessageKind.PreVote;
        bool grant = MayVote() && IsFree(request, preVote) && state.Log.IsUpToDate(request.Index, request.LogTerm);
        if (preVote)
        {
            // A granted pre-vote speaks of the term the candidate would campaign in, a refusal of the term here.
            // Neither promises anything (L8).
            state.Send(Response(request, MessageKind.PreVoteResponse, grant ? request.Term : state.Term, !grant));
            return;
        }

        if (grant)
        {
            state.SaveHardState(state.Term, request.From);
            timer.AwaitVotes();
        }
        else if (state.Vote.IsNone && state.Leader.IsNone)
        {
            // The candidate has deposed the leader, and its log is behind this one. It may never win.
            timer.Shorten(state.Now);
        }

        state.SendAfterFlush(
            Response(request, MessageKind.VoteResponse, state.Term, !grant) with
            {
                Index = state.Log.LastIndex,
                LogTerm = state.Log.LastTerm,
            }
        );
    }

    /// <summary>A request from a term that is over: the sender learns the term here (E3).</summary>
    public void Refuse(Message request)
    {
        bool preVote = request.Kind == MessageKind.PreVote;
        state.Send(
            Response(
                request,
                preVote ? MessageKind.PreVoteResponse : MessageKind.VoteResponse,
                state.Term,
                reject: true
            )
        );
    }

    /// <summary>
    /// An incarnation that the configuration does not pin never votes (E1). Every other member may vote when asked,
    /// even if it does not know itself as a voter. The candidate's configuration says whose votes count, and a member
    /// that was made a voter may not have heard of it yet. If it refused, the others could lack a majority although all
    /// but one of them live.
    /// </summary>
    private bool MayVote()
    {
        return state.MayVote;
    }

    private bool IsFree(Message request, bool preVote)
    {
        if (preVote && request.Term > state.Term)
        {
            return true;
        }
        return state.Vote == request.From || (state.Vote.IsNone && state.Leader.IsNone);
    }

    private static Message Response(Message request, MessageKind kind, long term, bool reject) =>
        new()
        {
            Kind = kind,
            From = request.To,
            To = request.From,
            Term = term,
            Reject = reject,
        };
}
