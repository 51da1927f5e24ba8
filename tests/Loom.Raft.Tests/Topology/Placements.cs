namespace Loom.Raft.Tests.Topology;

/// <summary>Configurations with datacenters, for tests.</summary>
internal static class Placements
{
    /// <summary>One word for each member: its datacenter, with ~ before it for a standby. They are m1, m2, m3 ….</summary>
    public static Configuration Of(PlacementGoal goal, string members)
    {
        string[] words = members.Split(' ');
        return new Configuration(
            goal,
            [
                .. words.Select(
                    (w, i) =>
                        new Member(
                            new MemberId((ulong)i + 1),
                            1,
                            $"m{i + 1}",
                            w.TrimStart('~'),
                            w[0] == '~' ? MemberRole.Standby : MemberRole.Voter,
                            [$"http://m{i + 1}:1"],
                            []
                        )
                ),
            ],
            []
        );
    }

    /// <summary>No datacenter can acknowledge a write alone. By counting, and not by the code that is tested.</summary>
    public static bool NeedsTwoDatacenters(Configuration configuration) =>
        configuration.Goal == PlacementGoal.TwoDatacenters
        || configuration
            .Members.Where(member => member.Role == MemberRole.Voter)
            .CountBy(member => member.Datacenter)
            .All(datacenter => 2 * datacenter.Value <= configuration.Voters.Count());
}
