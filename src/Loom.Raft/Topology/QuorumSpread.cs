namespace Loom.Raft.Topology;

/// <summary>
/// Checks whether each acknowledged write is stored in at least two datacenters (rule E10).
/// <see cref="PlacementProof"/> says whether the cluster can go on after a loss. This class says whether the loss of
/// one datacenter can destroy acknowledged writes.
/// </summary>
internal static class QuorumSpread
{
    /// <summary>
    /// Returns the datacenter whose voters could acknowledge writes alone after a change, if none could before it, and
    /// otherwise null. A cluster whose members name no datacenters is promised nothing, and always gets null.
    /// </summary>
    public static string? LostTo(Configuration current, Configuration wanted) =>
        SoleDatacenter(current) is null && current.Members.Any(member => member.Datacenter != member.Name)
            ? SoleDatacenter(wanted)
            : null;

    /// <summary>
    /// Returns the datacenter whose voters are a quorum by themselves, or null if each write is stored in two
    /// datacenters.
    /// </summary>
    public static string? SoleDatacenter(Configuration configuration)
    {
        LossSearch losses = new(configuration);
        return Datacenters
            .Of(configuration)
            .FirstOrDefault(datacenter =>
                datacenter.Voters > 0
                && losses.Survives(configuration.Members.Except(datacenter.Members).Select(m => m.Id))
            )
            ?.Name;
    }

    /// <summary>Returns the text for a refusal that explains the risk of a quorum in one datacenter.</summary>
    public static string Risk(string datacenter) =>
        $"the voters of datacenter {datacenter} could acknowledge writes alone, and its loss would take these writes";
}
