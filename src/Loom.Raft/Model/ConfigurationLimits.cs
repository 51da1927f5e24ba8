namespace Loom.Raft.Model;

/// <summary>
/// How large a configuration may become (E11). One that is larger already, from an earlier version, runs and may shrink.
/// </summary>
internal static class ConfigurationLimits
{
    /// <summary>Messages name sets of members by the bits of one 64-bit number.</summary>
    public const int MaxMembers = 63;

    /// <summary>Each write waits for more than half of the voters, and nine survive four failures.</summary>
    public const int MaxVoters = 9;

    /// <summary>Why a configuration must not follow another one, and what to do; null: it may.</summary>
    /// <param name="current">The configuration in force; null: the cluster is being formed.</param>
    /// <param name="next">The one that would follow, joint or not.</param>
    public static string? Exceeded(Configuration? current, Configuration next) =>
        Members(next) > Math.Max(MaxMembers, current is null ? 0 : Members(current))
            ? $"the cluster would have {Members(next)} members, and it may have {MaxMembers}; remove members that are not needed first, such as dead ones"
        : Voters(next) > Math.Max(MaxVoters, current is null ? 0 : Voters(current))
            ? $"the cluster would have {Voters(next)} voters, and it may have {MaxVoters}; make the other members standbys, which serve reads and writes too (NAME@DATACENTER/standby=URL, loom member add --standby)"
        : null;

    /// <summary>A voter that leaves keeps its bit until the change is done.</summary>
    private static int Members(Configuration configuration) =>
        configuration.Members.Count + configuration.OutgoingVoters.Count(id => configuration.Find(id) is null);

    private static int Voters(Configuration configuration) =>
        configuration.Members.Count(member => member.Role is MemberRole.Voter or MemberRole.Joining);
}
