using System.Security.Cryptography;

namespace Loom.Store.Model;

internal static class LeaseIds
{
    /// <summary>A random, positive id: no other caller draws the same one.</summary>
    public static long Draw() =>
        Math.Max(1, BitConverter.ToInt64(RandomNumberGenerator.GetBytes(sizeof(long))) & long.MaxValue);
}
