using Loom.Store.Mvcc;

namespace Loom.Store.Storage;

/// <summary>
/// A record's position in the form that FASTER uses as its key (rule S1). All 16 bytes are defined, because FASTER
/// writes them to the disk as they are.
/// </summary>
internal readonly struct StoredKey(RecordKey key)
{
    public readonly long Main = key.Main;
    public readonly int Sub = key.Sub;

    /// <summary>Fills what would otherwise be padding with undefined content.</summary>
    public readonly int Zero = 0;
}
