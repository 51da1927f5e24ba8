using System.Buffers;
using System.Text;
using System.Text.Json;
using Loom.EntityFrameworkCore.Tables;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Storage.Json;

namespace Loom.EntityFrameworkCore.Copying;

/// <summary>Rewrites the document of a <c>ToJson</c> column for the target. Members that a model lacks stay as they are.</summary>
/// <remarks>Each provider has its own JSON for some types. SQLite writes a decimal as a string, and bytes as hex.</remarks>
internal sealed class DocumentConversion(ValueConversion values)
{
    private delegate void Rewrite(JsonElement json, Utf8JsonWriter writer);

    public Func<object?, object?> Of(IRelationalJsonElement from, IRelationalJsonElement to)
    {
        Rewrite rewrite = OfElement(from, to);
        return stored =>
        {
            if (stored is null or "null")
            {
                return null;
            }

            using JsonDocument document = JsonDocument.Parse((string)stored);
            ArrayBufferWriter<byte> buffer = new();
            using (Utf8JsonWriter writer = new(buffer, StoredJson.WriterOptions))
            {
                rewrite(document.RootElement, writer);
            }

            return Encoding.UTF8.GetString(buffer.WrittenSpan);
        };
    }

    private static IPropertyBase? PropertyOf(IRelationalJsonElement element) =>
        element.PropertyMappings is [IJsonElementMapping first, ..] ? first.Property : null;

    private static JsonValueReaderWriter FormatOf(IProperty property) =>
        property.GetJsonValueReaderWriter() ?? property.GetTypeMapping().JsonValueReaderWriter!;

    private static void Keep(JsonElement json, Utf8JsonWriter writer) => json.WriteTo(writer);

    private static Rewrite Only(Func<JsonValueKind, bool> applies, Rewrite rewrite) =>
        (json, writer) => (applies(json.ValueKind) ? rewrite : Keep)(json, writer);

    private Rewrite OfElement(IRelationalJsonElement from, IRelationalJsonElement to) =>
        (from, to) switch
        {
            _ when (PropertyOf(from), PropertyOf(to)) is (IProperty read, IProperty written) => Only(
                static kind => kind != JsonValueKind.Null,
                OfValue(read, written)
            ),
            (IRelationalJsonObject read, IRelationalJsonObject written) => Only(
                static kind => kind == JsonValueKind.Object,
                OfObject(read, written)
            ),
            (IRelationalJsonArray read, IRelationalJsonArray written) => Only(
                static kind => kind == JsonValueKind.Array,
                OfArray(OfElement(read.ElementType, written.ElementType))
            ),
            _ => Keep,
        };

    private Rewrite OfValue(IProperty from, IProperty to)
    {
        (JsonValueReaderWriter read, JsonValueReaderWriter write) = (FormatOf(from), FormatOf(to));

        // This also keeps the result of a converter that hashes or encrypts.
#pragma warning disable EF9100 // Nothing else shows the converter inside. The package is pinned to one major version.
        if (read.ConstructorExpression.ToString() == write.ConstructorExpression.ToString())
#pragma warning restore EF9100
        {
            return Keep;
        }

        Func<object, object> fit = values.FitOf(to.GetRelationalTypeMapping());
        return (json, writer) => write.ToJson(writer, fit(read.FromJsonString(json.GetRawText())));
    }

    private Rewrite OfObject(IRelationalJsonObject origin, IRelationalJsonObject to)
    {
        Dictionary<string, (string Name, Rewrite Rewrite)> members = [];
        foreach (IRelationalJsonElement member in origin.Properties)
        {
            if (
                PropertyOf(member)?.Name is { } name
                && to.Properties.FirstOrDefault(one => PropertyOf(one)?.Name == name) is { } twin
            )
            {
                members[member.PropertyName!] = (twin.PropertyName!, OfElement(member, twin));
            }
        }

        // A document may be older than a number or a flag. Loom reads the default there, and SQL would read null.
        (string From, string To, IProperty Property)[] required =
        [
            .. from one in members
            let property = PropertyOf(to.Properties.First(twin => twin.PropertyName == one.Value.Name)) as IProperty
            where property is { IsNullable: false, ClrType.IsValueType: true }
            select (one.Key, one.Value.Name, property),
        ];
        return (json, writer) =>
        {
            writer.WriteStartObject();
            foreach (JsonProperty member in json.EnumerateObject())
            {
                (string name, Rewrite rewrite) = members.GetValueOrDefault(member.Name, (member.Name, Keep));
                writer.WritePropertyName(name);
                rewrite(member.Value, writer);
            }

            foreach (
                (_, string name, IProperty property) in required.Where(one => !json.TryGetProperty(one.From, out _))
            )
            {
                writer.WritePropertyName(name);
                FormatOf(property).ToJson(writer, Activator.CreateInstance(property.ClrType)!);
            }

            writer.WriteEndObject();
        };
    }

    private static Rewrite OfArray(Rewrite item) =>
        (json, writer) =>
        {
            writer.WriteStartArray();
            foreach (JsonElement element in json.EnumerateArray())
            {
                item(element, writer);
            }

            writer.WriteEndArray();
        };
}
