using Loom.Raft;

namespace Loom.Store.Maintenance;

/// <summary>
/// Compares the list of members in a member's options with the cluster to which its data directory belongs.
/// </summary>
/// <remarks>
/// The cluster's own configuration wins, so a difference must be logged. Otherwise a member that was once started with
/// a wrong list would silently stay alone, whatever the list says now. Only this member's own address follows the list,
/// and the other members are told about it.
/// </remarks>
internal static class ListedMembers
{
    private const string Guide = "docs/operate/change-members.md";

    /// <summary>
    /// Returns a line for the log that says how the list differs from the cluster, or null if they agree or no list was
    /// given.
    /// </summary>
    public static string? Contradiction(LoomOptions options, Configuration cluster)
    {
        if (options.InitialCluster.All(member => member.Name == options.Name) && cluster.Members.Count > 1)
        {
            return options.InitialCluster.Select(self => TakenAddress(self, cluster)).FirstOrDefault();
        }

        // A joining member replays the log from its start, so a configuration that lacks it may be an old one.
        if (options.InitialCluster.Count == 0 || cluster.Members.All(member => member.Name != options.Name))
        {
            return null;
        }

        string[] listed = [.. options.InitialCluster.Select(member => member.Name).Order(StringComparer.Ordinal)];
        string[] members =
        [
            .. cluster
                .Members.Select(member => member.Name)
                .Distinct(StringComparer.Ordinal)
                .Order(StringComparer.Ordinal),
        ];

        // While a standby votes in place of a failed voter, their roles rightly differ from those in the list.
        bool isVoteLent = cluster.Members.Any(member => member.Role == MemberRole.Suspended || member.IsStandIn);
        return listed.SequenceEqual(members)
            ? OneLine(
                options.InitialCluster.Select(member =>
                {
                    Member known = cluster.Members.Last(known => known.Name == member.Name);
                    return Difference(member, isVoteLent ? known with { Role = member.Role } : known, options.Name);
                })
            )
            : $"The data in {options.DataDirectory} belongs to a cluster of {string.Join(", ", members)}. The list of members ({string.Join(", ", listed)}) differs and is ignored: it counts only when a cluster forms. "
                + $"To change the members of this cluster, use loom member add and loom member remove ({Guide}). Then correct the list.";
    }

    /// <summary>
    /// Returns a warning for the log if the cluster has other members, but these options would form a cluster of one in
    /// an empty directory. Otherwise it returns null. Only a call from the other members would prevent that second
    /// cluster (rule N6), and a network partition stops such calls.
    /// </summary>
    public static string? FormsAlone(LoomOptions options, Configuration cluster) =>
        !options.JoinOnly && options.InitialCluster.Count <= 1 && cluster.Members.DistinctBy(m => m.Name).Count() > 1
            ? "The settings list no other member, and the cluster has several. With an empty data directory, this member would form a second cluster unless the others reach it at once. "
                + "List all members (--initial-cluster, LoomOptions.InitialCluster), and set --initial-cluster-state existing (LoomOptions.JoinOnly)."
            : null;

    /// <summary>
    /// Returns a warning if this member was started with the address of another member, and otherwise null. It is for a
    /// start whose list has only this member.
    /// </summary>
    private static string? TakenAddress(InitialMember self, Configuration cluster) =>
        cluster.Members.FirstOrDefault(other => other.Name != self.Name && other.PeerUrls.Any(self.PeerUrls.Contains))
            is { } taken
            ? $"This member was started with the peer URL {Urls(self.PeerUrls)}, which is the address of {taken.Name}. The cluster keeps the old address of {self.Name}. Start {self.Name} with an address of its own (--initial-advertise-peer-urls, LoomOptions.InitialCluster)."
            : null;

    private static string? Difference(InitialMember listed, Member member, string self)
    {
        if (member.Role is MemberRole.Learner or MemberRole.Joining)
        {
            return null;
        }

        bool isMoved = listed.Name != self && Urls(listed.PeerUrls) != Urls(member.PeerUrls);
        string? way =
            listed.Datacenter != member.Datacenter && listed.Datacenter != listed.Name
                ? $"To change a datacenter, remove the member and add it again ({Guide})."
            : IsStandby(listed.Role) != IsStandby(member.Role)
                ? "To change a role, use loom member promote or loom member demote."
            : isMoved
                ? $"It changes by itself once {listed.Name} runs at its new address and the leader has reached it there."
            : null;
        return way is null
            ? null
            : $"The list of members has {Describe(listed.Name, listed.Datacenter, listed.Role, listed.PeerUrls)}, and the cluster has {Describe(member.Name, member.Datacenter, member.Role, member.PeerUrls)}. The cluster's own entry counts. {way}";
    }

    private static string? OneLine(IEnumerable<string?> differences) =>
        string.Join(' ', differences.OfType<string>()) is { Length: > 0 } line ? line : null;

    private static bool IsStandby(MemberRole role) => role == MemberRole.Standby;

    private static string Describe(string name, string datacenter, MemberRole role, IEnumerable<string> urls) =>
        $"{name}@{datacenter}{(IsStandby(role) ? "/standby" : "")}={Urls(urls)}";

    private static string Urls(IEnumerable<string> urls) =>
        string.Join('|', urls.Select(url => url.TrimEnd('/')).Order(StringComparer.Ordinal));
}
