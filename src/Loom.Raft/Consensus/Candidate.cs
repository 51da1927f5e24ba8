using Loom.Raft.Quorums;

namespace Loom.Raft.Consensus;

/// <summary>Whether a candidate has won or lost its votes or pre-votes so far, or the result is still open.</summary>
internal enum ElectionResult
{
    /// <summary>So many voters have refused that the rest cannot be enough.</summary>
    Lost = -1,

    /// <summary>The voters that have not answered will decide.</summary>
    Open = 0,

    Won = 1,
}

/// <summary>
/// Asks the other voters for pre-votes and for votes, and counts their answers. <see cref="RoleChanges"/> decides when
/// to ask, and acts on the result.
/// </summary>
internal sealed class Candidate(CoreState state, Follower follower)
{
    // A tally has one of these for each position in the configuration. The highest value that a quorum reaches is then
    // the result of the election.
    private const long Granted = (long)ElectionResult.Won;
    private const long Unanswered = (long)ElectionResult.Open;
    private const long Refused = (long)ElectionResult.Lost;

    /// <summary>The newest request for a pre-vote from each other voter, with the time of its arrival.</summary>
    private readonly List<(PreVoteRequest Request, long At)> rivals = [];
    private readonly List<VoteResponse> grants = [];
    private long[] preVotes = [];

    /// <summary>
    /// Each member's answer in this member's election of the current term, by position in the configuration. It is
    /// empty if there is no such election.
    /// </summary>
    private long[] votes = [];

    /// <summary>The votes that other voters have given this member in its last election.</summary>
    public IReadOnlyList<VoteResponse> Grants => grants;

    /// <summary>
    /// The result of the pre-votes so far. They need a full <see cref="CommitQuorum"/>, with its rule on datacenters,
    /// because a leader that could commit nothing is not worth an election (rule E5).
    /// </summary>
    public ElectionResult PreVoteResult => (ElectionResult)Math.Sign(state.Quorum.Reached(preVotes));

    /// <summary>
    /// The result of the votes so far. A majority is enough, because it meets every quorum that has committed (rule
    /// E5).
    /// </summary>
    public ElectionResult VoteResult => (ElectionResult)Math.Sign(state.Quorum.Elected(votes));

    /// <summary>
    /// Whether votes of the current term can still make this member the leader. That stays true after its election has
    /// timed out and it asks for the pre-votes of the next term, because it cannot know how long the flush of another
    /// voter takes (rule E3).
    /// </summary>
    public bool CountsVotes => votes.Length > 0;

    /// <summary>
    /// Asks the other voters whether they would elect this member. No term changes by that (rule E2).
    /// </summary>
    public void AskPreVotes()
    {
        preVotes = OwnVoteAlone();
        ForgetFormerRivals();
        bool hasSteppedDown = follower.LastLeader == state.Self;
        foreach (MemberId voter in OtherVoters())
        {
            state.Send(
                new PreVoteRequest(state.Self, voter, state.Term + 1)
                {
                    LastIndex = state.Log.LastIndex,
                    LastTerm = state.Log.LastTerm,
                    StalledFor = hasSteppedDown ? state.Now - state.LeaderHeardAt : 0,
                }
            );
        }

        rivals.ForEach(rival => CountAsPreVote(rival.Request));
    }

    /// <summary>
    /// Asks the other voters for their votes. The caller has saved the new term, with this member's vote for itself.
    /// </summary>
    public void AskVotes(bool isTransfer)
    {
        votes = OwnVoteAlone();
        grants.Clear();
        ForgetFormerRivals();
        foreach (MemberId voter in OtherVoters())
        {
            // The request implies "I have voted for myself". A crash must not make this member forget that (rule L8).
            state.SendAfterFlush(
                new VoteRequest(state.Self, voter, state.Term)
                {
                    LastIndex = state.Log.LastIndex,
                    LastTerm = state.Log.LastTerm,
                    IsTransfer = isTransfer,
                }
            );
        }
    }

    /// <summary>
    /// Stops counting the votes of this member's election, because this member now leads or follows. A vote that still
    /// arrives changes nothing.
    /// </summary>
    public void StopCountingVotes() => votes = [];

    /// <summary>
    /// Remembers another voter's request for pre-votes. It may arrive before this member suspects the leader itself.
    /// </summary>
    public void OnRival(PreVoteRequest request)
    {
        rivals.RemoveAll(rival => rival.Request.From == request.From || !IsCurrent(rival));
        if (state.Quorum.IsVoter(state.Quorum.PositionOf(request.From)))
        {
            rivals.Add((request, state.Now));
        }

        if (state.Role == RaftRole.PreCandidate)
        {
            CountAsPreVote(request);
        }
    }

    public void CountPreVote(PreVoteResponse response) => TryCount(preVotes, response.From, response.IsGranted);

    public void CountVote(VoteResponse response)
    {
        if (TryCount(votes, response.From, response.IsGranted) && response.IsGranted)
        {
            grants.Add(response);
        }
    }

    /// <summary>
    /// Returns the number of voters that should campaign before this one (rule E3). The former leader is not one of
    /// them.
    /// </summary>
    public int CountBetterSuccessors() =>
        OtherVoters().Count(voter => voter != follower.LastLeader && GoesFirst(voter));

    private bool GoesFirst(MemberId voter)
    {
        // A leader that has stepped down has the longest log, but probably the worst links. So it waits for all others.
        if (follower.LastLeader == state.Self)
        {
            return true;
        }

        // Without an order from a leader, the ids decide. A voter whose log is behind cannot get this member's vote.
        bool isRankedBefore = follower.Predecessors?.Contains(voter) ?? voter < state.Self;
        return isRankedBefore && !IsBehind(voter);
    }

    private bool IsBehind(MemberId voter) =>
        rivals.Exists(rival => rival.Request.From == voter && IsCurrent(rival) && CompareLogWith(rival.Request) > 0);

    /// <summary>
    /// Counts a rival's request as its pre-vote for this member. A voter that asks has given up on the leader, and its
    /// request shows its log. So we know its answer half a round trip before that answer can arrive.
    /// </summary>
    private void CountAsPreVote(PreVoteRequest request)
    {
        if (request.Term == state.Term + 1 && CompareLogWith(request) >= 0)
        {
            TryCount(preVotes, request.From, isGranted: true);
        }
    }

    /// <summary>
    /// Returns a positive number if this log is more up to date than the rival's, and 0 if both end alike.
    /// </summary>
    private int CompareLogWith(PreVoteRequest rival) =>
        (state.Log.LastTerm, state.Log.LastIndex).CompareTo((rival.LastTerm, rival.LastIndex));

    /// <summary>
    /// Returns whether another voter's request for pre-votes is about the next term, is recent, and came after the
    /// leader was last heard.
    /// </summary>
    private bool IsCurrent((PreVoteRequest Request, long At) rival) =>
        rival.Request.Term == state.Term + 1
        && rival.At >= Math.Max(follower.HeardAt, state.Now - (state.ElectionTimeout / 2));

    /// <summary>
    /// Records in <paramref name="tally"/> whether a voter has granted its vote or pre-vote. Returns false, and records
    /// nothing, if the sender is no member or has answered before.
    /// </summary>
    private bool TryCount(long[] tally, MemberId voter, bool isGranted)
    {
        int position = state.Quorum.PositionOf(voter);
        if (position < 0 || position >= tally.Length || tally[position] != Unanswered)
        {
            return false;
        }

        tally[position] = isGranted ? Granted : Refused;
        return true;
    }

    private long[] OwnVoteAlone()
    {
        long[] tally = new long[state.Quorum.Count];
        tally[state.Quorum.PositionOf(state.Self)] = Granted;
        return tally;
    }

    private void ForgetFormerRivals() => rivals.RemoveAll(rival => !IsCurrent(rival));

    private IEnumerable<MemberId> OtherVoters()
    {
        CommitQuorum quorum = state.Quorum;
        for (int i = 0; i < quorum.Count; i++)
        {
            MemberId id = quorum.Ids[i];
            if (quorum.IsVoter(i) && id != state.Self)
            {
                yield return id;
            }
        }
    }
}
