using System.Text.Json.Serialization;

namespace Loom.Store.Records;

/// <summary>What the store knows about a map. Its JSON is a stored format (docs/embed/records.md).</summary>
/// <param name="Version">The highest version that a writer of the map has had.</param>
/// <param name="Indexes">The indexes that every writer must keep.</param>
internal sealed record MapDefinition(int Version, StoredIndex[] Indexes)
{
    public static ILoomSerializer<MapDefinition> Format { get; } =
        LoomSerializer.Json(MapDefinitionJson.Default.MapDefinition);

    public static MapDefinition Empty { get; } = new(1, []);

    public static MapDefinition Of(KeyValue pair) => Format.Read(KeyText.Of(pair.Key), pair.Value);

    public StoredIndex? Find(string name) => Array.Find(Indexes, index => index.Name == name);

    public MapDefinition Without(string name) => this with { Indexes = [.. Indexes.Where(i => i.Name != name)] };

    public MapDefinition With(StoredIndex index) => this with { Indexes = [.. Without(index.Name).Indexes, index] };
}

/// <param name="Name">The name of the index.</param>
/// <param name="Type">All that decides the form of its entries, such as <c>unique string, integer</c>.</param>
/// <param name="Build">0: every record has its entries. Otherwise it tells this first build from one after a drop.</param>
/// <param name="OptionalUntil">Until then, a writer that lacks the index takes it out of the definition. Null: it is refused.</param>
internal sealed record StoredIndex(
    string Name,
    string Type,
    long Build,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] DateTimeOffset? OptionalUntil = null
);

[JsonSourceGenerationOptions(RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(MapDefinition))]
internal sealed partial class MapDefinitionJson : JsonSerializerContext;
