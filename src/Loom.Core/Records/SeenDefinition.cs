namespace Loom.Store.Records;

/// <summary>
/// The definition of a map, as a transaction has read it. The commit holds only if it is unchanged, so the store decides
/// whether a writer knows all indexes.
/// </summary>
/// <param name="Map">The map of this process.</param>
/// <param name="Value">The stored definition. If there is none, the one that this process would store.</param>
/// <param name="Revision">The revision of the stored definition; 0: there is none.</param>
internal sealed record SeenDefinition<TKey, TValue>(MapLayout<TKey, TValue> Map, MapDefinition Value, long Revision)
{
    /// <summary>The writes of the definition that a write of a record must include. Usually there are none.</summary>
    /// <exception cref="LoomException">OutdatedMap: this process lacks a stored index.</exception>
    public Operation[] ForWrite()
    {
        RequireAllIndexes();
        return Map.Version > Value.Version || (Revision == 0 && !Map.IsPlain)
            ? Save(Value with { Version = Map.Version })
            : [];
    }

    public void RequireAllIndexes()
    {
        foreach (StoredIndex stored in Value.Indexes)
        {
            IndexLayout<TValue>? own = Map.IndexesForWrite().FirstOrDefault(index => index.Name == stored.Name);
            if (own?.Type != stored.Type)
            {
                throw TypedErrors.OtherIndex(Map.Name, stored, own?.Type);
            }
        }
    }

    /// <summary>Stores a definition. The marker has a key of its own, so that one condition protects a blind write.</summary>
    public Operation[] Save(MapDefinition next) =>
        [
            new PutOperation(Map.DefinitionKey, MapDefinition.Format.Write(next)),
            next is { Version: 1, Indexes: [] }
                ? new DeleteOperation(KeyRange.Single(Map.CheckedKey))
                : new PutOperation(Map.CheckedKey, default),
        ];
}

internal static class SeenDefinition
{
    /// <summary>
    /// All indexes of a map without records are complete. In any other map without a definition, an index waits for its
    /// rebuild, so that writers without it can go on until then.
    /// </summary>
    /// <param name="map">The map of this process.</param>
    /// <param name="reader">The transaction.</param>
    /// <param name="stored">What it has read under the key of the definition.</param>
    public static async ValueTask<SeenDefinition<TKey, TValue>> OfAsync<TKey, TValue>(
        MapLayout<TKey, TValue> map,
        Reader reader,
        KeyValue? stored
    )
    {
        if (stored is not null)
        {
            return new(map, MapDefinition.Of(stored), stored.ModRevision.Number);
        }

        IReadOnlyList<IndexLayout<TValue>> indexes = map.IndexesForWrite();
        bool isNew = indexes.Count > 0 && !await reader.HasAnyAsync(map.RecordPrefix).ConfigureAwait(false);
        return new(
            map,
            MapDefinition.Empty with
            {
                Indexes = isNew ? [.. indexes.Select(index => index.Stored(0))] : [],
            },
            0
        );
    }
}
