namespace Loom.Raft.Topology;

/// <summary>
/// Checks the addition of members that will become voters automatically once they have caught up (rule E7).
/// </summary>
/// <remarks>
/// They get their votes later, when no caller is there to accept a risk. So they count as voters as soon as they are
/// added. For example, a fourth voter in the datacenter of another one lets the loss of that datacenter stop all
/// writes.
/// </remarks>
internal static class JoiningProof
{
    /// <summary>
    /// Returns a refusal if the cluster would survive fewer failures once the new members vote. Returns null if it
    /// would not, or if no such member is added.
    /// </summary>
    /// <param name="current">The configuration in force.</param>
    /// <param name="wanted">The configuration after the change.</param>
    /// <param name="missing">The members on which the leader cannot rely now.</param>
    public static string? Loss(Configuration current, Configuration wanted, IReadOnlyCollection<MemberId> missing)
    {
        if (!CanBeProved(current, wanted))
        {
            return null;
        }

        // Only missing voters count, because a joining member gets its vote only when it is up.
        MemberId[] away = [.. missing.Where(id => current.Find(id)?.Role == MemberRole.Voter)];

        // Do not ask again about a risk that was already accepted for a member that is still joining.
        Configuration then = Voting(wanted);
        ChangeProof proof = new(current, then, away);
        return proof.ToleratesLess && new ChangeProof(Voting(current), then, away).ToleratesLess
            ? $"once the new member votes, less may be lost: {proof.Difference}; add it as a standby, or add several as learners and promote them in one step; or {ChangeProof.WayToAccept}"
            : null;
    }

    /// <summary>
    /// Returns why the new members could never become voters, or null if they can or none is added. The leader promotes
    /// them automatically, and no automatic change may put a quorum into one datacenter (rule E10). So the caller
    /// cannot accept this risk.
    /// </summary>
    public static string? SpreadLoss(Configuration current, Configuration wanted) =>
        CanBeProved(current, wanted) && QuorumSpread.LostTo(wanted, Voting(wanted)) is { } sole
            ? $"once the new member votes, {QuorumSpread.Risk(sole)}; add it as a standby, or add it as a learner and promote it with a reason (--accept-risk)"
            : null;

    /// <summary>
    /// Returns whether the change adds a joining member, and the datacenters of all joining members are known.
    /// </summary>
    private static bool CanBeProved(Configuration current, Configuration wanted) =>
        wanted.Members.Any(member => member.Role == MemberRole.Joining && current.Find(member.Id) is null)
        && !wanted.Members.Any(member => member is { Role: MemberRole.Joining, Datacenter.Length: 0 });

    private static Configuration Voting(Configuration configuration) =>
        configuration with
        {
            Members =
            [
                .. configuration.Members.Select(m =>
                    m.Role == MemberRole.Joining ? m with { Role = MemberRole.Voter } : m
                ),
            ],
        };
}
