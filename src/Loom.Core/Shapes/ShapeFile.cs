using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using Loom.Core.Model;

namespace Loom.Core.Shapes;

/// <summary>What a <see cref="ShapeFile"/> says about one map.</summary>
/// <param name="Shape">Its shape, or null if it has only indexes.</param>
/// <param name="Indexes">The definitions of its indexes, by their ids.</param>
internal sealed record SavedMap(MapShape? Shape, IReadOnlyDictionary<string, IndexDefinition> Indexes);

/// <summary>
/// The file that carries shapes and indexes from a cluster to a test: one JSON object, with a <see cref="SavedMap"/> under the
/// name of each map. It has nothing that changes without a deployment, so a team can commit it.
/// </summary>
internal static class ShapeFile
{
    /// <summary>A definition may have 256 levels, and the file puts three around it.</summary>
    private const int MaxDepth = 260;

    /// <summary>Writes the pairs of two reads of the catalog. It is indented, so that a change shows well in a review.</summary>
    /// <exception cref="LoomException">ShapeMismatch: one of the shapes cannot be read.</exception>
    public static byte[] Write(IEnumerable<KeyValue> shapes, IEnumerable<KeyValue> indexes)
    {
        Dictionary<string, KeyValue> shapeOf = shapes.ToDictionary(NameOf);
        ILookup<string, StoredIndex> indexesOf = indexes.ToLookup(NameOf, StoredIndex.Read);
        using MemoryStream file = new();
        using (Utf8JsonWriter writer = new(file, new() { Indented = true }))
        {
            writer.WriteStartObject();
            foreach (string map in shapeOf.Keys.Union(indexesOf.Select(one => one.Key)).Order(StringComparer.Ordinal))
            {
                writer.WriteStartObject(map);
                if (shapeOf.TryGetValue(map, out KeyValue? pair))
                {
                    WriteShape(writer, pair);
                }

                WriteIndexes(writer, indexesOf[map]);
                writer.WriteEndObject();
            }

            writer.WriteEndObject();
        }

        return file.ToArray();
    }

    /// <summary>Parses a file. It returns null if that has no map, or anything else, because a test with it could not fail.</summary>
    public static Dictionary<string, SavedMap>? Read(string text)
    {
        try
        {
            Dictionary<string, SavedMap> maps = JsonElement
                .Parse(text, new() { MaxDepth = MaxDepth })
                .EnumerateObject()
                .ToDictionary(one => one.Name, one => ReadMap(one.Value));
            return maps.Count > 0 ? maps : null;
        }
        catch (Exception malformed)
            when (malformed is JsonException or InvalidOperationException or KeyNotFoundException or ArgumentException)
        {
            return null;
        }
    }

    private static string NameOf(KeyValue pair) => Encoding.UTF8.GetString(pair.Key.Span);

    private static void WriteShape(Utf8JsonWriter writer, KeyValue pair)
    {
        MapShape shape = MapShape.Read(pair.Value.Span) ?? throw ShapeErrors.Unreadable(PrintableKey.Escape(pair.Key));
        writer.WritePropertyName(nameof(SavedMap.Shape));
        JsonSerializer.Serialize(writer, shape, ShapeJson.Default.MapShape);
    }

    private static void WriteIndexes(Utf8JsonWriter writer, IEnumerable<StoredIndex> indexes)
    {
        writer.WriteStartObject(nameof(SavedMap.Indexes));
        foreach (StoredIndex index in indexes.OrderBy(one => one.Id, StringComparer.Ordinal))
        {
            writer.WritePropertyName(index.Id);
            JsonElement.Parse(index.Definition.Write(), new() { MaxDepth = MaxDepth }).WriteTo(writer);
        }

        writer.WriteEndObject();
    }

    private static SavedMap ReadMap(JsonElement map)
    {
        MapShape? shape = map.TryGetProperty(nameof(SavedMap.Shape), out JsonElement saved)
            ? MapShape.Read(JsonMarshal.GetRawUtf8Value(saved)) ?? throw new JsonException()
            : null;
        Dictionary<string, IndexDefinition> indexes = map.GetProperty(nameof(SavedMap.Indexes))
            .EnumerateObject()
            .ToDictionary(
                one => one.Name,
                one => IndexDefinition.Read(JsonMarshal.GetRawUtf8Value(one.Value)) ?? throw new JsonException()
            );
        return new(shape, indexes);
    }
}
