namespace Loom.Raft.Bootstrap;

/// <summary>
/// Finds a <i>place</i>: a member that was added to a running cluster, but for which no data directory has connected
/// yet (rule E4). The first directory that comes for the place takes its id, and is pinned.
/// </summary>
internal static class UnclaimedMember
{
    /// <summary>
    /// Returns the added member that has this name and for which no data directory has connected yet, or else such a
    /// member without a name at one of these addresses. Returns null if there is none.
    /// </summary>
    public static Member? For(Configuration configuration, string name, IReadOnlyList<string> peerUrls) =>
        configuration.Members.FirstOrDefault(m => IsOpen(m) && m.Name == name)
        ?? configuration.Members.FirstOrDefault(m =>
            IsOpen(m) && m.Name.Length == 0 && m.PeerUrls.Any(peerUrls.Contains)
        );

    private static bool IsOpen(Member member) => member.Incarnation == 0 && member.Role != MemberRole.Voter;
}
