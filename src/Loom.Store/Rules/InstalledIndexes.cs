using Loom.Store.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>Caches the indexes that each map has before the current entry. Only the applier uses it.</summary>
/// <remarks>
/// Every write of a record needs them, and they rarely change. So they are read from their keys once, and the whole
/// cache is cleared whenever a definition or state of any index is installed. The result is therefore always that of a
/// fresh read, and no outcome depends on the cache (rule T4).
/// </remarks>
internal sealed class InstalledIndexes(StagedView state)
{
    /// <summary>
    /// The size at which the cache is cleared. It needs a limit, because any key with <c>/r/</c> in it names a map.
    /// </summary>
    private const int MaxBytes = 4 << 20;

    /// <summary>Roughly the bytes that the objects of one map take, besides its indexes.</summary>
    private const int OverheadBytes = 256;

    private readonly Dictionary<ReadOnlyMemory<byte>, (IndexState[] Indexes, long Work)> byMap = new(
        KeyEquality.Instance
    );
    private long bytes;

    /// <summary>Returns the indexes of a map, given its name in UTF-8.</summary>
    public IndexState[] Of(ReadOnlyMemory<byte> map)
    {
        if (!byMap.TryGetValue(map, out (IndexState[] Indexes, long Work) known))
        {
            return Read(new MapKeys(map.ToArray()));
        }

        // A replica that has just started must read them, and both must reach the budget at the same point (rule S12).
        state.Meter.Charge(known.Work);
        return known.Indexes;
    }

    /// <summary>
    /// Clears the cache if a key may belong to the definition or state of an index. It must be called for each key
    /// whose put or delete is installed.
    /// </summary>
    public void NoteChange(ReadOnlySpan<byte> key)
    {
        if (byMap.Count > 0 && MapKeys.MayBeIndexState(key))
        {
            Forget();
        }
    }

    private IndexState[] Read(MapKeys keys)
    {
        long usedBefore = state.Meter.Used;
        List<ReadOnlyMemory<byte>> found = state.KeysBefore(keys.IndexStates);
        IndexState[] indexes = found.Count == 0 ? [] : IndexState.ReadAll(keys, found, state.Meter);
        byMap.Add(keys.Name, (indexes, state.Meter.Used - usedBefore));

        // The charge includes the objects that were made from the keys.
        bytes += OverheadBytes + keys.Name.Length + state.Meter.Used - usedBefore;
        if (bytes > MaxBytes)
        {
            Forget();
        }

        return indexes;
    }

    private void Forget()
    {
        byMap.Clear();
        bytes = 0;
    }
}
