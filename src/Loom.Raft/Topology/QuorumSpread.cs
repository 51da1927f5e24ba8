namespace Loom.Raft.Topology;

/// <summary>
/// Where a write lies (E10). <see cref="PlacementProof"/> says which members can go on after a loss. This says whether the
/// loss of one datacenter can take acknowledged writes with it.
/// </summary>
internal static class QuorumSpread
{
    /// <summary>
    /// The datacenter whose voters could acknowledge writes alone after a change, where none could before; else null.
    /// Members that name no datacenter are promised nothing about datacenters.
    /// </summary>
    public static string? LostTo(Configuration current, Configuration wanted) =>
        SoleDatacenter(current) is null && current.Members.Any(member => member.Datacenter != member.Name)
            ? SoleDatacenter(wanted)
            : null;

    /// <summary>The datacenter whose voters are a quorum by themselves; null: each write lies in two datacenters.</summary>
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

    /// <summary>What is at stake, for a refusal.</summary>
    public static string Risk(string datacenter) =>
        $"the voters of datacenter {datacenter} could acknowledge writes alone, and its loss would take these writes";
}
