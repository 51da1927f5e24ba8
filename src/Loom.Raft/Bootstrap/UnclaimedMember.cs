namespace Loom.Raft.Bootstrap;

/// <summary>
/// A member that was added to a running cluster and has not come yet (E4). The first directory that comes for it takes
/// its id, and is pinned.
/// </summary>
internal static class UnclaimedMember
{
    /// <summary>
    /// The place that waits for a member: under its name, or without a name at one of its addresses. Null: none.
    /// </summary>
    public static Member? For(Configuration configuration, string name, IReadOnlyList<string> peerUrls) =>
        configuration.Members.FirstOrDefault(m => IsOpen(m) && m.Name == name)
        ?? configuration.Members.FirstOrDefault(m =>
            IsOpen(m) && m.Name.Length == 0 && m.PeerUrls.Any(peerUrls.Contains)
        );

    private static bool IsOpen(Member member) => member.Incarnation == 0 && member.Role != MemberRole.Voter;
}
