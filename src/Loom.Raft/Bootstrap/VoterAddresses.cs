using Loom.Raft.Transport;

namespace Loom.Raft.Bootstrap;

/// <summary>
/// Tells a joining member where the voters are, from the configuration of a member that it has reached.
/// </summary>
/// <remarks>
/// A joining member must hear a quorum, and the leader must hear it. But its own list and log may name neither, and the
/// voters may dial it at a wrong address. These addresses decide nothing, because each peer that responds is checked
/// like any other (rule E1). The class is not thread-safe.
/// </remarks>
/// <param name="cluster">What this member knows of its cluster.</param>
/// <param name="guide">The <see cref="Guide"/> that this process had before its directory joined, or null.</param>
internal sealed class VoterAddresses(OwnCluster cluster, PeerHello? guide)
{
    /// <summary>
    /// The handshake message of the responding member that knows the newest configuration, from which the voters'
    /// addresses are taken. It is null if none was needed.
    /// </summary>
    public PeerHello? Guide { get; private set; } = guide;

    /// <summary>
    /// A counter that grows when the voters' addresses are taken from a newer handshake (<see cref="Guide"/>).
    /// </summary>
    public long Version { get; private set; }

    /// <summary>
    /// Takes the voters' addresses from the handshake of a formed member of this cluster, if its configuration is the
    /// newest so far and is still needed.
    /// </summary>
    public void Hear(PeerHello theirs)
    {
        if (Helps(theirs) && theirs.ConfigurationIndex > (Guide?.ConfigurationIndex ?? -1))
        {
            Guide = theirs;
            Version++;
        }
    }

    /// <summary>
    /// Returns the peers to dial: the known ones, and the other voters that a member's handshake has named
    /// (<see cref="Guide"/>). A known voter that has another address there gets that as its second address.
    /// </summary>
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

    /// <summary>
    /// Returns whether the voters' addresses in this handshake message are still of use. They are not once this
    /// member's own log says that it has joined, or knows as new a configuration as that message.
    /// </summary>
    private bool Helps(PeerHello theirs) =>
        !cluster.IsFormed
        || (
            theirs.ConfigurationIndex > cluster.Known.CommittedIndex
            && cluster.Known.Committed.Find(cluster.Self.Id)?.Incarnation != cluster.Self.Incarnation
        );
}
