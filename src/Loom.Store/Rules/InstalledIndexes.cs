using Loom.Store.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>
/// The indexes that each map has before the present entry. Every write of a record needs them and they rarely change, so
/// they are read from their keys once, and kept until any definition or state of an index is installed. The result is
/// therefore always what a new read would give, and no outcome depends on what is kept (T4). Only the applier uses it.
/// </summary>
internal sealed class InstalledIndexes(StagedView state)
{
    /// <summary>Any key with <c>/r/</c> in it names a map. When more than this is kept, all of it is forgotten.</summary>
    private const int MaxBytes = 4 << 20;

    /// <summary>About what the objects of one map or one index take beside their keys.</summary>
    private const int OverheadBytes = 256;

    private readonly Dictionary<ReadOnlyMemory<byte>, IndexState[]> byMap = new(KeyEquality.Instance);
    private long bytes;

    /// <param name="map">The name of a map in UTF-8.</param>
    public IndexState[] Of(ReadOnlyMemory<byte> map) =>
        byMap.TryGetValue(map, out IndexState[]? known) ? known : Read(new MapKeys(map.ToArray()));

    /// <summary>Must be called for each key whose put or delete is installed.</summary>
    public void NoteChange(ReadOnlySpan<byte> key)
    {
        if (byMap.Count > 0 && MapKeys.MayBeIndexState(key))
        {
            Forget();
        }
    }

    private IndexState[] Read(MapKeys keys)
    {
        List<ReadOnlyMemory<byte>> found = state.KeysBefore(keys.IndexStates);
        IndexState[] indexes = found.Count == 0 ? [] : IndexState.ReadAll(keys, found);
        byMap.Add(keys.Name, indexes);

        // An index holds its id as text and as bytes, and two prefixes that contain it.
        bytes +=
            OverheadBytes + keys.Name.Length + indexes.Sum(index => OverheadBytes + (5L * index.PendingPrefix.Length));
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
