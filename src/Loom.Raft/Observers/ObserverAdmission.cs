using System.Security.Cryptography.X509Certificates;
using Loom.Raft.Model;
using Loom.Raft.Transport;

namespace Loom.Raft.Observers;

/// <summary>Who may observe a cluster (O5). An observer sees all data and may write all keys, as a member does.</summary>
internal static class ObserverAdmission
{
    /// <summary>
    /// An observer has no address. The CA alone is not enough, because it may also sign the certificates of clients.
    /// </summary>
    public const string HostName = "loom-observer";

    /// <summary>Null: the caller may observe.</summary>
    /// <param name="theirs">What the caller says.</param>
    /// <param name="certificate">What it has shown; null: the port asks for none.</param>
    /// <param name="tokenHash">Of the cluster.</param>
    /// <param name="lineage">Of the cluster. An observer may have the token of an earlier one (H2).</param>
    /// <param name="members">In force.</param>
    public static (HelloVerdict Verdict, string Reason)? Refusal(
        PeerHello theirs,
        X509Certificate2? certificate,
        ulong tokenHash,
        Lineage lineage,
        Configuration members
    ) =>
        certificate is not null && !IsOfCluster(certificate, members)
            ? (
                HelloVerdict.WrongMember,
                $"the certificate of the observer ({certificate.Subject}) is not one of a member. Give it one whose subject alternative names hold {HostName}"
            )
        : theirs.TokenHash != tokenHash && !lineage.HadToken(theirs.TokenHash)
            ? (
                HelloVerdict.WrongCluster,
                theirs.ClusterId == 0
                    ? "the observer has another cluster token. Give it the members' token (--initial-cluster-token, LoomOptions.ClusterToken)"
                    : "its cluster has another token, and does not continue that of the observer"
            )
        : theirs.Channel == ChannelKind.ObserverRpc && theirs.ClusterId != 0 && theirs.ClusterId != lineage.Cluster
            ? (HelloVerdict.WrongCluster, "the observer holds the data of another cluster")
        : theirs.Speaks.Newest < members.FeatureLevel
            ? (
                HelloVerdict.TooOld,
                $"the cluster uses version {members.FeatureLevel} of the protocol, and the observer speaks {theirs.Speaks.Newest}. Install the version of Loom that the members run"
            )
        : null;

    /// <summary>A wildcard does not count for the name of observers: the operator must have meant it.</summary>
    private static bool IsOfCluster(X509Certificate2 certificate, Configuration members) =>
        certificate.MatchesHostname(HostName, allowWildcards: false, allowCommonName: false)
        || members
            .Members.SelectMany(member => member.PeerUrls)
            .Any(url => certificate.MatchesHostname(PeerAddress.Parse(url).Host));
}
