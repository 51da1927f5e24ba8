using Loom.Raft.DataDirectory;
using Loom.Raft.Model;
using Loom.Raft.Transport;

namespace Loom.Raft.Bootstrap;

/// <summary>
/// Builds the hello, which is what this member says about itself in each handshake (rules E1 and N5). It is not
/// thread-safe.
/// </summary>
/// <param name="cluster">What this member knows of its cluster.</param>
/// <param name="agreement">Holds the proposal that this member announces while the cluster forms.</param>
/// <param name="addresses">Knows whether this member has moved.</param>
/// <param name="localState">What the directory held at the start.</param>
/// <param name="process">The random number of this process. Peers use it to recognize a second process that runs on a
/// copy of the directory.</param>
internal sealed class OwnHello(
    OwnCluster cluster,
    InitialAgreement agreement,
    MemberAddresses addresses,
    LocalMemberState localState,
    ulong process
)
{
    private StartCount starts = localState.Starts;
    private long lastIndex = localState.LastIndex;
    private MemberId leader;

    /// <summary>True if this member's cluster has a leader with a quorum, as far as this member knows.</summary>
    public bool HasLeader => !leader.IsNone;

    /// <summary>
    /// Returns the response to a <see cref="ChannelKind.Inquiry"/>. Only a caller with this cluster's token learns which
    /// member of which cluster this is.
    /// </summary>
    public PeerHello ToInquirer(PeerHello theirs)
    {
        PeerHello untold = PeerHello.Untold(theirs.Channel);
        return theirs.TokenHash == cluster.TokenHash
            ? untold with
            {
                ClusterId = cluster.Id,
                Name = cluster.Self.Name,
                Origin = cluster.Self.Origin,
            }
            : untold;
    }

    /// <summary>
    /// Returns the hello for a caller that is not of this cluster. It reveals nothing, unless the caller shows the id
    /// and the token of a cluster that this one has replaced.
    /// </summary>
    public PeerHello ToStranger(PeerHello theirs)
    {
        PeerHello untold = PeerHello.Untold(theirs.Channel);
        EarlierCluster claimed = new(theirs.ClusterId, LeaderNote.ProofOf(theirs.TokenHash));
        return cluster.Replaced.Contains(claimed)
            ? untold with
            {
                ClusterId = cluster.Id,
                Name = cluster.Self.Name,
                Replaced = [claimed],
            }
            : untold;
    }

    /// <summary>Sets the count of starts, which a directory keeps from the moment at which it has formed.</summary>
    public void Formed(StartCount startsSince) => starts = startsSince;

    /// <summary>
    /// Sets what the next hellos report: the leader with a quorum that this member follows or is, and the last index of
    /// its log.
    /// </summary>
    public void Report(MemberId leading, long last)
    {
        leader = leading;
        lastIndex = last;
    }

    public PeerHello To(MemberId peer, ChannelKind channel)
    {
        MemberIdentity identity = cluster.Self;
        Configuration current = cluster.Current;
        Member self = current.Find(identity.Id) ?? localState.Self;
        return new PeerHello
        {
            Build = PeerBuild.Own,
            Channel = channel,
            TokenHash = cluster.TokenHash,
            ClusterId = cluster.Id,
            Proposal = cluster.IsFormed ? 0 : agreement.HeldId,
            From = identity.Id,
            To = peer,
            Incarnation = identity.Incarnation,
            Process = process,
            Name = identity.Name,
            // A member that was added without a datacenter supplies its own, even after its log has shown it the place
            // without one.
            Datacenter = self.Datacenter.Length > 0 ? self.Datacenter : localState.Self.Datacenter,
            Role = self.Role,
            PeerUrls = addresses.OfSelf ?? self.PeerUrls,
            ClientUrls = localState.ClientUrls,
            ConfigurationHash = cluster.ListHash,
            PinnedForYou = cluster.Find(peer)?.Incarnation ?? 0,
            Initial = (cluster.IsFormed ? cluster.Initial : current).Members,
            Settings = (cluster.IsFormed ? cluster.Initial : agreement.Held) is { } initial
                ? FirstSettings.Of(initial)
                : agreement.Settings.Offered,
            Origin = identity.Origin,
            Seeking = localState.Seeking,
            Starts = starts.Starts,
            Earlier = starts.Earlier,
            LastIndex = lastIndex,
            ConfigurationIndex = cluster.IsFormed ? cluster.Known.ClaimOf(identity.Id) : -1,
            Leader = leader,
            Replaced = cluster.Replaced,
            Current = cluster.IsFormed ? current : null,
        };
    }
}
