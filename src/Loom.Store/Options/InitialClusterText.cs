using Loom.Core.Options;

namespace Loom.Store.Options;

/// <summary>
/// Parses the list of members in <c>--initial-cluster</c>. An entry is <c>name@datacenter=url</c>,
/// <c>name@datacenter/standby=url</c>, or etcd's plain <c>name=url</c>. A member without a datacenter, also in
/// <c>name/standby=url</c>, is a datacenter of its own. A name may appear several times, with one URL each.
/// </summary>
internal static class InitialClusterText
{
    private const string Standby = "/standby";

    /// <summary>
    /// Parses a list of members in the format of <c>--initial-cluster</c>, such as <c>name@datacenter=url</c>.
    /// </summary>
    /// <param name="setting">The name of the flag or configuration key, for error messages.</param>
    /// <param name="text">The entries, separated by commas.</param>
    /// <exception cref="ConfigurationException">The list is malformed, or contradicts itself.</exception>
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
            // "/standby" is allowed without a datacenter too. Otherwise it would silently become part of a voter's
            // name.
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
