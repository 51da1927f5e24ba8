using Loom.Raft.Model;
using Loom.Raft.Options;
using Loom.Raft.Transport;

namespace Loom.Raft.Bootstrap;

/// <summary>
/// Lets a member that joins without a token learn the token of its cluster (rule N6). This is needed because etcd asks
/// a new member for no token, so <c>etcdctl member add</c> prints none.
/// </summary>
/// <remarks>
/// A listed member calls the new one, and its hello has the hash of the token. The new member calls back with that
/// hash, and is told the token. So only a process at the address that the operator gave can learn it. The class is not
/// thread-safe.
/// </remarks>
/// <param name="cluster">What this member knows of its cluster.</param>
/// <param name="seeking">True if this member only joins an existing cluster, and takes no part in forming one.</param>
internal sealed class TokenExchange(OwnCluster cluster, bool seeking)
{
    private readonly SortedDictionary<MemberId, ulong> offered = [];

    /// <summary>The token that a listed member has revealed, or null if none has.</summary>
    public string? Learned { get; private set; }

    /// <summary>
    /// Returns the hash of the cluster token to send in a handshake with this peer: the hash that the peer has offered,
    /// or else this member's own.
    /// </summary>
    public ulong HashFor(MemberId peer) => offered.GetValueOrDefault(peer, cluster.TokenHash);

    /// <summary>
    /// Returns the response to a peer whose handshake offers the hash of the cluster token, or asks for the token
    /// itself. Returns null if it does neither.
    /// </summary>
    public HelloResponse? Respond(PeerHello theirs)
    {
        if (cluster.IsFormed)
        {
            return IsRequest(theirs)
                ? new HelloResponse(HelloVerdict.Token, cluster.Self.Token, PeerHello.Untold(theirs.Channel))
                : null;
        }
        if (OfferedBy(theirs) is not { } listed)
        {
            return null;
        }
        offered[listed.Id] = theirs.TokenHash;
        return new HelloResponse(
            HelloVerdict.WrongCluster,
            $"{cluster.Self.Name} was started without the cluster's token, and asks for it now",
            PeerHello.Untold(theirs.Channel)
        );
    }

    /// <summary>
    /// Learns the cluster token with which a listed member has responded, if it matches the hash that this peer had
    /// offered.
    /// </summary>
    public void Hear(MemberId peer, string token)
    {
        if (offered.TryGetValue(peer, out ulong hash) && hash == InitialConfiguration.TokenHash(token))
        {
            Learned ??= token;
        }
    }

    /// <summary>
    /// Returns whether the hello asks for the token. Such a hello has an id that is derived from the default token, but
    /// the hash of this cluster's real token.
    /// </summary>
    private bool IsRequest(PeerHello theirs) =>
        theirs is { ClusterId: 0, Seeking: true }
        && !cluster.HasDefaultToken
        && theirs.TokenHash == cluster.TokenHash
        && theirs.From == InitialConfiguration.IdOf(RaftOptionTable.ClusterToken.Default, theirs.Name)
        && ClusterMatch.HasPlace(cluster.Current, theirs.Name, theirs.PeerUrls);

    /// <summary>
    /// Returns whether an operator has added this member to a running cluster, as etcdctl does. A copy has voters and
    /// standbys of this name also if its original's list was left in (rule H5).
    /// </summary>
    private bool WasAddedTo(Configuration formed) =>
        UnclaimedMember.For(formed, cluster.Self.Name, cluster.OwnUrls) is { Role: not MemberRole.Standby };

    /// <summary>
    /// Returns the member from the options' list that has sent this handshake, if it offers the hash of the cluster
    /// token that this member lacks, and otherwise null. Its address must match as well as its name, because another
    /// cluster may have the same names and still call this address.
    /// </summary>
    private Member? OfferedBy(PeerHello theirs) =>
        seeking
        && cluster.HasDefaultToken
        && theirs.TokenHash != cluster.TokenHash
        && theirs.Current is { } formed
        && (!RestoreOrigin.IsCopy(theirs.Origin) || WasAddedTo(formed))
        && ClusterMatch.HasPlace(formed, cluster.Self.Name, cluster.OwnUrls)
            ? cluster.Initial.Members.FirstOrDefault(m =>
                m.Name == theirs.Name && m.Id != cluster.Self.Id && m.PeerUrls.Any(theirs.PeerUrls.Contains)
            )
            : null;
}
