using System.Text.Json;

namespace Loom.Server.Cli.Maps.Reports;

/// <summary>A column of lists, arrays or sets.</summary>
internal sealed class ListColumn(string path, Column element) : Column(path)
{
    protected override string OwnSqlType => $"{element.SqlType}[]";

    protected override IEnumerable<string> OwnNotes => element.Notes;

    protected override bool TryWrite(Utf8JsonWriter writer, JsonElement value)
    {
        if (value.ValueKind != JsonValueKind.Array)
        {
            return false;
        }

        writer.WriteStartArray();
        foreach (JsonElement item in value.EnumerateArray())
        {
            element.Write(writer, item);
        }

        writer.WriteEndArray();
        return true;
    }
}

/// <summary>A column of dictionaries. Their keys stay text, as JSON stores them.</summary>
internal sealed class DictionaryColumn(string path, Column element) : Column(path)
{
    protected override string OwnSqlType => $"MAP({Text}, {element.SqlType})";

    protected override IEnumerable<string> OwnNotes => element.Notes;

    protected override bool TryWrite(Utf8JsonWriter writer, JsonElement value)
    {
        if (value.ValueKind != JsonValueKind.Object)
        {
            return false;
        }

        writer.WriteStartObject();
        foreach (JsonProperty entry in value.EnumerateObject())
        {
            writer.WritePropertyName(entry.Name);
            element.Write(writer, entry.Value);
        }

        writer.WriteEndObject();
        return true;
    }
}

/// <summary>
/// A column whose values have no one type. It has their JSON as text, because DuckDB would round the numbers in a column
/// of its type JSON while it loads the file.
/// </summary>
/// <param name="path">The place in the record, for notes.</param>
/// <param name="reason">Why the values have no type, as the end of a sentence.</param>
internal sealed class JsonColumn(string path, string reason) : Column(path)
{
    protected override string OwnSqlType => Text;

    protected override IEnumerable<string> OwnNotes => [$"{Path} is JSON text without defaults, because {reason}"];

    protected override bool TryWrite(Utf8JsonWriter writer, JsonElement value)
    {
        writer.WriteStringValue(value.GetRawText());
        return true;
    }
}
