using Loom.Platform;

namespace Loom.Store.Model;

/// <summary>Creates the ids of leases.</summary>
internal static class LeaseIds
{
    /// <summary>
    /// Returns a random positive id. It has 63 bits, so in practice no other caller draws the same one.
    /// </summary>
    public static long Draw() => Math.Max(1, (long)RandomId.Next() & long.MaxValue);
}
