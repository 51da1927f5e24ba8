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
    private long[] votes = [];

    /// <summary>
    /// The responses of the other voters that have granted the request. A vote proves that the candidate's own is on disk:
    /// the request left only after the flush (L8).
    /// </summary>
    public IReadOnlyList<Message> Grants => grants;

    /// <summary>
    /// Positive: won. Negative: lost. Zero: open. A pre-vote needs a CommitQuorum, a vote the majorities alone (E5).
    /// </summary>
    public long Result =>
        state.Role == RaftRole.PreCandidate ? state.Quorum.Reached(votes) : state.Quorum.Elected(votes);

    /// <summary>
    /// Asks whether an election would be won (E2). The term does not change, and no member is disturbed.
    /// </summary>
    public void AskPreVotes()
    {
        Begin();
        Ask(MessageKind.PreVote, state.Term + 1, transfer: false);
        rivals.ForEach(rival => CountRequest(rival.Request));
    }

    /// <summary>Asks for votes in the new term, which is saved with the own vote.</summary>
    public void AskVotes(bool transfer)
    {
        Begin();
        Ask(MessageKind.Vote, state.Term, transfer);
    }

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

    public void OnResponse(Message m)
    {
        if (TryCount(m.From, m.Reject ? Refused : Granted) && !m.Reject)
        {
            grants.Add(m);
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
            _ = TryCount(request.From, Granted);
        }
    }

    /// <summary>Positive: this log is ahead of the rival's.</summary>
    private int Compare(Message request) =>
        (state.Log.LastTerm, state.Log.LastIndex).CompareTo((request.LogTerm, request.Index));

    private bool IsCurrent((Message Request, long At) rival) =>
        rival.Request.Term == state.Term + 1
        && rival.At >= Math.Max(follower.HeardAt, state.Now - (state.ElectionTimeout / 2));

    private bool TryCount(MemberId voter, long vote)
    {
        int position = state.Quorum.PositionOf(voter);
        if (position < 0 || position >= votes.Length || votes[position] != Open)
        {
            return false;
        }

        votes[position] = vote;
        return true;
    }

    private void Begin()
    {
        votes = new long[state.Quorum.Count];
        votes[state.Quorum.PositionOf(state.Self)] = Granted;
        grants.Clear();
        _ = rivals.RemoveAll(rival => !IsCurrent(rival));
    }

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
