using Loom.Store.Model;
using Loom.Store.Rules;

namespace Loom.Server.Cli.Revert;

/// <summary>The indexes of one map during a revert. The store indexes each record that comes back.</summary>
internal sealed class RevertedMap(MapKeys keys)
{
    private StoredIndex[] indexes = [];

    /// <summary>
    /// Whether the map had indexes at the revision that is restored, or has any now. If not, its keys are plain keys
    /// that only look like those of a map.
    /// </summary>
    public bool HasIndexes { get; private set; }

    /// <summary>
    /// The transaction with which the revert defines the map's indexes again, after a delete of the whole map has
    /// dropped them. It is null if none is needed.
    /// </summary>
    public Transaction? Definitions { get; private set; }

    public static async Task<RevertedMap> ReadAsync(MapKeys keys, StoreAt good, StoreAt now)
    {
        RevertedMap map = new(keys);
        List<KeyValue> oldStates = await good.ScanAsync(keys.IndexStates).ToListAsync();
        List<KeyValue> newStates = await now.ScanAsync(keys.IndexStates).ToListAsync();
        map.HasIndexes = oldStates.Count + newStates.Count > 0;

        // Restore the definitions only if the map is empty now. An index of a map without records counts as built. With
        // records it would not be built, so the application must define it.
        if (oldStates.Count > 0 && newStates.Count == 0 && await now.FirstKeysAsync([keys.Records]) is [null])
        {
            newStates = oldStates;
            map.Definitions = new Transaction(
                [Conditions.CreateRevision(keys.Records) == 0, Conditions.CreateRevision(keys.IndexStates) == 0],
                [.. oldStates.Select(state => new PutOperation(state.Key, state.Value))],
                []
            );
        }

        map.indexes = StoredIndex.ReadAll(keys, newStates);
        return map;
    }

    /// <summary>
    /// Returns the most that a put's index entries add. The store measures them for each write, but a revert must know
    /// before its first write whether all will fit. Each value may become an entry, and is also in the record's list.
    /// </summary>
    public long BytesOfEntries(PutOperation put)
    {
        long ofKey = SpaceCost.PutOverheadBytes + put.Key.Length;
        long bytes = ofKey;
        foreach (StoredIndex index in indexes)
        {
            ReadOnlyMemory<byte>[] values = index.Definition?.ValuesOf(keys.IdOf(put.Key).Span, put.Value, out _) ?? [];
            bytes += values.Sum(value => ofKey + (2 * (index.Id.Length + value.Length)));
        }

        return bytes;
    }
}
