using Loom.Raft.Model;
using Loom.Raft.Transport;

namespace Loom.Raft.Bootstrap;

/// <summary>
/// Whether a peer belongs to the cluster of this member (N5): the same token, the same cluster id or list, the same
/// backup. Decides only.
/// </summary>
/// <param name="cluster">What this member knows of its cluster.</param>
/// <param name="seeking">This member joins a cluster that has formed, and takes no part in forming one.</param>
internal sealed class ClusterMatch(ClusterView cluster, bool seeking)
{
    private string Name => cluster.Self.Name;

    /// <summary>Why the two are not of one cluster; null: they are, as far as the hello tells.</summary>
    public Refusal? Mismatch(PeerHello theirs)
    {
        if (theirs.TokenHash != cluster.TokenHash)
        {
            return new Refusal(
                HelloVerdict.WrongCluster,
                "the two have different cluster tokens; give all members of one cluster the same"
            );
        }
        if (cluster.IsFormed && theirs.ClusterId != 0)
        {
            return theirs.ClusterId == cluster.Id
                ? null
                : new Refusal(HelloVerdict.WrongCluster, OfOtherCluster(theirs));
        }
        return OfOrigin(theirs, cluster.IsFormed)
            ?? (
                theirs.ConfigurationHash == cluster.ListHash || IsExpected(theirs)
                    ? null
                    : new Refusal(HelloVerdict.ConfigurationDiffers, ListsDiffer(theirs))
            );
    }

    /// <summary>
    /// The peer's cluster has formed, and it is the one of this member, or the one that this member was listed for.
    /// </summary>
    public bool IsOfFormed(PeerHello theirs) =>
        theirs.ClusterId != 0
        && theirs.TokenHash == cluster.TokenHash
        && (
            cluster.IsFormed
                ? theirs.ClusterId == cluster.Id
                : (theirs.ConfigurationHash == cluster.ListHash || IsExpected(theirs))
                    && OfOrigin(theirs, formed: false) is null
        );

    /// <summary>
    /// The caller's cluster has a leader, and knows this member's name and address with another directory (N6). So this
    /// directory was empty, and formed a cluster while that one could not be heard. A cluster that began from a backup
    /// was meant to be a new one, unless the caller's began from that backup in the same way: then an option was left in
    /// place. A caller that this cluster knows proves nothing: else each cluster could end the other.
    /// </summary>
    public bool IsOfFirstCluster(PeerHello theirs) =>
        cluster.IsFormed
        && (cluster.Self.Origin == 0 || cluster.Self.Origin == theirs.Origin)
        && theirs.ClusterId != cluster.Id
        && (theirs.TokenHash == cluster.TokenHash || cluster.HasDefaultToken)
        && !theirs.Leader.IsNone
        && theirs.Current?.Find(theirs.To) is { Incarnation: not 0 } called
        && called.Name == Name
        && called.Incarnation != cluster.Self.Incarnation
        && cluster.Current.Find(cluster.Self.Id)?.PeerUrls.Any(called.PeerUrls.Contains) == true
        && !cluster.Current.Members.Any(m => m.Name == theirs.Name && m.Incarnation != 0)
        && CameFromFlagsOf(theirs);

    /// <summary>
    /// The peer's cluster was restored or recovered from this member's, and has had a leader (H4). The claim must prove this
    /// cluster's token, so a stranger who has only seen its id cannot stop a member.
    /// </summary>
    public bool IsOfSuccessor(PeerHello theirs) =>
        cluster.IsFormed && theirs.Replaced.Contains(new(cluster.Id, LeaderNote.ProofOf(cluster.TokenHash)));

    /// <summary>
    /// This directory got into its cluster by a list alone, and that list is one of the caller's cluster. One address in
    /// common is not enough: a machine moves to another cluster, or an operator mistypes an address there.
    /// </summary>
    private bool CameFromFlagsOf(PeerHello theirs) =>
        cluster.Self.Id == InitialConfiguration.IdOf(cluster.Self.Token, Name)
        && (
            theirs.ConfigurationHash == cluster.ListHash
            || 2 * cluster.Initial.Members.Count(m => HasPlace(theirs.Current!, m.Name, UrlsOf(m)))
                > cluster.Initial.Members.Count
        );

    private IReadOnlyList<string> UrlsOf(Member listed) => (cluster.Current.Find(listed.Id) ?? listed).PeerUrls;

    /// <summary>
    /// One of the two has formed, and has a place for the other. The members of a running cluster change, so its first
    /// list says little: a list counts only where a cluster forms. A stranger who knows no more than the token has no
    /// place, and is told nothing.
    /// </summary>
    private bool IsExpected(PeerHello theirs) =>
        cluster.IsFormed
            ? HasPlace(cluster.Current, theirs.Name, theirs.PeerUrls)
            : theirs.Current is { } formed && (seeking || HasPlace(formed, Name, cluster.OwnUrls));

    /// <summary>The cluster has a member of this name at one of these addresses, or waits for one.</summary>
    public static bool HasPlace(Configuration formed, string name, IReadOnlyList<string> urls) =>
        UnclaimedMember.For(formed, name, urls) is not null
        || formed.Members.Any(m => m.Name == name && m.PeerUrls.Any(urls.Contains));

    /// <summary>
    /// For two sides that are not both formed. A member restored from a backup forms a cluster only with members
    /// restored from the same backup in the same way. Only the logs of these members all begin at the same place.
    /// An empty directory does not form a cluster with them; it joins one that has formed (E1).
    /// </summary>
    private Refusal? OfOrigin(PeerHello theirs, bool formed)
    {
        ulong origin = cluster.Self.Origin;
        if (theirs.Origin == origin || (formed && theirs.Origin == 0) || (theirs.ClusterId != 0 && origin == 0))
        {
            return null;
        }
        string difference =
            theirs.Origin == 0 ? $"{Name} was restored from a backup and {theirs.Name} was not"
            : origin == 0 ? $"{theirs.Name} was restored from a backup and {Name} was not"
            : $"{theirs.Name} and {Name} were restored from different backups, or in different ways";
        (string serving, string restored) = formed ? (Name, theirs.Name) : (theirs.Name, Name);
        return new Refusal(
            HelloVerdict.OriginDiffers,
            formed || theirs.ClusterId != 0
                ? $"{difference}. The cluster of {serving} has formed, and may have newer data. For {restored} to join it, start it with a new, empty directory, and without --restore-from (LoomOptions.RestoreFrom). Only if that cluster is lost for good, stop {serving}, and restore all members from the same file"
                : $"{difference}; restore all members of one cluster from the same file, with the same options"
        );
    }

    /// <summary>S8: a member of the lost cluster comes back, and a new cluster has begun from what was left.</summary>
    private string OfOtherCluster(PeerHello theirs)
    {
        (string? old, string? now) = (cluster.Self.Origin, theirs.Origin) switch
        {
            (not 0, 0) => (theirs.Name, Name),
            (0, not 0) => (Name, theirs.Name),
            _ => (null, null),
        };
        return old is null
            ? $"{theirs.Name} belongs to cluster {theirs.ClusterId:x}, {Name} to another one; one of the two has a foreign data directory"
            : $"{old} has the data of an old cluster, and {now} is in a new one that was restored or recovered since. Keep the old data directory, and start {old} with a new one";
    }

    private string ListsDiffer(PeerHello theirs)
    {
        IReadOnlyList<Member> listed = cluster.Initial.Members;
        return cluster.IsFormed ? OtherThanFormed(theirs.Name, cluster.Current.Members, listed)
            : theirs.ClusterId != 0 ? OtherThanFormed(Name, theirs.Current?.Members ?? theirs.Initial, theirs.Initial)
            : $"{Name} and {theirs.Name} list the initial cluster differently ({InitialConfiguration.Difference(Name, listed, theirs.Name, theirs.Initial)}); give all members the same list";
    }

    /// <summary>
    /// A cluster has formed, so its members do not look at their lists any more: only the newcomer's can be changed.
    /// </summary>
    private static string OtherThanFormed(string newcomer, IReadOnlyList<Member> members, IReadOnlyList<Member> listed)
    {
        string names = string.Join(", ", members.Select(m => m.Name).Order(StringComparer.Ordinal));
        return members.All(m => m.Name != newcomer)
            ? $"the cluster is formed of {names}, and {newcomer} is none of them. Add it on one of them first: loom member add {newcomer} --peer-urls URL. Then start {newcomer} with --initial-cluster-state existing (LoomOptions.JoinOnly)"
            : $"the cluster is formed of {names}, and {newcomer} was started with another list and at another address. Say the address on another member first: loom member update {newcomer} --peer-urls URL. Then start {newcomer} again. Or start it with the list that the cluster was formed with: {InitialConfiguration.Text(listed)}";
    }
}
