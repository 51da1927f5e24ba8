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
    /// The level of Loom 0.9. A cluster also forms at this level if its voters differ in the newest level that they
    /// support.
    /// </summary>
    public const int First = 1;

    /// <summary>From this level on, the grant of a lease may have a deadline.</summary>
    public const int Second = 2;

    /// <summary>
    /// From this level on, a step of an index's build carries the values that the leader has computed, and a condition may
    /// test the changes of a range against the filter of a query.
    /// </summary>
    public const int Third = 3;

    /// <summary>The newest real level of this build. A new cluster starts at it.</summary>
    public const int Latest = Third;

    /// <summary>
    /// A level that no build has. Tests upgrade to it, to prove that the next upgrade will work.
    /// </summary>
    public const int Invented = Latest + 1;

    /// <summary>
    /// The environment variable that makes a process support a feature level that no release has
    /// (<see cref="Invented"/>). It is for tests, and is not a setting.
    /// </summary>
    public const string InventingVariable = "TEST_OF_LOOM_INVENTS_A_LEVEL";

    /// <summary>The newest level that this process supports. Only tests set it.</summary>
    public static int Newest { get; set; } =
        Environment.GetEnvironmentVariable(InventingVariable) is null ? Latest : Invented;

    /// <summary>
    /// Returns a hash of the messages and the golden logs that define a level after the first, or 0 for any other level.
    /// </summary>
    /// <remarks>
    /// A level may change until it is released, so its number does not prove that two builds work together. They compare
    /// this hash in their handshake. <c>LevelFingerprintTests</c> computes it, and fails if the value here is stale.
    /// </remarks>
    public static ulong FingerprintOf(int level) =>
        level switch
        {
            Second => 0x40bd86cad3fb3052,
            Third => 0xc71f9ae2e6d51243,
            _ => 0,
        };
}
