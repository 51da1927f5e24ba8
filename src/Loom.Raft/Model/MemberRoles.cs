namespace Loom.Raft.Model;

/// <summary>Extension methods that group the values of <see cref="MemberRole"/>.</summary>
internal static class MemberRoles
{
    /// <summary>
    /// Returns whether the role is that of a standby or a suspended voter. Both have the data and serve reads, but do
    /// not vote.
    /// </summary>
    public static bool IsStandby(this MemberRole role) => role is MemberRole.Standby or MemberRole.Suspended;
}
