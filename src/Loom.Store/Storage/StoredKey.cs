using Loom.Store.Mvcc;

namespace Loom.Store.Storage;

/// <summary>
/// A record key as FASTER keeps it: 16 bytes, none undefined, because FASTER writes them to the disk as they are (S1).
/// </summary>
internal readonly struct StoredKey(RecordKey key)
{
    public readonly long Main = key.Main;
    public readonly int Sub = key.Sub;

    /// <summary>Occupies what would be padding.</summary>
    public readonly int Zero = 0;
}
