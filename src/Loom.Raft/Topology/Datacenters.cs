namespace Loom.Raft.Topology;

/// <summary>One datacenter and who stands in it, sorted by id.</summary>
internal sealed record Datacenter(string Name, IReadOnlyList<Member> Members)
{
    /// <summary>Members that vote.</summary>
    public int Voters => Members.Count(m => m.Role == MemberRole.Voter);
}

/// <summary>A configuration seen by datacenter, in ordinal order of their names.</summary>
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
