namespace Loom.Store.Records;

/// <summary>Keeps a query from reading an index that lacks records, or that counts stale entries.</summary>
internal static class IndexCheck
{
    /// <exception cref="LoomException">IndexNotBuilt. OutdatedMap: the stored index has another type.</exception>
    public static async ValueTask RequireAsync<TKey, TValue>(
        MapLayout<TKey, TValue> map,
        IndexLayout<TValue> index,
        Reader reader,
        KeyValue? definition,
        Revision at,
        CancellationToken ct
    )
    {
        StoredIndex? stored = definition is null ? null : MapDefinition.Of(definition).Find(index.Name);
        if (stored is not null && stored.Type != index.Type)
        {
            throw TypedErrors.OtherIndex(map.Name, stored, index.Type);
        }

        if (stored is { Build: 0 })
        {
            return;
        }

        // Only all records could tell whether such an index is right. So it serves an empty map, and no other.
        RangeQuery records = new(KeyText.Prefix(map.RecordPrefix))
        {
            Revision = at,
            Limit = 1,
            KeysOnly = true,
        };
        RangeResult[] found = await reader
            .RangesAsync([records, records with { Range = KeyText.Prefix(index.Prefix) }], ReadConsistency.Local, ct)
            .ConfigureAwait(false);
        if (found.Any(some => some.KeyValues.Count > 0))
        {
            throw TypedErrors.NotBuilt(map.Name, index.Name);
        }
    }
}
