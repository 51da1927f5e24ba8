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
    public static Configuration Settle(Configuration current, Configuration wanted)
    {
        Member[] gone = [.. Owners(current).ExceptBy(Owners(wanted).Select(m => m.Id), m => m.Id)];
        Member[] heirs =
        [
            .. wanted
                .Members.Where(m => m.IsStandIn)
                .OrderByDescending(m => gone.Any(owner => owner.Datacenter == m.Datacenter))
                .Take(Owners(current).Count() - Owners(wanted).Count()),
        ];
        return wanted with
        {
            Members = [.. wanted.Members.Select(m => heirs.Contains(m) ? m with { IsStandIn = false } : m)],
        };
    }

    private static IEnumerable<Member> Owners(Configuration configuration) =>
        configuration.Members.Where(m => m is { Role: MemberRole.Voter or MemberRole.Suspended, IsStandIn: false });
}
