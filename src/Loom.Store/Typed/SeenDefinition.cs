using static Loom.Store.Conditions;

namespace Loom.Store.Typed;

/// <summary>
/// The definition of a map as this replica has it. Each transaction from here has the condition that it is unchanged,
/// so the store decides whether a writer knows all indexes.
/// </summary>
internal sealed class SeenDefinition<TKey, TValue>
{
    private readonly MapLayout<TKey, TValue> map;
    private readonly KeyValue? pair;
    private readonly List<Compare> conditions;

    public SeenDefinition(MapLayout<TKey, TValue> map, Reader reader)
    {
        this.map = map;
        pair = reader.Get(map.DefinitionKey);
        conditions = [Unchanged];
        Value = pair is null ? First(reader) : MapDefinition.Of(pair);
    }

    /// <summary>The stored definition. If there is none, the one that this process would store.</summary>
    public MapDefinition Value { get; }

    /// <summary>The revision of the stored definition; 0: there is none.</summary>
    public long Revision => pair?.ModRevision.Number ?? 0;

    public Compare Unchanged => ModRevision(map.DefinitionKey) == Revision;

    /// <summary>What a write of a record must include: its conditions, and the definition if this write changes it.</summary>
    /// <exception cref="LoomException">OutdatedMap: this process lacks a stored index.</exception>
    public Transaction ForWrite()
    {
        RequireAllIndexes();
        return map.Version > Value.Version || (pair is null && !map.IsPlain)
            ? Save(Value with { Version = map.Version })
            : new Transaction(conditions, [], []);
    }

    public void RequireAllIndexes()
    {
        foreach (StoredIndex stored in Value.Indexes)
        {
            IndexLayout<TValue>? own = map.IndexesForWrite().FirstOrDefault(index => index.Name == stored.Name);
            if (own?.Type != stored.Type)
            {
                throw TypedErrors.OtherIndex(map.Name, stored, own?.Type);
            }
        }
    }

    /// <summary>Stores a definition. The marker has a key of its own, so that one condition protects a blind write.</summary>
    public Transaction Save(MapDefinition next) =>
        new(
            conditions,
            [
                new PutOperation(map.DefinitionKey, MapDefinition.Format.Write(next)),
                next is { Version: 1, Indexes: [] }
                    ? new DeleteOperation(KeyRange.Single(map.CheckedKey))
                    : new PutOperation(map.CheckedKey, default),
            ],
            []
        );

    /// <summary>
    /// All indexes of a map without records are complete. So is one with entries: a build of Loom that stored no
    /// definitions has kept it. Any other index waits for its rebuild, so that older writers can go on until then.
    /// </summary>
    private MapDefinition First(Reader reader)
    {
        IReadOnlyList<IndexLayout<TValue>> indexes = map.IndexesForWrite();
        bool isNew = indexes.Count > 0 && !reader.HasAny(map.RecordPrefix);
        if (isNew)
        {
            conditions.Add(CreateRevision(KeyText.Prefix(map.RecordPrefix)) == 0);
        }

        return MapDefinition.Empty with
        {
            Indexes =
            [
                .. indexes.Where(index => isNew || reader.HasAny(index.Prefix)).Select(index => index.Stored(0)),
            ],
        };
    }
}
