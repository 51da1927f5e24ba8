namespace Loom.Raft.Model;

/// <summary>The maximum numbers of members and of voters in a configuration (rule E11).</summary>
internal static class ConfigurationLimits
{
    /// <summary>
    /// The maximum number of members. Messages name a set of members by the bits of one 64-bit number.
    /// </summary>
    public const int MaxMembers = 63;

    /// <summary>
    /// The maximum number of voters. Each write waits for more than half of them, and nine already survive four
    /// failures.
    /// </summary>
    public const int MaxVoters = 9;

    /// <summary>
    /// Returns a text that says which limit the configuration exceeds and what to do, or null if it is within the
    /// limits. The configuration may be joint.
    /// </summary>
    public static string? Exceeded(Configuration next) =>
        Members(next) > MaxMembers
            ? $"the cluster would have {Members(next)} members, and it may have {MaxMembers}; remove members that are not needed first, such as dead ones"
        : Voters(next) > MaxVoters
            ? $"the cluster would have {Voters(next)} voters, and it may have {MaxVoters}; make the other members standbys, which serve reads and writes too (NAME@DATACENTER/standby=URL, loom member add --standby)"
        : null;

    /// <summary>
    /// Counts the members, including voters that are leaving, because those keep their bit until the change is done.
    /// </summary>
    private static int Members(Configuration configuration) =>
        configuration.Members.Count + configuration.OutgoingVoters.Count(id => configuration.Find(id) is null);

    private static int Voters(Configuration configuration) =>
        configuration.Members.Count(member => member.Role is MemberRole.Voter or MemberRole.Joining);
}
