using Loom.Raft.Transport;

namespace Loom.Raft.Bootstrap;

/// <summary>
/// Where a member that joins finds the voters: as the members that it has reached list them. It must hear a quorum, and
/// the leader must hear it. Its own list and log may have neither, and they may dial it at a wrong address.
/// This decides nothing: who responds is checked like any peer (E1). Not thread-safe.
/// </summary>
/// <param name="cluster">What this member knows of its cluster.</param>
/// <param name="guide">The <see cref="Guide"/> of this process before its directory had joined; null: none.</param>
internal sealed class VoterAddresses(ClusterView cluster, PeerHello? guide)
{
    /// <summary>The response of the member that knows the newest configuration; null: none was needed.</summary>
    public PeerHello? Guide { get; private set; } = guide;

    /// <summary>Grows when <see cref="Guide"/> changes.</summary>
    public long Version { get; private set; }

    /// <summary>A formed member of this cluster has responded.</summary>
    public void Hear(PeerHello theirs)
    {
        if (Helps(theirs) && theirs.ConfigurationIndex > (Guide?.ConfigurationIndex ?? -1))
        {
            Guide = theirs;
            Version++;
        }
    }

    /// <summary>These targets, and the voters that they lack or have at another address.</summary>
    public IReadOnlyList<PeerTarget> Complete(IReadOnlyList<PeerTarget> known)
    {
        if (Guide is not { Current: { } told } || !Helps(Guide))
        {
            return known;
        }
        List<PeerTarget> targets = [.. known];
        foreach (Member voter in told.Members.Where(IsOtherVoter))
        {
            int at = targets.FindIndex(target => target.Id == voter.Id);
            if (at < 0)
            {
                targets.Add(PeerTarget.Of(voter));
            }
            else if (targets[at].Elsewhere.Count == 0 && !targets[at].Urls.SequenceEqual(voter.PeerUrls))
            {
                targets[at] = targets[at] with { Elsewhere = voter.PeerUrls };
            }
        }
        return targets;
    }

    private bool IsOtherVoter(Member member) =>
        member is { Role: MemberRole.Voter, PeerUrls.Count: > 0 }
        && member.Id != cluster.Self.Id
        && member.Name != cluster.Self.Name;

    /// <summary>Until this member's own log says that it has joined, or knows as much as the other member.</summary>
    private bool Helps(PeerHello theirs) =>
        !cluster.IsFormed
        || (
            theirs.ConfigurationIndex > cluster.Known.CommittedIndex
            && cluster.Known.Committed.Find(cluster.Self.Id)?.Incarnation != cluster.Self.Incarnation
        );
}
