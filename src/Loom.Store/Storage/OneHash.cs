using FASTER.core;

namespace Loom.Store.Storage;

/// <summary>
/// Gives all keys one hash. <see cref="RecordAddresses"/> finds the records, so FASTER's table needs neither memory nor
/// time (decision 0005).
/// </summary>
internal sealed class OneHash : IFasterEqualityComparer<StoredKey>
{
    public bool Equals(ref StoredKey a, ref StoredKey b) => a.Main == b.Main && a.Sub == b.Sub;

    public long GetHashCode64(ref StoredKey key) => 0;
}
