using System.Text.Json;

namespace Loom.Server.Cli.Maps.Reports;

/// <summary>
/// A column of single values. It works on their text, so a number, a number in quotes and a part of a key all take the
/// same way.
/// </summary>
internal abstract class ScalarColumn(string path) : Column(path)
{
    public void Write(Utf8JsonWriter writer, string text)
    {
        if (!TryWrite(writer, text))
        {
            WriteMisfit(writer, text);
        }
    }

    protected sealed override bool TryWrite(Utf8JsonWriter writer, JsonElement value) =>
        TryWrite(writer, TextOf(value));

    /// <summary>Writes a value. If its text does not fit the type, this writes nothing and returns false.</summary>
    protected abstract bool TryWrite(Utf8JsonWriter writer, string text);
}

/// <summary>A column whose values are written as strings, which DuckDB casts to the column's type.</summary>
/// <param name="path">The place in the record, for notes.</param>
/// <param name="sqlType">The type in DuckDB.</param>
/// <param name="convert">Returns the text that DuckDB reads for a stored one, or null if that does not fit the type.</param>
internal sealed class CastColumn(string path, string sqlType, Func<string, string?> convert) : ScalarColumn(path)
{
    protected override string OwnSqlType => sqlType;

    protected override bool TryWrite(Utf8JsonWriter writer, string text)
    {
        if (convert(text) is not { } converted)
        {
            return false;
        }

        writer.WriteStringValue(converted);
        return true;
    }
}

/// <summary>A column of integers. Small types get 64 bits too, because DuckDB fails if a product overflows its type.</summary>
internal sealed class IntegerColumn(string path) : ScalarColumn(path)
{
    private bool exceedsInt64;

    protected override string OwnSqlType => exceedsInt64 ? "HUGEINT" : "BIGINT";

    protected override bool TryWrite(Utf8JsonWriter writer, string text)
    {
        if (long.TryParse(text, ScalarColumns.Invariant, out long signed))
        {
            writer.WriteNumberValue(signed);
            return true;
        }

        if (ulong.TryParse(text, ScalarColumns.Invariant, out ulong unsigned))
        {
            exceedsInt64 = true;
            writer.WriteNumberValue(unsigned);
            return true;
        }

        return false;
    }
}
