namespace Loom.Raft.Topology;

/// <summary>One datacenter and its members, sorted by id.</summary>
internal sealed record Datacenter(string Name, IReadOnlyList<Member> Members)
{
    /// <summary>The number of voters in this datacenter.</summary>
    public int Voters => Members.Count(m => m.Role == MemberRole.Voter);
}

/// <summary>
/// Groups the members of a configuration by datacenter, in the ordinal order of the datacenters' names.
/// </summary>
internal static class Datacenters
{
    public static IReadOnlyList<Datacenter> Of(Configuration configuration) =>
        [
            .. configuration
                .Members.GroupBy(member => member.Datacenter)
                .OrderBy(same => same.Key, StringComparer.Ordinal)
                .Select(same => new Datacenter(same.Key, [.. same])),
        ];
}
