using Loom.Core.Options;
using Loom.Store.Options;

namespace Loom.Server.Configuration;

/// <summary>Reads the list of members from <c>--initial-cluster</c>, and finds this member in it.</summary>
internal static class MemberList
{
    /// <summary>Returns the initial members of the cluster, and this member's entry among them.</summary>
    /// <remarks>
    /// Without a list, a member that has a peer URL is a cluster of one that others may join. With neither a list nor a
    /// peer URL, the result is an empty list and no entry.
    /// </remarks>
    /// <exception cref="ConfigurationException">The flags contradict each other.</exception>
    public static (IReadOnlyList<InitialMember> All, InitialMember? Self) Read(SettingSources sources)
    {
        string name = sources.Text("name");
        IReadOnlyList<string> advertised = PeerUrl.CheckAll(
            "--initial-advertise-peer-urls",
            sources.Text("initial-advertise-peer-urls")
        );
        IReadOnlyList<InitialMember> listed = InitialClusterText.Parse("--initial-cluster", Listed(sources));
        if (listed.Count == 0)
        {
            return advertised.Count == 0 ? ([], null) : Alone(name, sources, advertised);
        }

        InitialMember self = listed.FirstOrDefault(m => m.Name == name)
            ?? throw new ConfigurationException(
                $"this member's name '{name}'{sources.Origin("name")} is not in --initial-cluster ({string.Join(", ", listed.Select(m => m.Name))})",
                "set --name to one of the listed names. A further node is an observer (--observer --seeds URLS), or is added with: loom member add"
            );
        if (
            advertised.Count > 0
            && !advertised.Order(StringComparer.Ordinal).SequenceEqual(self.PeerUrls.Order(StringComparer.Ordinal))
        )
        {
            throw new ConfigurationException(
                $"--initial-cluster has {string.Join(" and ", self.PeerUrls)} for {name}, but --initial-advertise-peer-urls has {string.Join(" and ", advertised)}",
                "make them equal, or leave --initial-advertise-peer-urls out"
            );
        }

        return Placed(listed, self, sources);
    }

    /// <summary>
    /// Returns the text of <c>--initial-cluster</c>. For a member that joins, it drops the entries without a name,
    /// which that member does not need. <c>etcdctl member add</c> prints such an entry, <c>=url</c>, for a member that
    /// was added earlier and has not started yet.
    /// </summary>
    private static string Listed(SettingSources sources)
    {
        string text = sources.Text("initial-cluster");
        return sources.Text("initial-cluster-state") == "existing"
            ? string.Join(',', text.Split(',').Where(entry => !entry.TrimStart().StartsWith('=')))
            : text;
    }

    private static (IReadOnlyList<InitialMember>, InitialMember?) Alone(
        string name,
        SettingSources sources,
        IReadOnlyList<string> urls
    )
    {
        string datacenter = sources.IsGiven("datacenter") ? sources.Text("datacenter") : name;
        InitialMember self = new(name, datacenter, MemberRole.Voter, urls);
        return ([self], self);
    }

    /// <summary>
    /// Applies <c>--datacenter</c> to this member's entry, if the member joins a running cluster and the list names no
    /// datacenter for it. The list that <c>etcdctl member add</c> prints has no datacenters. Members that form a new
    /// cluster cannot use this, because they must all learn each other's datacenters from the list.
    /// </summary>
    private static (IReadOnlyList<InitialMember>, InitialMember?) Placed(
        IReadOnlyList<InitialMember> listed,
        InitialMember self,
        SettingSources sources
    )
    {
        bool joins = sources.Text("initial-cluster-state") == "existing";
        if (!joins || self.Datacenter != self.Name || !sources.IsGiven("datacenter"))
        {
            return (listed, self);
        }

        InitialMember placed = self with { Datacenter = sources.Text("datacenter") };
        return ([.. listed.Select(m => m == self ? placed : m)], placed);
    }
}
