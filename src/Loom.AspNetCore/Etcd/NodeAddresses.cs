using Loom.Raft;

namespace Loom.AspNetCore.Etcd;

/// <summary>
/// Where clients reach this member. Normally the configuration says it; a member that listens on port 0 (tests,
/// embedding) learns its port only when it is bound, after the configuration was written, so it tells its own bound
/// addresses instead.
/// </summary>
internal sealed class NodeAddresses
{
    private volatile IReadOnlyList<string> bound = [];

    /// <summary>What this member's options advertise. It is set before the server listens.</summary>
    public IReadOnlyList<string> Advertised { get; set; } = [];

    public IReadOnlyList<string> Bound
    {
        get => bound;
        set => bound = value;
    }

    /// <summary>
    /// Where clients reach a member. The leader writes that down a moment after the member has come. A client that asks
    /// before gets what the member said in its greeting: Go's client keeps only the endpoints that it is told.
    /// </summary>
    public IReadOnlyList<string> Of(Member member, RaftNodeStatus raft) =>
        member.Id == raft.MemberId ? Client(Advertised.Count > 0 ? Advertised : member.ClientUrls)
        : raft.Peers.FirstOrDefault(peer => peer.Id == member.Id) is { Connected: true } heard ? heard.ClientUrls
        : member.ClientUrls;

    private IReadOnlyList<string> Client(IReadOnlyList<string> advertised)
    {
        bool known =
            advertised.Count > 0
            && advertised.All(url => !Uri.TryCreate(url, UriKind.Absolute, out Uri? uri) || uri.Port != 0);
        return known ? advertised : bound;
    }
}
