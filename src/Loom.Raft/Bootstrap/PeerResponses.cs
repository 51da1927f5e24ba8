using Loom.Raft.Platform;
using Loom.Raft.Transport;

namespace Loom.Raft.Bootstrap;

/// <summary>
/// Handles the responses of the peers that this member dials. A channel opens only if the peer accepts this member, and
/// this member accepts the peer. The class also notices when the cluster rejects this directory for good. It is not
/// thread-safe.
/// </summary>
internal sealed class PeerResponses(
    OwnCluster cluster,
    ClusterMatch match,
    HandshakeValidator validator,
    Rejoin rejoin,
    PeerProblems problems,
    Signal changed
)
{
    private readonly SortedSet<MemberId> responded = [];

    /// <summary>
    /// The refusal of a formed peer which says that this directory has forgotten what it promised, or no longer belongs
    /// to a member. The directory must then not take part (rule E1). It is null if no peer says so. Any thread may read
    /// it.
    /// </summary>
    public string? Accusation { get; private set; }

    /// <summary>
    /// True if the cluster has removed or replaced this member. Nothing is wrong with its disk in that case.
    /// </summary>
    public bool IsRemoved { get; private set; }

    /// <summary>True once a peer has said that it follows a leader, or leads.</summary>
    public bool NamedALeader { get; private set; }

    /// <summary>Returns whether the peer has responded to a handshake, with an acceptance or a refusal.</summary>
    public bool Has(MemberId peer) => responded.Contains(peer);

    /// <summary>
    /// Combines the peer's verdict on this member with this member's verdict on the peer, and returns the result.
    /// </summary>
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
    /// Returns whether a formed peer with the same name but another id has responded at a member's address. That
    /// member's directory was emptied, and the new one is joining in its place (rule E1).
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

    /// <summary>
    /// Returns whether the dialled address was only an alternative at which the peer might have been, and another
    /// member has it by now. That is not a problem of the member that was looked for.
    /// </summary>
    private static bool IsWrongGuess(MemberId peer, HelloResponse response) =>
        response.IsGuess && response.Self.From != peer;

    /// <summary>
    /// Returns whether this member has dialled a voter that a formed member had named (see
    /// <see cref="VoterAddresses"/>), but whose directory has since been replaced. No option is wrong then, and
    /// reporting the refusal would hide the advice for a lost majority.
    /// </summary>
    private bool IsFormerId(MemberId peer, HelloResponse response) =>
        !cluster.IsFormed
        && response.Verdict == HelloVerdict.WrongMember
        && cluster.Find(peer) is null
        && response.Self.TokenHash == cluster.TokenHash;

    private string NameOf(MemberId peer, HelloResponse response) =>
        cluster.Current.Find(peer)?.Label ?? response.Self.Name;

    /// <summary>
    /// Returns an explanation if a member of this cluster has responded with a data directory that belongs to no
    /// cluster yet, because it is new or was emptied, and otherwise null. The reason that this peer gives for refusing
    /// the handshake is only a consequence of that, and would mislead an operator.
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

    /// <summary>
    /// Returns whether the peer's cluster has formed without this directory, which is going to join it.
    /// </summary>
    private bool IsEmptiedHere(PeerHello theirs) => !cluster.IsFormed && match.IsOfFormed(theirs);

    /// <summary>
    /// Returns whether the peer can be believed when it says that this member was removed. A peer that lags may simply
    /// not know yet that this member was added. So only the leader is believed, or a peer that knows a newer
    /// configuration than one that has this member.
    /// </summary>
    private bool KnowsBetter(PeerHello theirs) =>
        theirs.Leader == theirs.From
        || (
            theirs.ConfigurationIndex > cluster.Known.CommittedIndex
            && cluster.Known.Committed.Find(cluster.Self.Id)?.Incarnation == cluster.Self.Incarnation
        );

    /// <summary>
    /// Returns whether two data directories came to be the same newly added member, and the leader has recorded the
    /// other one. This directory has never had a channel for consensus, so it loses nothing by joining again under an
    /// id of its own.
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

    /// <summary>Records why a peer is refused, or with null that it no longer is.</summary>
    public void NoteProblem(MemberId peer, PeerProblem? trouble)
    {
        if (trouble is not { } found)
        {
            problems.Forget(peer);
        }
        // The response may arrive after the peer was removed.
        else if (cluster.IsDialled(peer) && problems.Note(peer, found))
        {
            changed.Set();
        }
    }
}
