using Loom.Store.Options;

namespace Loom.Server.Configuration;

/// <summary>The members that the flags list, and this member among them.</summary>
internal static class MemberList
{
    /// <summary>
    /// Without a list, a member that has a peer URL is a cluster of one that others may join. Without either it is
    /// alone: no list, and no entry.
    /// </summary>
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
                "set --name to one of the listed names, or add this member to the list on every member"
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
    /// <c>etcdctl member add</c> prints a member that was added before and has not started yet as <c>=url</c>. Who joins
    /// can do without it.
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
    /// A member that joins a running cluster may say its datacenter by a flag of its own: etcd's list, as
    /// <c>etcdctl member add</c> prints it, has none. Members that form a cluster must all know it, from the list.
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
