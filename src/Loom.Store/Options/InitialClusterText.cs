namespace Loom.Store.Options;

/// <summary>
/// The text of <c>--initial-cluster</c>: <c>name@datacenter=url</c>, <c>name@datacenter/standby=url</c>, or etcd's
/// plain <c>name=url</c> (each member is then its own datacenter, as in <c>name/standby=url</c>). A name may come
/// several times, with one URL each.
/// </summary>
internal static class InitialClusterText
{
    private const string Standby = "/standby";

    /// <param name="setting">What messages call the list.</param>
    /// <param name="text">The list.</param>
    /// <exception cref="ConfigurationException">It contradicts itself.</exception>
    public static IReadOnlyList<InitialMember> Parse(string setting, string text)
    {
        List<InitialMember> members = new();
        foreach (
            string entry in text.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
        )
        {
            InitialMember parsed = ParseEntry(setting, entry);
            int known = members.FindIndex(m => m.Name == parsed.Name);
            if (known < 0)
            {
                members.Add(parsed);
                continue;
            }

            InitialMember before = members[known];
            if (before.Datacenter != parsed.Datacenter || before.Role != parsed.Role)
            {
                throw new ConfigurationException(
                    $"{setting} gives {parsed.Name} two datacenters or roles",
                    $"write {parsed.Name}@{before.Datacenter} with every one of its URLs"
                );
            }

            members[known] = before with { PeerUrls = [.. before.PeerUrls, .. parsed.PeerUrls] };
        }

        CheckUrls(setting, members);
        if (members.Count > 0 && members.TrueForAll(m => m.Role != MemberRole.Voter))
        {
            throw new ConfigurationException(
                $"{setting} lists only standbys, and a cluster needs a voter",
                "leave /standby out for one member of each datacenter"
            );
        }

        return members;
    }

    private static InitialMember ParseEntry(string setting, string entry)
    {
        int equals = entry.IndexOf('=', StringComparison.Ordinal);
        if (equals <= 0 || equals == entry.Length - 1)
        {
            throw new ConfigurationException(
                $"{setting} has '{entry}', which is not name@datacenter=url",
                "write each member as name@datacenter=http://host:port"
            );
        }

        string who = entry[..equals];
        string url = PeerUrl.Check(setting, entry[(equals + 1)..]);
        int at = who.IndexOf('@', StringComparison.Ordinal);
        if (at < 0)
        {
            // Without a datacenter a standby may be written, too: else it would be a voter whose name ends so.
            bool isStandby = who.EndsWith(Standby, StringComparison.Ordinal) && who.Length > Standby.Length;
            string plain = isStandby ? who[..^Standby.Length] : who;
            return new InitialMember(plain, plain, isStandby ? MemberRole.Standby : MemberRole.Voter, [url]);
        }

        string name = who[..at];
        string place = who[(at + 1)..];
        int slash = place.IndexOf('/', StringComparison.Ordinal);
        string role = slash < 0 ? "voter" : place[(slash + 1)..];
        string datacenter = slash < 0 ? place : place[..slash];
        if (name.Length == 0 || datacenter.Length == 0)
        {
            throw new ConfigurationException(
                $"{setting} has '{entry}' without a name or a datacenter",
                "write each member as name@datacenter=http://host:port"
            );
        }

        return role switch
        {
            "voter" => new InitialMember(name, datacenter, MemberRole.Voter, [url]),
            "standby" => new InitialMember(name, datacenter, MemberRole.Standby, [url]),
            _ => throw new ConfigurationException(
                $"{setting} gives {name} the role '{role}'",
                "write /standby, or nothing for a voter"
            ),
        };
    }

    private static void CheckUrls(string setting, List<InitialMember> members)
    {
        Dictionary<string, string> owners = new(StringComparer.Ordinal);
        foreach (InitialMember member in members)
        {
            foreach (string url in member.PeerUrls)
            {
                if (!owners.TryAdd(url, member.Name))
                {
                    throw new ConfigurationException(
                        $"{setting} gives {url} to {owners[url]} and to {member.Name}",
                        "give every member URLs of its own"
                    );
                }
            }
        }
    }
}
