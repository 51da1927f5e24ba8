using Loom.Raft.Platform;
using Loom.Raft.Transport;

namespace Loom.Raft.Bootstrap;

/// <summary>
/// What the peers that this member dials say: what they think of its directory, and what it thinks of them. A channel
/// needs both. Not thread-safe.
/// </summary>
internal sealed class PeerResponses(
    ClusterView cluster,
    ClusterMatch match,
    HandshakeValidator validator,
    Rejoin rejoin,
    PeerProblems problems,
    Signal changed
)
{
    private readonly SortedSet<MemberId> responded = [];

    /// <summary>
    /// A formed peer says that this directory has forgotten what it promised, or belongs to no member any more. Then
    /// this directory must not take part (E1). Null: no peer says so. Any thread may read it.
    /// </summary>
    public string? Accusation { get; private set; }

    /// <summary>The cluster has removed or replaced this member. Nothing is wrong with its disk.</summary>
    public bool IsRemoved { get; private set; }

    /// <summary>A peer has said that it follows a leader, or leads.</summary>
    public bool NamedALeader { get; private set; }

    /// <summary>The peer has said what it thinks of this directory.</summary>
    public bool Has(MemberId peer) => responded.Contains(peer);

    /// <summary>The verdict of both sides together.</summary>
    public HelloResponse Conclude(MemberId peer, HelloResponse response)
    {
        HelloResponse outcome =
            IsSucceeded(peer, response.Self) ? Succeeded(peer, response)
            : response.Verdict is HelloVerdict.Accepted or HelloVerdict.Forming or HelloVerdict.Unavailable
                ? AuthorizedHere(peer, response)
            : RefusedThere(peer, response);
        NamedALeader |= !response.Self.Leader.IsNone;
        if (responded.Add(peer))
        {
            changed.Set();
        }
        return outcome;
    }

    /// <summary>
    /// At the address of a member, another member responds under the same name, and it has formed. The old member's
    /// directory was emptied, and the new member joins in its place (E1).
    /// </summary>
    private bool IsSucceeded(MemberId peer, PeerHello theirs) =>
        cluster.IsFormed
        && theirs.From != peer
        && theirs.ClusterId == cluster.Id
        && theirs.TokenHash == cluster.TokenHash
        && cluster.Find(peer)?.Name == theirs.Name;

    private HelloResponse Succeeded(MemberId peer, HelloResponse response)
    {
        validator.MeetSuccessor(response.Self);
        NoteProblem(peer, null);
        return response with
        {
            Verdict = HelloVerdict.Unavailable,
            Reason = $"{NameOf(peer, response)} was started with another directory, and is {response.Self.From} now",
        };
    }

    private HelloResponse RefusedThere(MemberId peer, HelloResponse response)
    {
        string? joining = WhyUnformed(peer, response);
        PeerProblem refusal = new(NameOf(peer, response), IsTheirs: true, response.Reason);
        if (match.IsOfFormed(response.Self))
        {
            RefusedByFormed(response, refusal.ToString());
        }
        bool isExpected =
            joining is not null
            || (response.Verdict == HelloVerdict.Unpinned && IsEmptiedHere(response.Self))
            || (response.Verdict == HelloVerdict.Removed && !KnowsBetter(response.Self))
            || IsWrongGuess(peer, response)
            || IsFormerId(peer, response);
        NoteProblem(peer, isExpected ? null : refusal);
        return response with { Reason = joining ?? refusal.ToString(), IsTold = joining is null };
    }

    private HelloResponse AuthorizedHere(MemberId peer, HelloResponse response)
    {
        string name = NameOf(peer, response);
        (HelloVerdict verdict, string why) =
            response.Self.From == peer
                ? validator.Validate(response.Self, out _)
                : (HelloVerdict.WrongMember, $"{response.Self.Name} ({response.Self.From}) answers at its address");
        if (verdict is HelloVerdict.Accepted or HelloVerdict.Forming)
        {
            NoteProblem(peer, null);
            return response.Verdict == HelloVerdict.Accepted ? response with { Verdict = verdict } : response;
        }
        bool isExpected =
            IsWrongGuess(peer, response) || (verdict == HelloVerdict.Unpinned && IsEmptiedHere(response.Self));
        NoteProblem(peer, isExpected ? null : new PeerProblem(name, IsTheirs: false, why));
        return response with { Verdict = verdict, Reason = why, IsTold = true };
    }

    /// <summary>Another member has the address by now. That is no trouble of the one that was looked for there.</summary>
    private static bool IsWrongGuess(MemberId peer, HelloResponse response) =>
        response.IsGuess && response.Self.From != peer;

    /// <summary>
    /// A formed member has named this voter (<see cref="VoterAddresses"/>), whose directory was replaced since. No flag is
    /// wrong, and that text would hide the advice for a lost majority.
    /// </summary>
    private bool IsFormerId(MemberId peer, HelloResponse response) =>
        !cluster.IsFormed
        && response.Verdict == HelloVerdict.WrongMember
        && cluster.Find(peer) is null
        && response.Self.TokenHash == cluster.TokenHash;

    private string NameOf(MemberId peer, HelloResponse response) =>
        cluster.Current.Find(peer)?.Label ?? response.Self.Name;

    /// <summary>
    /// A member of this cluster responds with a directory that has not formed. What it says of this member follows from
    /// that, and would send an operator the wrong way. Null: it is another matter.
    /// </summary>
    private string? WhyUnformed(MemberId peer, HelloResponse response)
    {
        PeerHello theirs = response.Self;
        bool isUnformed =
            cluster.IsFormed
            && response.Verdict is HelloVerdict.Unpinned or HelloVerdict.WrongMember
            && theirs.ClusterId == 0
            && theirs.TokenHash == cluster.TokenHash;
        return !isUnformed ? null
            : UnclaimedMember.For(cluster.Current, theirs.Name, theirs.PeerUrls)?.Id == peer
                ? "it joins the cluster now"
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
    /// Two directories came for one place, and the leader has pinned the other one. This one has never had a channel, so it
    /// gives up nothing, and joins again under an id of its own.
    /// </summary>
    private bool HasLostItsPlace(PeerHello theirs) =>
        theirs.Leader == theirs.From
        && theirs.PinnedForYou != 0
        && theirs.PinnedForYou != cluster.Self.Incarnation
        && cluster.Known.Committed.Find(cluster.Self.Id)?.Incarnation != cluster.Self.Incarnation;

    private void RefusedByFormed(HelloResponse response, string reason)
    {
        if (!cluster.IsFormed)
        {
            rejoin.Hear(response.Self);
            rejoin.IsRunning(response.Self.From, response.Verdict == HelloVerdict.AlreadyRunning);
        }
        else if (
            response.Verdict == HelloVerdict.Forgot
            || (response.Verdict == HelloVerdict.Removed && KnowsBetter(response.Self))
            || (response.Verdict == HelloVerdict.Unpinned && HasLostItsPlace(response.Self))
        )
        {
            IsRemoved |= response.Verdict == HelloVerdict.Removed;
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
        // The response may come after the peer has gone.
        else if (cluster.IsDialled(peer) && problems.Note(peer, found))
        {
            changed.Set();
        }
    }
}
