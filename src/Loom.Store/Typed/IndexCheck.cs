namespace Loom.Store.Typed;

/// <summary>Keeps a query from reading an index that lacks records, or that counts stale entries.</summary>
internal static class IndexCheck
{
    private const int FirstStep = 256;

    /// <exception cref="LoomException">IndexNotBuilt. OutdatedMap: the stored index has another type.</exception>
    public static void Require<TKey, TValue>(
        MapLayout<TKey, TValue> map,
        IndexLayout<TValue> index,
        Reader reader,
        long revision,
        CancellationToken ct
    )
    {
        KeyValue? definition = reader.GetAt(map.DefinitionKey, revision);
        StoredIndex? stored = definition is null ? null : MapDefinition.Of(definition).Find(index.Name);
        if (stored is not null && stored.Type != index.Type)
        {
            throw TypedErrors.OtherIndex(map.Name, stored, index.Type);
        }

        // Entries without a definition are from a build of Loom that stored none. The next write stores that index.
        bool isBuilt = definition is null ? reader.HasAny(index.Prefix, revision) : stored is { Build: 0 };
        if (!isBuilt && !Agrees(map, index, reader, revision, ct))
        {
            throw TypedErrors.NotBuilt(map.Name, index.Name);
        }
    }

    /// <summary>An index that was never built may still be right: the map is empty, or no older record has a value.</summary>
    private static bool Agrees<TKey, TValue>(
        MapLayout<TKey, TValue> map,
        IndexLayout<TValue> index,
        Reader reader,
        long revision,
        CancellationToken ct
    )
    {
        long entries = 0;
        foreach (KeyValue record in Scan.Pairs(reader, KeyText.Prefix(map.RecordPrefix), revision, false, FirstStep))
        {
            ct.ThrowIfCancellationRequested();
            string id = map.IdOf(record);
            foreach (string entry in index.EntriesOfStored(id, map.ReadValue(reader, id, record, revision)))
            {
                if (reader.GetAt(KeyText.Bytes(entry), revision) is not { } found || KeyText.Of(found.Value) != id)
                {
                    return false;
                }

                entries++;
            }
        }

        RangeQuery all = new(KeyText.Prefix(index.Prefix)) { Revision = new Revision(revision), CountOnly = true };
        return reader.Range(all).Count == entries;
    }
}
