using Loom.Raft.Model;
using Loom.Raft.Transport;

namespace Loom.Raft.Bootstrap;

/// <summary>
/// Checks a peer's hello, whichever side has dialled: whether the peer belongs to this cluster, and whether it may
/// connect. It records the hello of each peer that passes. It is not thread-safe.
/// </summary>
internal sealed class HandshakeValidator(OwnCluster cluster, ClusterMatch match, Admission admission, HeardPeers heard)
{
    /// <summary>
    /// Returns whether a peer may connect, according to its handshake message, and the reason if the peer is refused.
    /// </summary>
    /// <param name="theirs">The peer's hello.</param>
    /// <param name="news">True if a member has reported something that was not known here.</param>
    public (HelloVerdict Verdict, string Reason) Validate(PeerHello theirs, out bool news)
    {
        news = false;
        bool theyFormed = theirs.ClusterId != 0;
        Refusal? refusal = match.Mismatch(theirs) ?? OfVersion(theirs);
        if (refusal is null && theyFormed && !cluster.IsFormed)
        {
            heard.LearnFormed(theirs);
        }
        refusal ??= admission.OfPeer(theirs, heard.Find(theirs.From));
        if (refusal is { } refused)
        {
            return (refused.Verdict, refused.Reason);
        }
        if (admission.IsGuest(theirs))
        {
            return heard.LearnGuest(theirs)
                ? (HelloVerdict.Accepted, "")
                : (HelloVerdict.Unavailable, "too many newcomers are waiting");
        }
        news = heard.Learn(theirs);
        bool takesPart =
            cluster.IsFormed && theyFormed && !cluster.Known.AwaitsPin(theirs.From, theirs.ConfigurationIndex);
        return (takesPart ? HelloVerdict.Accepted : HelloVerdict.Forming, "");
    }

    /// <summary>Refuses a peer whose build cannot follow the feature level of this member's cluster, or of its own.</summary>
    public Refusal? OfVersion(PeerHello theirs)
    {
        // A member that has yet to join goes by the cluster of its peer.
        int level = (cluster.IsFormed ? cluster.Current : theirs.Current)?.FeatureLevel ?? FeatureLevel.First;
        return theirs.LevelProblem(level, theirs.Name, cluster.Self.Name) is { } problem
            ? new Refusal(HelloVerdict.TooOld, problem)
            : null;
    }

    /// <summary>
    /// Handles a peer that has responded in place of the member that was dialled. If it is an acceptable newcomer, it
    /// is dialled under its own id from now on.
    /// </summary>
    public void MeetSuccessor(PeerHello theirs)
    {
        if (admission.IsGuest(theirs) && admission.OfGuest(theirs) is null)
        {
            _ = heard.LearnGuest(theirs);
        }
    }
}
