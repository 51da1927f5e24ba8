using Loom.Raft.Quorums;

namespace Loom.Raft.Consensus;

/// <summary>
/// Asks for pre-votes, then for votes, and counts them over the positions of the configuration in force.
/// </summary>
internal sealed class Candidate(CoreState state, Follower follower)
{
    private const long Granted = 1;
    private const long Open = 0;
    private const long Refused = -1;

    /// <summary>The newest request of each other voter for a pre-vote.</summary>
    private readonly List<(Message Request, long At)> rivals = [];
    private readonly List<Message> grants = [];
    private long[] preVotes = [];

    /// <summary>The votes of this member's election in the current term. It is empty if there is no such election.</summary>
    private long[] votes = [];

    /// <summary>
    /// The responses of the other voters that have given their vote. A vote proves that the candidate's own is on disk:
    /// the request left only after the flush (L8).
    /// </summary>
    public IReadOnlyList<Message> Grants => grants;

    /// <summary>Positive if the pre-votes are won, negative if they are lost, else zero. They need a CommitQuorum (E5).</summary>
    public long PreVoteResult => state.Quorum.Reached(preVotes);

    /// <summary>Positive if the votes are won, negative if they are lost, else zero. They need the majorities alone (E5).</summary>
    public long VoteResult => state.Quorum.Elected(votes);

    /// <summary>
    /// Whether votes of the current term can still make this member the leader. That stays true after its election has timed out
    /// and it asks for the pre-votes of the next term. It cannot know how long the flush of another voter takes (E3).
    /// </summary>
    public bool CountsVotes => votes.Length > 0;

    /// <summary>
    /// Asks whether an election would be won (E2). The term does not change, and no member is disturbed.
    /// </summary>
    public void AskPreVotes()
    {
        preVotes = OwnVoteAlone();
        ForgetFormerRivals();
        Ask(MessageKind.PreVote, state.Term + 1, transfer: false);
        rivals.ForEach(rival => CountRequest(rival.Request));
    }

    /// <summary>Asks for votes in the new term, which is saved with the own vote.</summary>
    public void AskVotes(bool transfer)
    {
        votes = OwnVoteAlone();
        grants.Clear();
        ForgetFormerRivals();
        Ask(MessageKind.Vote, state.Term, transfer);
    }

    /// <summary>This member leads or follows now, so a vote that still arrives changes nothing.</summary>
    public void StopCountingVotes() => votes = [];

    /// <summary>Another voter asks for pre-votes, in any role of this one.</summary>
    public void OnRival(Message request)
    {
        _ = rivals.RemoveAll(rival => rival.Request.From == request.From || !IsCurrent(rival));
        if (state.Quorum.IsVoter(state.Quorum.PositionOf(request.From)))
        {
            rivals.Add((request, state.Now));
        }

        if (state.Role == RaftRole.PreCandidate)
        {
            CountRequest(request);
        }
    }

    public void CountPreVote(Message response) =>
        _ = TryCount(preVotes, response.From, response.Reject ? Refused : Granted);

    public void CountVote(Message response)
    {
        if (TryCount(votes, response.From, response.Reject ? Refused : Granted) && !response.Reject)
        {
            grants.Add(response);
        }
    }

    /// <summary>
    /// The voters that should campaign before this one (E3). One whose log is behind cannot get this member's vote, so it
    /// does not count. But a leader that has stepped down waits for all: it has the longest log, and the worst links.
    /// </summary>
    public int CountBetterSuccessors()
    {
        int better = 0;
        for (int i = 0; i < state.Quorum.Count; i++)
        {
            MemberId id = state.Quorum.Ids[i];
            bool isBefore =
                follower.LastLeader == state.Self
                || ((follower.Predecessors?.Contains(id) ?? id < state.Self) && !IsBehind(id));
            better += isBefore && state.Quorum.IsVoter(i) && id != state.Self && id != follower.LastLeader ? 1 : 0;
        }

        return better;
    }

    private bool IsBehind(MemberId voter) =>
        rivals.Exists(rival => rival.Request.From == voter && IsCurrent(rival) && Compare(rival.Request) > 0);

    /// <summary>A voter that asks has given up on the leader. So its request says how it would respond, half a round trip sooner.</summary>
    private void CountRequest(Message request)
    {
        if (request.Term == state.Term + 1 && Compare(request) >= 0)
        {
            _ = TryCount(preVotes, request.From, Granted);
        }
    }

    /// <summary>Positive: this log is ahead of the rival's.</summary>
    private int Compare(Message request) =>
        (state.Log.LastTerm, state.Log.LastIndex).CompareTo((request.LogTerm, request.Index));

    private bool IsCurrent((Message Request, long At) rival) =>
        rival.Request.Term == state.Term + 1
        && rival.At >= Math.Max(follower.HeardAt, state.Now - (state.ElectionTimeout / 2));

    private bool TryCount(long[] tally, MemberId voter, long vote)
    {
        int position = state.Quorum.PositionOf(voter);
        if (position < 0 || position >= tally.Length || tally[position] != Open)
        {
            return false;
        }

        tally[position] = vote;
        return true;
    }

    private long[] OwnVoteAlone()
    {
        long[] tally = new long[state.Quorum.Count];
        tally[state.Quorum.PositionOf(state.Self)] = Granted;
        return tally;
    }

    private void ForgetFormerRivals() => _ = rivals.RemoveAll(rival => !IsCurrent(rival));

    private void Ask(MessageKind kind, long term, bool transfer)
    {
        CommitQuorum quorum = state.Quorum;
        bool hasSteppedDown = kind == MessageKind.PreVote && follower.LastLeader == state.Self;
        for (int i = 0; i < quorum.Count; i++)
        {
            MemberId id = quorum.Ids[i];
            if (!quorum.IsVoter(i) || id == state.Self)
            {
                continue;
            }

            Message request = new()
            {
                Kind = kind,
                From = state.Self,
                To = id,
                Term = term,
                Index = state.Log.LastIndex,
                LogTerm = state.Log.LastTerm,
                Transfer = transfer,
                Context = hasSteppedDown ? (ulong)(state.Now - state.LeaderHeardAt) : 0,
            };
            if (kind == MessageKind.PreVote)
            {
                state.Send(request);
            }
            else
            {
                // The request says "I voted for myself": that must not be forgotten (L8).
                state.SendAfterFlush(request);
            }
        }
    }
}
