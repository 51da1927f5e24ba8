namespace Loom.Store.Records;

/// <summary>
/// The definition of a map, as a transaction has read it. The commit holds only if it is unchanged, so the store decides
/// whether a writer knows all indexes.
/// </summary>
/// <param name="Map">The map of this process.</param>
/// <param name="Value">The stored definition. If there is none, the one that this process would store.</param>
/// <param name="Revision">The revision of the stored definition; 0: there is none.</param>
/// <param name="Time">The date of the store.</param>
internal sealed record SeenDefinition<TKey, TValue>(
    MapLayout<TKey, TValue> Map,
    MapDefinition Value,
    long Revision,
    TimeProvider Time
)
{
    /// <summary>The writes of the definition that a write of a record must include. Usually there are none.</summary>
    /// <exception cref="LoomException">OutdatedMap: this process lacks a stored index.</exception>
    public Operation[] ForWrite()
    {
        StoredIndex[] kept = KeptIndexes();
        return Map.Version > Value.Version || kept.Length < Value.Indexes.Length || (Revision == 0 && !Map.IsPlain)
            ? Save(new MapDefinition(Math.Max(Map.Version, Value.Version), kept))
            : [];
    }

    /// <summary>The stored indexes that stay complete when this process writes.</summary>
    /// <exception cref="LoomException">OutdatedMap: this process lacks one that is not optional.</exception>
    public StoredIndex[] KeptIndexes() => Array.FindAll(Value.Indexes, stored =>
        {
            IndexLayout<TValue>? own = Map.IndexesForWrite().FirstOrDefault(index => index.Name == stored.Name);
            return own?.Type == stored.Type || (own is null && Time.GetUtcNow() < stored.OptionalUntil)
                ? own is not null
                : throw TypedErrors.OtherIndex(Map.Name, stored, own?.Type);
        });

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
    /// The first writer of a map may be the first new server of a deployment. So long, older servers may still write.
    /// Later, a writer without an index is a mistake, and must not take that index from all others.
    /// </summary>
    private static readonly TimeSpan LongestDeployment = TimeSpan.FromDays(7);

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
        TimeProvider time = reader.Store.Time;
        if (stored is not null)
        {
            return new(map, MapDefinition.Of(stored), stored.ModRevision.Number, time);
        }

        IReadOnlyList<IndexLayout<TValue>> indexes = map.IndexesForWrite();
        bool isNew = indexes.Count > 0 && !await reader.HasAnyAsync(map.RecordPrefix).ConfigureAwait(false);
        DateTimeOffset until = time.GetUtcNow() + LongestDeployment;
        StoredIndex[] complete = isNew
            ? [.. indexes.Select(index => index.Stored(0) with { OptionalUntil = until })]
            : [];
        return new(map, MapDefinition.Empty with { Indexes = complete }, 0, time);
    }
}
