using Loom.Raft.Model;
using Loom.Raft.Options;
using Loom.Raft.Transport;

namespace Loom.Raft.Bootstrap;

/// <summary>
/// How a member that joins without a token gets the one of its cluster (N6). etcd asks a new member for none, so
/// <c>etcdctl member add</c> prints none.
/// A member of the list calls the new one, and its hello has the hash of the token. The new member calls back with that
/// hash, and is told the token. So only a process at the address that the operator gave learns it. Not thread-safe.
/// </summary>
/// <param name="cluster">What this member knows of its cluster.</param>
/// <param name="seeking">This member joins a cluster that has formed, and takes no part in forming one.</param>
internal sealed class TokenExchange(ClusterView cluster, bool seeking)
{
    private readonly SortedDictionary<MemberId, ulong> offered = [];

    /// <summary>The token that a member of the list has told; null: none.</summary>
    public string? Learned { get; private set; }

    /// <summary>The hash of the token to say to a member of the list.</summary>
    public ulong HashFor(MemberId peer) => offered.GetValueOrDefault(peer, cluster.TokenHash);

    /// <summary>The response to a caller that offers a token or asks for one; null: it does neither.</summary>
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

    /// <summary>A member of the list has responded with a token.</summary>
    public void Hear(MemberId peer, string token)
    {
        if (offered.TryGetValue(peer, out ulong hash) && hash == InitialConfiguration.TokenHash(token))
        {
            Learned ??= token;
        }
    }

    /// <summary>The id is made of the default token, and the hash is not.</summary>
    private bool IsRequest(PeerHello theirs) =>
        theirs is { ClusterId: 0, Seeking: true }
        && !cluster.HasDefaultToken
        && theirs.TokenHash == cluster.TokenHash
        && theirs.From == InitialConfiguration.IdOf(RaftOptionTable.ClusterToken.Default, theirs.Name)
        && ClusterMatch.HasPlace(cluster.Current, theirs.Name, theirs.PeerUrls);

    /// <summary>A name is not enough: another cluster may have the same names, and still call this address.</summary>
    private Member? OfferedBy(PeerHello theirs) =>
        seeking
        && cluster.HasDefaultToken
        && theirs.TokenHash != cluster.TokenHash
        && theirs.Current is { } formed
        && ClusterMatch.HasPlace(formed, cluster.Self.Name, cluster.OwnUrls)
            ? cluster.Initial.Members.FirstOrDefault(m =>
                m.Name == theirs.Name && m.Id != cluster.Self.Id && m.PeerUrls.Any(theirs.PeerUrls.Contains)
            )
            : null;
}
