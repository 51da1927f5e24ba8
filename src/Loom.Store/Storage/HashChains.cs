using FASTER.core;

namespace Loom.Store.Storage;

/// <summary>
/// FASTER's hash of a record key. Versions before feature level 9 find records by it, and follow links between those
/// that share a hash. So those links are written as long as this member may go back to such a version (decision 0077).
/// Afterwards all keys have one hash and no record has a link: FASTER's table costs neither memory nor time.
/// </summary>
/// <param name="end">The address from which on no record has a link; <see cref="Endless"/>: they are still written.</param>
internal sealed class HashChains(long end) : IFasterEqualityComparer<StoredKey>
{
    public const long Endless = long.MaxValue;

    /// <summary>Set once, in the writer's place.</summary>
    public long End { get; set; } = end;

    public bool AreKept => End == Endless;

    /// <summary>Part of the files' format: links lead to records with the same tag and the same lowest bits.</summary>
    public static ulong HashOf(long main, int sub)
    {
        ulong z = ((ulong)main * 0x9E3779B97F4A7C15) + (uint)sub;
        z = (z ^ (z >> 30)) * 0xBF58476D1CE4E5B9;
        z = (z ^ (z >> 27)) * 0x94D049BB133111EB;
        return z ^ (z >> 31);
    }

    public bool Equals(ref StoredKey a, ref StoredKey b) => a.Main == b.Main && a.Sub == b.Sub;

    public long GetHashCode64(ref StoredKey key) => AreKept ? (long)HashOf(key.Main, key.Sub) : 0;
}
