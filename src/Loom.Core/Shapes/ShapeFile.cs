using System.Runtime.InteropServices;
using System.Text.Json;
using Loom.Core.Model;

namespace Loom.Core.Shapes;

/// <summary>The file that carries shapes from a cluster to a test: one JSON object, with the shape of each map under its name.</summary>
internal static class ShapeFile
{
    /// <summary>Writes the pairs of a read of shapes. It is indented, so that a change shows well in a review.</summary>
    /// <exception cref="LoomException">ShapeMismatch: one of them cannot be read.</exception>
    public static byte[] Write(IEnumerable<KeyValue> shapes)
    {
        using MemoryStream file = new();
        using (Utf8JsonWriter writer = new(file, new() { Indented = true }))
        {
            writer.WriteStartObject();
            foreach (KeyValue pair in shapes)
            {
                MapShape shape = MapShape.Read(pair.Value.Span)
                    ?? throw ShapeErrors.Unreadable(PrintableKey.Escape(pair.Key));
                writer.WritePropertyName(pair.Key.Span);
                JsonSerializer.Serialize(writer, shape, ShapeJson.Default.MapShape);
            }

            writer.WriteEndObject();
        }

        return file.ToArray();
    }

    /// <summary>Parses a file. It returns null if that has no shape, or anything else, because a test with it could not fail.</summary>
    public static (string Map, MapShape Shape)[]? Read(string text)
    {
        try
        {
            JsonElement file = JsonElement.Parse(text);
            (string Map, MapShape Shape)[] all =
            [
                .. from one in file.EnumerateObject()
                let shape = MapShape.Read(JsonMarshal.GetRawUtf8Value(one.Value))
                where shape is not null
                select (one.Name, shape),
            ];
            return all.Length > 0 && all.Length == file.GetPropertyCount() ? all : null;
        }
        catch (Exception malformed) when (malformed is JsonException or InvalidOperationException)
        {
            return null;
        }
    }
}
