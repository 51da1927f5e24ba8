using Loom.Raft.Platform;
using Loom.Raft.Transport;

namespace Loom.Raft.Bootstrap;

/// <summary>
/// What the peers that this member dials answer: what they think of its directory, and what it thinks of them. A lane
/// needs both. Not thread-safe.
/// </summary>
internal sealed class PeerAnswers(
    ClusterView cluster,
    ClusterMatch match,
    HelloJudge judge,
    Rejoin rejoin,
    PeerProblems problems,
    Signal changed
)
{
    private readonly SortedSet<MemberId> answered = [];

    /// <summary>
    /// A formed peer says that this directory has forgotten what it promised, or belongs to no member any more. Then
    /// this directory must not take part (E1). Null: no peer says so. Any thread may read it.
    /// </summary>
    public string? Accusation { get; private set; }

    /// <summary>The cluster has removed or replaced this member. Nothing is wrong with its disk.</summary>
    public bool IsRemoved { get; private set; }

    /// <summary>A peer has answered that it follows a leader, or leads.</summary>
    public bool NamedALeader { get; private set; }

    /// <summary>The peer has said what it thinks of this directory.</summary>
    public bool Has(MemberId peer) => answered.Contains(peer);

    /// <summary>The verdict of both sides together.</summary>
    public HelloAnswer Conclude(MemberId peer, HelloAnswer answer)
    {
        HelloAnswer outcome =
            IsSucceeded(peer, answer.Self) ? Succeeded(peer, answer)
            : answer.Verdict is HelloVerdict.Accepted or HelloVerdict.Forming or HelloVerdict.Unavailable
                ? JudgedHere(peer, answer)
            : RefusedThere(peer, answer);
        NamedALeader |= !answer.Self.Leader.IsNone;
        if (answered.Add(peer))
        {
            changed.Set();
        }
        return outcome;
    }

    /// <summary>
    /// At the address of a member, another member answers under the same name, and it has formed. The old member's
    /// directory was emptied, and the new member joins in its place (E1).
    /// </summary>
    private bool IsSucceeded(MemberId peer, PeerHello theirs) =>
        cluster.IsFormed
        && theirs.From != peer
        && theirs.ClusterId == cluster.Id
        && theirs.TokenHash == cluster.TokenHash
        && cluster.Find(peer)?.Name == theirs.Name;

    private HelloAnswer Succeeded(MemberId peer, HelloAnswer answer)
    {
        judge.MeetSuccessor(answer.Self);
        NoteProblem(peer, null);
        return answer with
        {
            Verdict = HelloVerdict.Unavailable,
            Reason = $"{NameOf(peer, answer)} was started with another directory, and is {answer.Self.From} now",
        };
    }

    private HelloAnswer RefusedThere(MemberId peer, HelloAnswer answer)
    {
        string? joining = WhyUnformed(peer, answer);
        PeerProblem refusal = new(NameOf(peer, answer), IsTheirs: true, answer.Reason);
        if (match.IsOfFormed(answer.Self))
        {
            RefusedByFormed(answer, refusal.ToString());
        }
        bool isExpected =
            joining is not null
            || (answer.Verdict == HelloVerdict.Unpinned && IsEmptiedHere(answer.Self))
            || (answer.Verdict == HelloVerdict.Removed && !KnowsBetter(answer.Self))
            || IsWrongGuess(peer, answer);
        NoteProblem(peer, isExpected ? null : refusal);
        return answer with { Reason = joining ?? refusal.ToString(), IsTold = joining is null };
    }

    private HelloAnswer JudgedHere(MemberId peer, HelloAnswer answer)
    {
        string name = NameOf(peer, answer);
        (HelloVerdict verdict, string why) =
            answer.Self.From == peer
                ? judge.Judge(answer.Self, out _)
                : (HelloVerdict.WrongMember, $"{answer.Self.Name} ({answer.Self.From}) answers at its address");
        if (verdict is HelloVerdict.Accepted or HelloVerdict.Forming)
        {
            NoteProblem(peer, null);
            return answer.Verdict == HelloVerdict.Accepted ? answer with { Verdict = verdict } : answer;
        }
        bool isExpected =
            IsWrongGuess(peer, answer) || (verdict == HelloVerdict.Unpinned && IsEmptiedHere(answer.Self));
        NoteProblem(peer, isExpected ? null : new PeerProblem(name, IsTheirs: false, why));
        return answer with { Verdict = verdict, Reason = why, IsTold = true };
    }

    /// <summary>Another member has the address by now. That is no trouble of the one that was looked for there.</summary>
    private static bool IsWrongGuess(MemberId peer, HelloAnswer answer) => answer.IsGuess && answer.Self.From != peer;

    private string NameOf(MemberId peer, HelloAnswer answer) => cluster.Current.Find(peer)?.Label ?? answer.Self.Name;

    /// <summary>
    /// A member of this cluster answers with a directory that has not formed. What it says of this member follows from
    /// that, and would send an operator the wrong way. Null: it is another matter.
    /// </summary>
    private string? WhyUnformed(MemberId peer, HelloAnswer answer)
    {
        PeerHello theirs = answer.Self;
        bool isUnformed =
            cluster.IsFormed
            && answer.Verdict is HelloVerdict.Unpinned or HelloVerdict.WrongMember
            && theirs.ClusterId == 0
            && theirs.TokenHash == cluster.TokenHash;
        return !isUnformed ? null
            : OpenPlace.For(cluster.Current, theirs.Name, theirs.PeerUrls)?.Id == peer ? "it joins the cluster now"
            : theirs.Name == cluster.Find(peer)?.Name
                ? "its data directory was emptied or replaced: it joins again as a new member"
            : null;
    }

    /// <summary>The peer's cluster has formed without this directory, which will join it.</summary>
    private bool IsEmptiedHere(PeerHello theirs) => !cluster.IsFormed && match.IsOfFormed(theirs);

    /// <summary>
    /// A member that is behind does not know yet that this one was added. Only the leader, or a member that knows a newer
    /// configuration than one that has this member, can say that it was removed.
    /// </summary>
    private bool KnowsBetter(PeerHello theirs) =>
        theirs.Leader == theirs.From
        || (
            theirs.ConfigurationIndex > cluster.Known.CommittedIndex
            && cluster.Known.Committed.Find(cluster.Self.Id)?.Incarnation == cluster.Self.Incarnation
        );

    /// <summary>
    /// Two directories came for one place, and the leader has pinned the other one. This one has never had a lane, so it
    /// gives up nothing, and joins again under an id of its own.
    /// </summary>
    private bool HasLostItsPlace(PeerHello theirs) =>
        theirs.Leader == theirs.From
        && theirs.PinnedForYou != 0
        && theirs.PinnedForYou != cluster.Self.Incarnation
        && cluster.Known.Committed.Find(cluster.Self.Id)?.Incarnation != cluster.Self.Incarnation;

    private void RefusedByFormed(HelloAnswer answer, string reason)
    {
        if (!cluster.IsFormed)
        {
            rejoin.Hear(answer.Self);
            rejoin.IsRunning(answer.Self.From, answer.Verdict == HelloVerdict.AlreadyRunning);
        }
        else if (
            answer.Verdict == HelloVerdict.Forgot
            || (answer.Verdict == HelloVerdict.Removed && KnowsBetter(answer.Self))
            || (answer.Verdict == HelloVerdict.Unpinned && HasLostItsPlace(answer.Self))
        )
        {
            IsRemoved |= answer.Verdict == HelloVerdict.Removed;
            Accusation ??= reason;
        }
        changed.Set();
    }

    private void NoteProblem(MemberId peer, PeerProblem? trouble)
    {
        if (trouble is not { } found)
        {
            problems.Forget(peer);
        }
        // The answer may come after the peer has gone.
        else if (cluster.IsDialled(peer) && problems.Note(peer, found))
        {
            changed.Set();
        }
    }
}
