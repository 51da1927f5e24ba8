using Loom.Raft;

namespace Loom.AspNetCore.Calls;

/// <summary>
/// Knows the URLs at which clients reach each member. Normally the configuration has them. But a member that listens on
/// port 0, as in tests or when embedded, learns its port only after the configuration was written. Such a member
/// reports the addresses that it is bound to.
/// </summary>
internal sealed class NodeAddresses
{
    private volatile IReadOnlyList<string> bound = [];

    /// <summary>The client URLs that this member's options advertise. They are set before the server listens.</summary>
    public IReadOnlyList<string> Advertised { get; set; } = [];

    public IReadOnlyList<string> Bound
    {
        get => bound;
        set => bound = value;
    }

    /// <summary>
    /// Returns the client URLs of a member. The leader records them a moment after the member has started, so for a
    /// connected member the URLs from its handshake are used. They must not be missing, because Go's client keeps only
    /// the endpoints that it is told.
    /// </summary>
    public IReadOnlyList<string> Of(Member member, RaftNodeStatus raft) =>
        member.Id == raft.MemberId ? Client(Advertised.Count > 0 ? Advertised : member.ClientUrls)
        : raft.Peers.FirstOrDefault(peer => peer.Id == member.Id) is { } heard && IsCurrent(heard, raft)
            ? heard.ClientUrls
        : member.ClientUrls;

    /// <summary>An emptied member has no connections, and its list of members has no client URLs.</summary>
    private static bool IsCurrent(PeerStatus peer, RaftNodeStatus raft) => peer.Connected || raft.HeardClusterId != 0;

    private IReadOnlyList<string> Client(IReadOnlyList<string> advertised)
    {
        bool known =
            advertised.Count > 0
            && advertised.All(url => !Uri.TryCreate(url, UriKind.Absolute, out Uri? uri) || uri.Port != 0);
        return known ? advertised : bound;
    }
}
