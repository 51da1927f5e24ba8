using System.Text.Json;
using Loom.AspNetCore.Records;
using Loom.Core.Shapes;

namespace Loom.Server.Cli.Maps.Reports;

/// <summary>The columns for the value of a record, in one version of a map.</summary>
internal abstract class ValueColumns
{
    public abstract IEnumerable<NamedColumn> Columns { get; }

    /// <inheritdoc cref="Column.Notes"/>
    public abstract IEnumerable<string> Notes { get; }

    /// <param name="shape">The shape of the records, or null if the map has none for them.</param>
    /// <param name="names">The names of the table's columns. Those of the value are added.</param>
    /// <param name="scale">The scale of the export's decimals.</param>
    public static ValueColumns Of(ValueShape? shape, SqlNames names, SharedScale scale) =>
        shape?.Format == ValueShape.Json
            ? new Typed(new ShapeColumns(shape, scale).OfRecord(names))
            : new Raw(shape?.Format, scale);

    /// <summary>Writes a stored value, which has no version mark, into the JSON object that the writer has open.</summary>
    public abstract void Write(Utf8JsonWriter writer, ReadOnlyMemory<byte> value);

    /// <summary>A column for each member of an object, or the one column <c>value</c> for any other record.</summary>
    private sealed class Typed(Column record) : ValueColumns
    {
        private static readonly JsonDocumentOptions Options = new() { MaxDepth = RecordJson.MaxDepth };

        public override IEnumerable<NamedColumn> Columns =>
            record is ObjectColumn whole ? whole.Members : [new("value", record)];

        public override IEnumerable<string> Notes => record.Notes;

        public override void Write(Utf8JsonWriter writer, ReadOnlyMemory<byte> value)
        {
            using JsonDocument json = JsonDocument.Parse(value, Options);
            if (record is not ObjectColumn whole)
            {
                writer.WritePropertyName("value");
                record.Write(writer, json.RootElement);
            }
            else if (json.RootElement.ValueKind == JsonValueKind.Object)
            {
                whole.WriteMembers(writer, json.RootElement);
            }
            else if (json.RootElement.ValueKind != JsonValueKind.Null)
            {
                throw new FormatException("its value is no JSON object");
            }
        }
    }

    /// <summary>The stored value as it is: in <c>value</c> if it is JSON, and otherwise in <c>value_base64</c>.</summary>
    private sealed class Raw(string? format, SharedScale scale) : ValueColumns
    {
        private static readonly string[] Names = ["value", "value_base64"];

        // The byte that MessagePack writes for 49 is also the JSON for 1, so a known format decides before the bytes do.
        private readonly bool mayBeJson = format?.StartsWith(ValueShape.Json, StringComparison.Ordinal) ?? true;

        public override IEnumerable<NamedColumn> Columns =>
            Names.Select(name => new NamedColumn(name, ScalarColumns.Of(nameof(String), name, scale)));

        public override IEnumerable<string> Notes =>
            [
                format is null
                    ? "it has only keys and raw values, because the map has no readable shape for these records"
                    : $"it has only keys and raw values, because the records are stored as {format}",
            ];

        public override void Write(Utf8JsonWriter writer, ReadOnlyMemory<byte> value)
        {
            if (mayBeJson && RecordJson.Readable(value.Span) is { } json)
            {
                writer.WriteString(Names[0], json);
            }
            else
            {
                writer.WriteBase64String(Names[1], value.Span);
            }
        }
    }
}
