using Loom.Raft.Model;
using Loom.Raft.Transport;

namespace Loom.Raft.Bootstrap;

/// <summary>
/// Decides whether a peer belongs to the same cluster as this member. The two must have the same token, and the same
/// cluster id or, before they have formed, the same list of members and the same backup (rule N5). The class changes
/// nothing.
/// </summary>
/// <param name="cluster">What this member knows of its cluster.</param>
/// <param name="seeking">True if this member only joins an existing cluster, and takes no part in forming one.</param>
internal sealed class ClusterMatch(OwnCluster cluster, bool seeking)
{
    private string Name => cluster.Self.Name;

    /// <summary>
    /// Returns why the peer is not of this member's cluster, or null if it is, as far as its hello shows.
    /// </summary>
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
    /// Returns whether the peer has formed, and its cluster is this member's, or the one for which this member's list
    /// was made.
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
    /// Returns whether the caller's cluster is the one to which this member really belongs, so that this member has
    /// formed a second cluster by mistake (rule N6).
    /// </summary>
    /// <remarks>
    /// <para>That is so if the caller's cluster has a leader, and knows this member's name and address with another
    /// directory. This directory was then empty, and formed a cluster while the first one could not be heard.</para>
    /// <para>A cluster that started from a backup was meant to be a new one. The exception is that the caller's cluster
    /// started from the same backup in the same way, because then the restore option was merely left in place. A caller
    /// that this cluster knows as a member proves nothing, or each cluster could stop the other.</para>
    /// </remarks>
    public bool IsOfFirstCluster(PeerHello theirs) =>
        cluster.IsFormed
        && (cluster.Self.Origin == 0 || cluster.Self.Origin == theirs.Origin)
        && theirs.ClusterId != cluster.Id
        && !IsOfForeignCopy(theirs)
        && (theirs.TokenHash == cluster.TokenHash || cluster.HasDefaultToken)
        && !theirs.Leader.IsNone
        && theirs.Current?.Find(theirs.To) is { Incarnation: not 0 } called
        && called.Name == Name
        && called.Incarnation != cluster.Self.Incarnation
        && cluster.Current.Find(cluster.Self.Id)?.PeerUrls.Any(called.PeerUrls.Contains) == true
        && !cluster.Current.Members.Any(m => m.Name == theirs.Name && m.Incarnation != 0)
        && CameFromFlagsOf(theirs);

    /// <summary>
    /// Returns whether the peer's cluster was restored or recovered from this member's, and has had a leader (rule H4).
    /// The claim must prove this cluster's token, so that a stranger who has only seen the cluster id cannot stop a
    /// member.
    /// </summary>
    /// <remarks>
    /// That proof is in every backup, so the hello itself must be accepted first. A response is, because this member
    /// has dialled the address of one of its peers, and has checked the certificate there.
    /// </remarks>
    public bool IsOfSuccessor(PeerHello theirs, bool isResponse) =>
        cluster.IsFormed
        && (isResponse || AcceptsCallOfOtherCluster(theirs))
        && theirs.Replaced.Contains(new(cluster.Id, LeaderNote.ProofOf(cluster.TokenHash)));

    /// <summary>
    /// Returns whether the peer is in a restored copy, and nothing shows that this member is meant to be in that copy
    /// too: neither the same restore, nor a token that only the copy has (rule H5).
    /// </summary>
    public bool IsOfForeignCopy(PeerHello theirs) =>
        RestoreOrigin.IsCopy(theirs.Origin)
        && theirs.Origin != cluster.Self.Origin
        && (
            RestoreOrigin.KindOf(theirs.Origin) == RestoreKind.CopyWithSameToken
            || theirs.TokenHash != cluster.TokenHash
        );

    /// <summary>
    /// Refuses to let an empty directory into a copy that has its original's token, whichever of the two this member is.
    /// The directory may be that of an emptied member of the original, unless an operator has added it to the copy.
    /// </summary>
    public Refusal? OfSameTokenCopy(PeerHello theirs)
    {
        if (cluster.IsFormed)
        {
            return theirs.Origin == 0
                ? Refuse(cluster.Self.Origin, cluster.Current, theirs.Name, theirs.PeerUrls)
                : null;
        }
        return cluster.Self.Origin == 0 && theirs.TokenHash == cluster.TokenHash && theirs.Current is { } copy
            ? Refuse(theirs.Origin, copy, Name, cluster.OwnUrls)
            : null;

        Refusal? Refuse(ulong origin, Configuration members, string empty, IReadOnlyList<string> urls)
        {
            // A place with the listed id comes from the list of members, which may be the original's.
            bool wasAdded =
                UnclaimedMember.For(members, empty, urls) is { } place
                && place.Id != InitialConfiguration.IdOf(cluster.Self.Token, empty);
            return RestoreOrigin.KindOf(origin) == RestoreKind.CopyWithSameToken && !wasAdded
                ? new Refusal(
                    HelloVerdict.OriginDiffers,
                    $"{empty} has met {RestoreOrigin.SameTokenAdvice}. If {empty} belongs to the copy, remove it there and add it again (loom member remove, loom member add)"
                )
                : null;
        }
    }

    /// <summary>
    /// Returns whether a caller from another cluster may be believed. It must mean this member's address, and have this
    /// cluster's token or a member's name, against whose address the transport has checked its certificate.
    /// </summary>
    private bool AcceptsCallOfOtherCluster(PeerHello theirs) =>
        theirs.Current?.Find(theirs.To) is { } called
        && cluster.Current.Find(cluster.Self.Id)?.PeerUrls.Any(called.PeerUrls.Contains) == true
        && (theirs.TokenHash == cluster.TokenHash || cluster.Current.Members.Any(m => m.Name == theirs.Name));

    /// <summary>
    /// Returns whether this data directory got into its cluster only by the list of members in its options, and that
    /// list describes the caller's cluster. One address in common is not enough, because a machine may move to another
    /// cluster, or an operator may mistype an address there.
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
    /// Returns whether this member or the peer belongs to a formed cluster that has, or is waiting for, a member with
    /// the other's name and address.
    /// </summary>
    /// <remarks>
    /// The members of a running cluster change, so its first list says little. Lists are compared only while a cluster
    /// forms. A stranger who knows only the token has no place, and is told nothing.
    /// </remarks>
    private bool IsExpected(PeerHello theirs) =>
        cluster.IsFormed
            ? HasPlace(cluster.Current, theirs.Name, theirs.PeerUrls)
            : theirs.Current is { } formed && (seeking || HasPlace(formed, Name, cluster.OwnUrls));

    /// <summary>
    /// Returns whether the cluster has a member of this name at one of these addresses, or is waiting for such a
    /// member.
    /// </summary>
    public static bool HasPlace(Configuration formed, string name, IReadOnlyList<string> urls) =>
        UnclaimedMember.For(formed, name, urls) is not null
        || formed.Members.Any(m => m.Name == name && m.PeerUrls.Any(urls.Contains));

    /// <summary>Refuses a peer that started from another backup, when the two sides have not both formed.</summary>
    /// <remarks>
    /// A member that was restored from a backup forms a cluster only with members that were restored from the same
    /// backup in the same way, because only their logs start at the same place. An empty directory forms no cluster
    /// with them, but may join one that has formed (rule E1).
    /// </remarks>
    private Refusal? OfOrigin(PeerHello theirs, bool formed)
    {
        ulong origin = cluster.Self.Origin;
        if (theirs.Origin == origin || (formed && theirs.Origin == 0) || (theirs.ClusterId != 0 && origin == 0))
        {
            return OfSameTokenCopy(theirs);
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

    /// <summary>
    /// Returns the reason for refusing a member of another formed cluster. It calls a cluster old only if the other one
    /// was declared to replace it, because the advice is then to give up a directory (rule S8).
    /// </summary>
    private string OfOtherCluster(PeerHello theirs)
    {
        if (theirs.Replaced.Any(earlier => earlier.Id == cluster.Id))
        {
            return Replaced(Name, theirs.Name);
        }
        if (cluster.Replaced.Any(earlier => earlier.Id == theirs.ClusterId))
        {
            return Replaced(theirs.Name, Name);
        }
        string cause =
            RestoreOrigin.IsCopy(theirs.Origin) || RestoreOrigin.IsCopy(cluster.Self.Origin)
                ? "one of the two is a restored copy. Give the copy addresses and a list of members of its own"
                : "one of the two has a foreign data directory";
        return $"{theirs.Name} belongs to cluster {theirs.ClusterId:x}, {Name} to another one; {cause}";

        static string Replaced(string old, string now) =>
            $"{old} has the data of an old cluster, and {now} is in a new one that was restored or recovered since. Keep the old data directory, and start {old} with a new one";
    }

    private string ListsDiffer(PeerHello theirs)
    {
        IReadOnlyList<Member> listed = cluster.Initial.Members;
        return cluster.IsFormed ? OtherThanFormed(theirs.Name, cluster.Current.Members, listed)
            : theirs.ClusterId != 0 ? OtherThanFormed(Name, theirs.Current?.Members ?? theirs.Initial, theirs.Initial)
            : $"{Name} and {theirs.Name} list the initial cluster differently ({InitialConfiguration.Difference(Name, listed, theirs.Name, theirs.Initial)}); give all members the same list";
    }

    /// <summary>
    /// Returns the advice for a newcomer whose list of initial members does not match a formed cluster. Formed members
    /// ignore their lists, so only the newcomer's list can be changed.
    /// </summary>
    private static string OtherThanFormed(string newcomer, IReadOnlyList<Member> members, IReadOnlyList<Member> listed)
    {
        string names = string.Join(", ", members.Select(m => m.Name).Order(StringComparer.Ordinal));
        return members.All(m => m.Name != newcomer)
            ? $"the cluster is formed of {names}, and {newcomer} is none of them. Add it on one of them first: loom member add {newcomer} --peer-urls URL. Then start {newcomer} with --initial-cluster-state existing (LoomOptions.JoinOnly)"
            : $"the cluster is formed of {names}, and {newcomer} was started with another list and at another address. Say the address on another member first: loom member update {newcomer} --peer-urls URL. Then start {newcomer} again. Or start it with the list that the cluster was formed with: {InitialConfiguration.Text(listed)}";
    }
}
