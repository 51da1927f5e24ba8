namespace Loom.Raft.Topology;

/// <summary>
/// The proof for members that are added to become voters by themselves (E7). Their votes come later, when no caller is
/// there to be asked. So they count when they are added: a fourth voter beside another one lets a datacenter stop writes.
/// </summary>
internal static class JoiningProof
{
    /// <param name="current">The configuration in force.</param>
    /// <param name="change">The change. One that is refused for another reason is not judged here.</param>
    /// <param name="missing">Voters that cannot be counted on now.</param>
    /// <exception cref="MembershipRefusedException">Less could be lost once they vote, and no reason is given.</exception>
    public static void Require(Configuration current, MembershipChange change, IReadOnlyCollection<MemberId> missing)
    {
        if (
            !string.IsNullOrWhiteSpace(change.AcceptRisk)
            || current.IsJoint
            || !change.Steps.Any(step => step.Role == MemberRole.Joining && current.Find(step.Id) is null)
            || new MembershipPlan(current, static _ => true).Apply(change).Wanted is not { } wanted
            || wanted.Members.Any(member => member is { Role: MemberRole.Joining, Datacenter.Length: 0 })
        )
        {
            return;
        }

        // A risk that was accepted for a member that still joins is not asked about again.
        Configuration then = Voting(wanted);
        ChangeProof proof = new(current, then, missing);
        if (proof.ToleratesLess && new ChangeProof(Voting(current), then, missing).ToleratesLess)
        {
            throw new MembershipRefusedException(
                MembershipRefusal.LessTolerance,
                $"once the new member votes, less may be lost: {proof.Difference}; add it as a standby, or add several as learners and promote them in one step; or {ChangeProof.WayToAccept}"
            );
        }
    }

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
