using Loom.Raft.DataDirectory;
using Loom.Raft.Model;
using Loom.Raft.Transport;

namespace Loom.Raft.Bootstrap;

/// <summary>How this member presents itself to its peers (E1, N5). Not thread-safe.</summary>
/// <param name="cluster">What this member knows of its cluster.</param>
/// <param name="agreement">Holds the proposal that this member announces, while the cluster forms.</param>
/// <param name="addresses">Knows whether this member has moved.</param>
/// <param name="localState">What the directory held at the start.</param>
/// <param name="process">Random number of this life of the process: tells a second process with a copy of the
/// directory from this one.</param>
internal sealed class OwnHello(
    ClusterView cluster,
    InitialAgreement agreement,
    MemberAddresses addresses,
    LocalMemberState localState,
    ulong process
)
{
    private StartCount starts = localState.Starts;
    private long lastIndex = localState.LastIndex;
    private MemberId leader;

    /// <summary>This member's cluster has a leader with a quorum, as far as this member knows.</summary>
    public bool HasLeader => !leader.IsNone;

    /// <summary>The clusters whose place this member's cluster has taken.</summary>
    public IReadOnlyList<EarlierCluster> Replaced { get; set; } = [];

    /// <summary>
    /// The response to a caller that is not of this cluster. It tells nothing, unless the caller shows the id and the token
    /// of a cluster that this one has replaced.
    /// </summary>
    public PeerHello ToStranger(PeerHello theirs)
    {
        PeerHello untold = PeerHello.Untold(theirs.Channel);
        EarlierCluster claimed = new(theirs.ClusterId, LeaderNote.ProofOf(theirs.TokenHash));
        return Replaced.Contains(claimed)
            ? untold with
            {
                ClusterId = cluster.Id,
                Name = cluster.Self.Name,
                Replaced = [claimed],
            }
            : untold;
    }

    /// <summary>The directory counts its starts from the moment when it has formed.</summary>
    public void Formed(StartCount startsSince) => starts = startsSince;

    /// <summary>The leader that this member follows or is, with a quorum, and the end of its log.</summary>
    public void Report(MemberId leading, long last) => (leader, lastIndex) = (leading, last);

    public PeerHello To(MemberId peer, ChannelKind channel)
    {
        MemberIdentity identity = cluster.Self;
        Configuration current = cluster.Current;
        Member self = current.Find(identity.Id) ?? localState.Self;
        return new PeerHello
        {
            Channel = channel,
            TokenHash = cluster.TokenHash,
            ClusterId = cluster.Id,
            Proposal = cluster.IsFormed ? 0 : agreement.HeldId,
            From = identity.Id,
            To = peer,
            Incarnation = identity.Incarnation,
            Process = process,
            Name = identity.Name,
            // Who was added without one brings it, also after its own log has shown it the open place.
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
            Replaced = Replaced,
            Current = cluster.IsFormed ? current : null,
        };
    }
}
