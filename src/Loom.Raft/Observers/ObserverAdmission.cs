using System.Security.Cryptography.X509Certificates;
using Loom.Raft.Model;
using Loom.Raft.Transport;

namespace Loom.Raft.Observers;

/// <summary>
/// Decides which callers may become observers of a cluster. An observer sees all data and may write all keys, so it
/// must prove itself as a member does (rule O5).
/// </summary>
internal static class ObserverAdmission
{
    /// <summary>
    /// The host name that marks a certificate as an observer's. An observer has no address of its own to check, and the
    /// CA alone is not enough, because it may also sign the certificates of clients.
    /// </summary>
    public const string HostName = "loom-observer";

    /// <summary>Returns why the caller may not observe this cluster, or null if it may.</summary>
    /// <param name="theirs">The caller's hello.</param>
    /// <param name="certificate">The caller's certificate, or null if the port asks for none.</param>
    /// <param name="tokenHash">The hash of this cluster's token.</param>
    /// <param name="lineage">This cluster's lineage. An observer may have the token of an earlier cluster in it (rule
    /// H2).</param>
    /// <param name="members">The configuration in force.</param>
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
        : theirs.LevelProblem(members.FeatureLevel, "the observer", "its member") is { } problem
            ? (HelloVerdict.TooOld, problem)
        : null;

    /// <summary>
    /// Returns whether the certificate names <see cref="HostName"/>, or is valid for the host of a member. A wildcard
    /// does not count for that name, because the operator must have chosen it on purpose.
    /// </summary>
    private static bool IsOfCluster(X509Certificate2 certificate, Configuration members) =>
        certificate.MatchesHostname(HostName, allowWildcards: false, allowCommonName: false)
        || members
            .Members.SelectMany(member => member.PeerUrls)
            .Any(url => certificate.MatchesHostname(PeerAddress.Parse(url).Host));
}
