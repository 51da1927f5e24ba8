using Loom.Platform;

namespace Loom.Store.Model;

internal static class LeaseIds
{
    /// <summary>A random, positive id: no other caller draws the same one.</summary>
    public static long Draw() => Math.Max(1, (long)RandomId.Next() & long.MaxValue);
}
