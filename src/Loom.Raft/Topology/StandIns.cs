namespace Loom.Raft.Topology;

/// <summary>Keeps the marks of the <see cref="Autopilot"/> true when a member gives up its own vote for good.</summary>
internal static class StandIns
{
    /// <summary>
    /// For each own vote that the cluster loses, one stand-in keeps its vote for good, one of the same datacenter first.
    /// Otherwise the autopilot would later leave fewer voters than the operator has seen and agreed to.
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
