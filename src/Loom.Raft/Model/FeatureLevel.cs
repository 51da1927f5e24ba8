namespace Loom.Raft.Model;

/// <summary>
/// The versions of the protocol between members, which also decide what may be written to the log (decision 0030).
/// </summary>
/// <remarks>
/// Each member supports a range of levels. <see cref="Configuration.FeatureLevel"/> is the level on which all members
/// of a cluster have agreed, and no member writes anything that needs a higher one.
/// </remarks>
internal static class FeatureLevel
{
    /// <summary>
    /// The lowest level, and so far the only real one. A cluster forms at this level if its voters differ in the newest
    /// level that they support.
    /// </summary>
    public const int First = 1;

    /// <summary>
    /// A level that no release has. Tests upgrade to it, to prove that upgrades work before a real one is needed.
    /// </summary>
    public const int Invented = First + 1;

    /// <summary>
    /// The environment variable that makes a process support a feature level that no release has
    /// (<see cref="Invented"/>). It is for tests, and is not a setting.
    /// </summary>
    public const string InventingVariable = "TEST_OF_LOOM_INVENTS_A_LEVEL";

    /// <summary>The newest level that this process supports. Only tests set it.</summary>
    public static int Newest { get; set; } =
        Environment.GetEnvironmentVariable(InventingVariable) is null ? First : Invented;
}
