using Loom.Store.Model;
using Loom.Store.Rules;

namespace Loom.Server.Cli.Revert;

/// <summary>
/// Keeps the indexes of one map right. Only the application can run a selector. But the store has a list of each record's
/// entries, and that list is in the history too. So a record comes back with the entries that it had.
/// </summary>
internal sealed class RevertedMap
{
    private readonly MapKeys keys;
    private readonly StoreAt good;

    // The indexes whose entries of the past can be used. In any other, a record becomes pending, and the application indexes it.
    private readonly List<string> reusable = [];

    private RevertedMap(MapKeys keys, StoreAt good) => (this.keys, this.good) = (keys, good);

    /// <summary>Whether it had or has indexes. If not, its keys are plain keys that only look like those of a map.</summary>
    public bool HasIndexes { get; private set; }

    /// <summary>Whether the application must index some of the records afterwards.</summary>
    public bool NeedsApplication { get; private set; }

    /// <summary>The write that defines the indexes again, which a delete of the whole map has dropped. It is null if none is needed.</summary>
    public Transaction? Definitions { get; private set; }

    public static async Task<RevertedMap> ReadAsync(MapKeys keys, StoreAt good, StoreAt now)
    {
        RevertedMap map = new(keys, good);
        List<KeyValue> oldStates = await good.ScanAsync(keys.IndexStates).ToListAsync();
        List<KeyValue> newStates = await now.ScanAsync(keys.IndexStates).ToListAsync();
        map.HasIndexes = oldStates.Count + newStates.Count > 0;

        // An index of a map without records is built. Beside records it would not be, so the application must define it then.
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

    /// <summary>Gives the puts of some records the values that those had in the indexes.</summary>
    public async Task<IEnumerable<RevertWrite>> WithEntriesAsync(RevertWrite[] puts)
    {
        // For each record its list, and then its mark in each index, which says that the list was outdated.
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
