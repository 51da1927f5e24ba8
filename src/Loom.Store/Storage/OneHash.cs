using FASTER.core;

namespace Loom.Store.Storage;

/// <summary>
/// A comparer that gives all of FASTER's keys the same hash. Loom finds records through <see cref="RecordAddresses"/>,
/// so FASTER's own hash table should cost neither memory nor time (decision 0005).
/// </summary>
internal sealed class OneHash : IFasterEqualityComparer<StoredKey>
{
    public bool Equals(ref StoredKey a, ref StoredKey b) => a.Main == b.Main && a.Sub == b.Sub;

    public long GetHashCode64(ref StoredKey key) => 0;
}
