using Loom.Raft.Transport;

namespace Loom.Raft.Bootstrap;

/// <summary>
/// Checks what a peer says of itself, whichever side dialled: whether it belongs to this cluster, and may come in.
/// Learns from every peer that may. Not thread-safe.
/// </summary>
internal sealed class HandshakeValidator(ClusterView cluster, ClusterMatch match, Admission admission, HeardPeers heard)
{
    /// <param name="theirs">What the peer says.</param>
    /// <param name="news">A member said what was not known here.</param>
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

    /// <summary>What such a member lacks, in words that mean the same in both logs.</summary>
    public Refusal? OfVersion(PeerHello theirs)
    {
        return cluster.IsFormed && theirs.Speaks.Newest < cluster.Current.FeatureLevel
            ? new Refusal(
                HelloVerdict.TooOld,
                $"the cluster uses version {cluster.Current.FeatureLevel} of the protocol between members, and {theirs.Name} speaks {theirs.Speaks.Newest}; install the version of Loom on {theirs.Name} that the other members run"
            )
            : null;
    }

    /// <summary>
    /// A peer that responded in place of the member that was dialled. It may be a newcomer, and then it is dialled by
    /// its own id from now on.
    /// </summary>
    public void MeetSuccessor(PeerHello theirs)
    {
        if (admission.IsGuest(theirs) && admission.OfGuest(theirs) is null)
        {
            _ = heard.LearnGuest(theirs);
        }
    }
}
