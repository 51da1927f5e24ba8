using Loom.Raft;
using Loom.Store.Mvcc;

namespace Loom.Store.State;

/// <summary>Works out from a state in memory how much another replica will need to load it (rule S13).</summary>
/// <remarks>
/// The header of a snapshot cannot tell that: its sums do not separate keys from values, and do not show the entries of
/// indexes. The sender has those in its memory, and measures them.
/// </remarks>
internal static class StateMemory
{
    /// <summary>A key's place in the hash table and in the tree, and in the lists by which a load sorts the keys.</summary>
    private const int KeyBytes = 40;

    /// <summary>The address of a version in the record files.</summary>
    private const int AddressBytes = 24;

    /// <summary>An old version in its key's history, in the queue of the compaction, and in the lists of a load.</summary>
    private const int OldVersionBytes = 100;

    /// <summary>Few tails are smaller, so their bytes divided by this bound the number of old indexed versions.</summary>
    private const int SmallTailBytes = 16;

    /// <summary>Returns the memory that a load of this state takes at its peak. Only the writer calls it.</summary>
    public static LoadMemory ToLoad(StateGeneration state)
    {
        KeyIndex index = state.Index;
        double perKey = KeyBytes + ((double)index.UsedBytes / Math.Max(1, index.KeyCount));

        // Compacted keys stay in the index until they are trimmed, but a snapshot has only keys with a version.
        long deletedKeys = Math.Clamp(index.KeyCount - index.LiveKeys, 0, state.HistoryVersions);
        double live = (index.LiveKeys * (perKey + AddressBytes)) + state.LeaseBytes + state.Catalog.Bytes;
        double history =
            (deletedKeys * perKey) + (state.HistoryVersions * (OldVersionBytes + AddressBytes)) + index.OldTails.Bytes;

        // Even an observer must load the history of indexed maps (rule X6).
        double indexed = index.OldTails.Bytes / SmallTailBytes * (OldVersionBytes + AddressBytes + SmallTailBytes);
        return new((long)(live + history), (long)history, (long)Math.Max(0, history - indexed));
    }
}
