using System.Text;

namespace Loom.Store.Model;

/// <summary>An index as the store has it: its definition and the keys beside it (<see cref="MapKeys"/>).</summary>
/// <param name="Id">Its <see cref="IndexDefinition.Id"/>.</param>
/// <param name="Definition">The definition, or null if its stored value is damaged.</param>
/// <param name="Created">The revision that defined the index. An index that is dropped and defined again gets a new
/// one.</param>
internal sealed record StoredIndex(string Id, IndexDefinition? Definition, Revision Created)
{
    public string Name => IndexDefinition.NameOf(Id);

    /// <summary>Whether every record has its entries.</summary>
    public bool IsBuilt { get; init; }

    /// <summary>Why the last build of the index failed, or null.</summary>
    public string? Problem { get; init; }

    /// <summary>A text that says which records share a value although the index is unique, or null.</summary>
    public string? Duplicates { get; init; }

    /// <summary>Parses the stored indexes of a map.</summary>
    /// <param name="map">The map.</param>
    /// <param name="pairs">All keys of <see cref="MapKeys.IndexStates"/>, with their values.</param>
    public static StoredIndex[] ReadAll(MapKeys map, IReadOnlyList<KeyValue> pairs)
    {
        ILookup<(string Index, string State), KeyValue> byState = pairs.ToLookup(pair => map.ReadState(pair.Key.Span));
        return
        [
            .. byState
                .Where(one => one.Key.State == "" && IndexDefinition.IsId(one.Key.Index))
                .Select(one => Read(one.Key.Index, one.First())),
        ];

        StoredIndex Read(string id, KeyValue definition) =>
            new(id, IndexDefinition.Read(definition.Value.Span), definition.CreateRevision)
            {
                IsBuilt = byState.Contains((id, MapKeys.Built)),
                Problem = Text(id, MapKeys.Problem),
                Duplicates = Text(id, MapKeys.Duplicates),
            };

        string? Text(string id, string state) =>
            byState[(id, state)].Select(pair => Encoding.UTF8.GetString(pair.Value.Span)).FirstOrDefault();
    }
}
