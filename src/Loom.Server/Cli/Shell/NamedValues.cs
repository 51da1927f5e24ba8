using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;

namespace Loom.Server.Cli.Shell;

/// <summary>
/// A JSON object whose property names are data. It is not a dictionary, because a name may occur twice.
/// </summary>
[JsonConverter(typeof(Converter))]
internal sealed record NamedValues(IEnumerable<(string Name, JsonValue Value)> Items)
{
    internal sealed class Converter : JsonConverter<NamedValues>
    {
        public override NamedValues Read(ref Utf8JsonReader reader, Type type, JsonSerializerOptions options) =>
            throw new NotSupportedException("The command line does not read its own output.");

        public override void Write(Utf8JsonWriter writer, NamedValues values, JsonSerializerOptions options)
        {
            writer.WriteStartObject();
            foreach ((string name, JsonValue value) in values.Items)
            {
                writer.WritePropertyName(name);
                value.WriteTo(writer);
            }

            writer.WriteEndObject();
        }
    }
}
