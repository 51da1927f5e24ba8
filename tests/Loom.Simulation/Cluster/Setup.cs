using Loom.Raft.Model;
using Loom.Raft.Transport;

namespace Loom.Simulation.Cluster;

/// <summary>How an operator starts a member (0028, 0030).</summary>
/// <param name="ListensAt">Where it is reached.</param>
/// <param name="Says">Where it says that it is reached: a typing mistake is possible.</param>
/// <param name="Speaks">The version of Loom.</param>
internal sealed record Setup(string ListensAt, string Says, ProtocolRange Speaks)
{
    /// <summary>Of a version that knows the first feature level only.</summary>
    public static ProtocolRange OldVersion { get; } = new(FeatureLevel.First, FeatureLevel.First);

    /// <summary>All other members speak the invented level, so that the simulator has upgrades.</summary>
    [System.Runtime.CompilerServices.ModuleInitializer]
    internal static void InventNextLevel() => FeatureLevel.Newest = FeatureLevel.Invented;

    public bool IsOld => Speaks == OldVersion;

    public Setup Mended => new(ListensAt, ListensAt, ProtocolRange.Own);
}
