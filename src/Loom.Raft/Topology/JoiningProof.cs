namespace Loom.Raft.Topology;

/// <summary>
/// The proof for members that are added to become voters by themselves (E7). Their votes come later, when no caller is
/// there to be asked. So they count when they are added: a fourth voter beside another one lets a datacenter stop writes.
/// </summary>
internal static class JoiningProof
{
    /// <summary>Why less could be lost once the new members vote; null: as much may be lost, or none is added.</summary>
    /// <param name="current">The configuration in force.</param>
    /// <param name="wanted">The members after the change.</param>
    /// <param name="missing">Members that cannot be counted on now.</param>
    public static string? Loss(Configuration current, Configuration wanted, IReadOnlyCollection<MemberId> missing)
    {
        if (!CanBeProved(current, wanted))
        {
            return null;
        }

        // A member that still joins gets its vote only when it is there.
        MemberId[] away = [.. missing.Where(id => current.Find(id)?.Role == MemberRole.Voter)];

        // A risk that was accepted for a member that still joins is not asked about again.
        Configuration then = Voting(wanted);
        ChangeProof proof = new(current, then, away);
        return proof.ToleratesLess && new ChangeProof(Voting(current), then, away).ToleratesLess
            ? $"once the new member votes, less may be lost: {proof.Difference}; add it as a standby, or add several as learners and promote them in one step; or {ChangeProof.WayToAccept}"
            : null;
    }

    /// <summary>
    /// Why the new members could never vote; null: they can, or none is added. The leader promotes them by itself, and
    /// nothing that it does by itself may put a quorum into one datacenter (E10). So no reason helps here.
    /// </summary>
    public static string? SpreadLoss(Configuration current, Configuration wanted) =>
        CanBeProved(current, wanted) && QuorumSpread.LostTo(wanted, Voting(wanted)) is { } sole
            ? $"once the new member votes, {QuorumSpread.Risk(sole)}; add it as a standby, or add it as a learner and promote it with a reason (--accept-risk)"
            : null;

    /// <summary>A member is added to become a voter, and the places of all such members are known.</summary>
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
