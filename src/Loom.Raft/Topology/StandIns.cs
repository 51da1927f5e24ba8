namespace Loom.Raft.Topology;

/// <summary>
/// Keeps the stand-in marks of the <see cref="Autopilot"/> correct when a member gives up its own vote permanently. A
/// stand-in is a standby that holds a vote only until a failure is over.
/// </summary>
internal static class StandIns
{
    /// <summary>
    /// Returns <paramref name="wanted"/> with one stand-in made a permanent voter for each permanent vote that the
    /// change takes away, preferably one in the same datacenter. Otherwise the autopilot would later leave fewer voters
    /// than the operator has seen and agreed to.
    /// </summary>
    /// <remarks>
    /// If that datacenter has no stand-in, the vote goes to the datacenter with the fewest permanent votes. With two of
    /// three permanent votes in one datacenter, the other stand-ins could never safely give their votes back.
    /// </remarks>
    public static Configuration Settle(Configuration current, Configuration wanted)
    {
        Configuration settled = wanted;
        while (Owners(settled).Count() < Owners(current).Count() && BestStandIn(current, settled) is { } best)
        {
            settled = settled with
            {
                Members = [.. settled.Members.Select(m => m.Id == best.Id ? m with { IsStandIn = false } : m)],
            };
        }

        return settled;
    }

    private static Member? BestStandIn(Configuration before, Configuration after) =>
        after
            .Members.Where(m => m.IsStandIn)
            .OrderByDescending(m => PermanentVotes(after, m.Datacenter) < PermanentVotes(before, m.Datacenter))
            .ThenBy(m => PermanentVotes(after, m.Datacenter))
            .FirstOrDefault();

    private static int PermanentVotes(Configuration configuration, string datacenter) =>
        Owners(configuration).Count(m => m.Datacenter == datacenter);

    private static IEnumerable<Member> Owners(Configuration configuration) =>
        configuration.Members.Where(m => m is { Role: MemberRole.Voter or MemberRole.Suspended, IsStandIn: false });
}
