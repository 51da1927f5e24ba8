namespace Loom.Raft.Model;

/// <summary>
/// How large a configuration may become (E11).
/// </summary>
internal static class ConfigurationLimits
{
    /// <summary>Messages name sets of members by the bits of one 64-bit number.</summary>
    public const int MaxMembers = 63;

    /// <summary>Each write waits for more than half of the voters, and nine survive four failures.</summary>
    public const int MaxVoters = 9;

    /// <summary>Why a configuration, joint or not, is too large, and what to do; null: it is not.</summary>
    public static string? Exceeded(Configuration next) =>
        Members(next) > MaxMembers
            ? $"the cluster would have {Members(next)} members, and it may have {MaxMembers}; remove members that are not needed first, such as dead ones"
        : Voters(next) > MaxVoters
            ? $"the cluster would have {Voters(next)} voters, and it may have {MaxVoters}; make the other members standbys, which serve reads and writes too (NAME@DATACENTER/standby=URL, loom member add --standby)"
        : null;

    /// <summary>A voter that leaves keeps its bit until the change is done.</summary>
    private static int Members(Configuration configuration) =>
        configuration.Members.Count + configuration.OutgoingVoters.Count(id => configuration.Find(id) is null);

    private static int Voters(Configuration configuration) =>
        configuration.Members.Count(member => member.Role is MemberRole.Voter or MemberRole.Joining);
}
