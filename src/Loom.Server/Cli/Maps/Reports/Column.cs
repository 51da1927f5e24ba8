using System.Text.Json;

namespace Loom.Server.Cli.Maps.Reports;

/// <summary>
/// One place of a record in an exported table, such as <c>Lines[].Price</c>. It writes the stored values in a form that
/// DuckDB reads exactly. Ask for its type only after the last value, because the values can change that type.
/// </summary>
/// <param name="path">The place in the record, for notes.</param>
internal abstract class Column(string path)
{
    public const string Text = "VARCHAR";

    private bool hasMisfit;

    /// <summary>The type in DuckDB. It is text if a value did not fit, so that no value is lost and the table loads.</summary>
    public string SqlType => hasMisfit ? Text : OwnSqlType;

    /// <summary>What a person who writes a report must know about this column and those inside it.</summary>
    public IEnumerable<string> Notes =>
        hasMisfit
            ? [$"{Path} is text, because some of its values do not have the type that the shape names"]
            : OwnNotes;

    protected string Path => path;

    protected abstract string OwnSqlType { get; }

    protected virtual IEnumerable<string> OwnNotes => [];

    public void Write(Utf8JsonWriter writer, JsonElement value)
    {
        if (value.ValueKind == JsonValueKind.Null)
        {
            writer.WriteNullValue();
        }
        else if (!TryWrite(writer, value))
        {
            WriteMisfit(writer, TextOf(value));
        }
    }

    /// <summary>Returns a string without its quotes, and any other value as its JSON, with all digits of a number.</summary>
    protected static string TextOf(JsonElement value) =>
        value.ValueKind == JsonValueKind.String ? value.GetString()! : value.GetRawText();

    /// <summary>Writes a value that is not null. If it does not fit the type, this writes nothing and returns false.</summary>
    protected abstract bool TryWrite(Utf8JsonWriter writer, JsonElement value);

    protected void WriteMisfit(Utf8JsonWriter writer, string text)
    {
        hasMisfit = true;
        writer.WriteStringValue(text);
    }
}
