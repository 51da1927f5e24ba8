using Loom.Store.Model;
using Loom.Store.Rules;

namespace Loom.Server.Cli.Revert;

/// <summary>Keeps the indexes of one map correct during a revert.</summary>
/// <remarks>
/// Only the application evaluates an index's selector. But the store keeps a list of each record's index entries, and
/// that list is in the history too. So a record comes back with the entries that it had.
/// </remarks>
internal sealed class RevertedMap
{
    private readonly MapKeys keys;
    private readonly StoreAt good;

    // The indexes whose old entries can be reused. In any other index, a record becomes pending, and the application
    // indexes it.
    private readonly List<string> reusable = [];

    private RevertedMap(MapKeys keys, StoreAt good)
    {
        this.keys = keys;
        this.good = good;
    }

    /// <summary>
    /// Whether the map had indexes at the revision that is restored, or has any now. If not, its keys are plain keys
    /// that only look like those of a map.
    /// </summary>
    public bool HasIndexes { get; private set; }

    /// <summary>
    /// Whether the application must index some of the reverted records afterwards, because the revert cannot restore
    /// their index entries.
    /// </summary>
    public bool NeedsApplication { get; private set; }

    /// <summary>
    /// The transaction with which the revert defines the map's indexes again, after a delete of the whole map has
    /// dropped them. It is null if none is needed.
    /// </summary>
    public Transaction? Definitions { get; private set; }

    public static async Task<RevertedMap> ReadAsync(MapKeys keys, StoreAt good, StoreAt now)
    {
        RevertedMap map = new(keys, good);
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

        IndexState[] before = IndexState.ReadAll(keys, oldStates.ConvertAll(state => state.Key));
        IndexState[] after = IndexState.ReadAll(keys, newStates.ConvertAll(state => state.Key));
        map.reusable.AddRange(BuiltIn(before).Intersect(BuiltIn(after)));
        map.NeedsApplication = map.reusable.Count < Math.Max(before.Length, after.Length);
        return map;
    }

    /// <summary>
    /// Returns the puts of a revert, each with the index values that its record had at the revision that is restored.
    /// </summary>
    public async Task<IEnumerable<RevertWrite>> WithEntriesAsync(RevertWrite[] puts)
    {
        // For each record, read its list of entries, and then its pending mark in each index. A mark means that the
        // list was outdated.
        KeyValue?[] found = await good.FirstKeysAsync(
            from put in puts
            let id = keys.IdOf(put.Key)
            from range in reusable
                .Select(index => KeyRange.Single(keys.Pending(index, id.Span)))
                .Prepend(KeyRange.Prefix(keys.ListPrefix(id.Span)))
            select range
        );
        return [.. puts.Zip(found.Chunk(1 + reusable.Count), (put, own) => put with { IndexedValues = ValuesOf(own) })];
    }

    private static IEnumerable<string> BuiltIn(IndexState[] indexes) =>
        indexes.Where(index => index.IsBuilt).Select(index => index.Id);

    private byte[] ValuesOf(KeyValue?[] found)
    {
        IndexList list = found[0] is { } stored ? keys.ReadList(stored.Key).List : default;
        IndexValues[] values =
        [
            .. reusable
                .Where((_, place) => found[1 + place] is null)
                .Select(index => list.Find(index) ?? new IndexValues(index, [])),
        ];
        NeedsApplication |= values.Length < reusable.Count;
        return IndexedValues.Write(IndexedWrite.Correction, values, pendingSeen: long.MaxValue);
    }
}
