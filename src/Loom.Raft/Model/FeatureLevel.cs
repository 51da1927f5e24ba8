namespace Loom.Raft.Model;

/// <summary>
/// Versions of the protocol between members, and with them of what may be in the log (0030). A member speaks a range
/// of them. <see cref="Configuration.FeatureLevel"/> is the one that all members of a cluster have agreed on: nothing
/// newer is written before.
/// </summary>
internal static class FeatureLevel
{
    /// <summary>A cluster forms at this level if its voters differ in their newest. So far it is the only one.</summary>
    public const int First = 1;

    /// <summary>A level that no release has. Tests upgrade to it, so that upgrades work before one is needed.</summary>
    public const int Invented = First + 1;

    /// <summary>A process with this variable speaks <see cref="Invented"/>. It is for tests, and is no setting.</summary>
    public const string InventingVariable = "TEST_OF_LOOM_INVENTS_A_LEVEL";

    /// <summary>The newest level that this process speaks. Only tests set it.</summary>
    public static int Newest { get; set; } =
        Environment.GetEnvironmentVariable(InventingVariable) is null ? First : Invented;
}
