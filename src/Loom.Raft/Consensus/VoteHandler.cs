namespace Loom.Raft.Consensus;

/// <summary>Decides whether this member gives a candidate its vote or its pre-vote.</summary>
/// <remarks>
/// <para>A term must never have two leaders, and a new leader must have every committed entry. Two rules of the voters
/// ensure both, because any two majorities have a voter in common (rule E3):</para>
/// <list type="bullet">
/// <item>A member votes for one candidate in a term. It flushes its vote before it answers, so a crash cannot make it
/// vote again (rule L8).</item>
/// <item>It votes only for a candidate whose log is at least as up to date as its own: its last entry has a later term,
/// or has the same term and at least the same index. A committed entry is on a majority, so a candidate that lacks the
/// entry cannot win.</item>
/// </list>
/// <para>A pre-vote applies the same test to the log, but changes nothing and binds the member to nothing.</para>
/// </remarks>
internal sealed class VoteHandler(CoreState state, ElectionTimer timer)
{
    /// <summary>
    /// True while this member trusts a leader, and therefore ignores pre-votes for a later term (rule E2). It still
    /// gives real votes, because such a candidate has raised its term and deposes the leader anyway.
    /// </summary>
    public bool IsSticky => state.Role == RaftRole.Leader || timer.IsSticky;

    /// <summary>
    /// Returns whether this member must ignore the request, because it has promised its leader to elect no other one
    /// for now. Read leases rest on that promise (rule G1). A transfer is exempt, because the leader has ended its
    /// leases before it ordered the campaign (rule G5).
    /// </summary>
    public bool IsBoundByPromise(CampaignRequest request) =>
        request is not VoteRequest { IsTransfer: true } && state.Now < state.PromisedUntil;

    /// <summary>
    /// Answers whether this member would vote for the sender. The request is of this term or a later one.
    /// </summary>
    public void OnPreVoteRequest(PreVoteRequest request)
    {
        bool isFree = request.Term > state.Term || IsVoteFreeFor(request.From);
        bool isGranted = isFree && IsEligible(request);

        // A grant names the term that the candidate wants to start. A refusal tells it the term of this member.
        long term = isGranted ? request.Term : state.Term;
        state.Send(new PreVoteResponse(state.Self, request.From, term) { IsGranted = isGranted });
    }

    /// <summary>Gives or refuses this member's vote of the current term.</summary>
    public void OnVoteRequest(VoteRequest request)
    {
        bool isGranted = IsVoteFreeFor(request.From) && IsEligible(request);
        if (isGranted)
        {
            state.SaveHardState(state.Term, request.From);

            // A campaign of this member would now only disturb the election that it has voted in.
            timer.AwaitVotes();
        }
        else if (state.Vote.IsNone && state.Leader.IsNone)
        {
            // The candidate has deposed the leader, but without this member's vote it may never win. So do not wait.
            timer.Shorten(state.Now);
        }

        state.SendAfterFlush(
            new VoteResponse(state.Self, request.From, state.Term)
            {
                IsGranted = isGranted,
                LastIndex = state.Log.LastIndex,
                LastTerm = state.Log.LastTerm,
            }
        );
    }

    /// <summary>
    /// Returns whether this member may vote at all, and the candidate's log is at least as up to date as its own.
    /// </summary>
    /// <remarks>A member whose data directory the cluster has not recorded may have forgotten an earlier vote, so it
    /// never votes (rule E1). Every other member answers, even if it does not know itself as a voter. It may have been
    /// made one by an entry that it has not received yet, and without its vote the others could lack a majority. The
    /// candidate's configuration decides whose votes count.</remarks>
    private bool IsEligible(CampaignRequest request) =>
        state.MayVote && state.Log.IsUpToDate(request.LastIndex, request.LastTerm);

    /// <summary>Returns whether this term's vote is unused, or went to this same candidate, which asks again.</summary>
    private bool IsVoteFreeFor(MemberId candidate) =>
        state.Vote == candidate || (state.Vote.IsNone && state.Leader.IsNone);
}
