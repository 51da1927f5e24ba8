using System.Globalization;
using System.Text.Json;

namespace Loom.Server.Cli.Maps.Reports;

/// <summary>
/// The number of digits after the point that the decimal columns of one export share. DuckDB rounds to the smaller
/// scale when a UNION or a COALESCE meets two wide decimals (findings/duckdb-decimal-union.sh), so they must not differ.
/// </summary>
internal sealed class SharedScale
{
    /// <summary>
    /// A column that needs more digits keeps its own scale. Otherwise one stored result of 1m / 3 would give each price
    /// 28 digits after the point, and DuckDB could not multiply two of them. With nine, it can multiply three.
    /// </summary>
    public const int MaxDigits = 9;

    /// <summary>It starts with the two digits of most currencies, so that an export of whole prices looks like the next one.</summary>
    public int Digits { get; private set; } = 2;

    public void Include(int digits)
    {
        if (digits <= MaxDigits)
        {
            Digits = Math.Max(Digits, digits);
        }
    }
}

/// <summary>A column of decimals. A decimal of .NET has no fixed scale, so the values decide which one DuckDB gets.</summary>
internal sealed class DecimalColumn(string path, SharedScale shared) : ScalarColumn(path)
{
    private const int MaxPrecision = 38;

    private int wholeDigits;
    private int fractionDigits;

    protected override string OwnSqlType => Fits ? $"DECIMAL({MaxPrecision},{Scale})" : Text;

    protected override IEnumerable<string> OwnNotes
    {
        get
        {
            if (!Fits)
            {
                yield return $"{Path} is text, because its values need more than the {MaxPrecision} digits of a DECIMAL";
            }
            else if (Scale != shared.Digits)
            {
                yield return $"{Path} has {Scale} digits after the point, so cast it before you combine it with other decimals";
            }
        }
    }

    private int Scale => Math.Max(fractionDigits, shared.Digits);

    private bool Fits => wholeDigits + Scale <= MaxPrecision;

    protected override bool TryWrite(Utf8JsonWriter writer, string text)
    {
        // A former double may have an exponent. The application reads it into a decimal in the same way.
        if (!decimal.TryParse(text, NumberStyles.Float, ScalarColumns.Invariant, out decimal number))
        {
            return false;
        }

        string digits = number.ToString(ScalarColumns.Invariant);
        Measure(digits.AsSpan().TrimStart('-'));

        // DuckDB reads a JSON number through a double, but a string exactly (findings/duckdb-json-decimal.sh).
        writer.WriteStringValue(digits);
        return true;
    }

    private void Measure(ReadOnlySpan<char> digits)
    {
        int point = digits.IndexOf('.');
        int whole = point < 0 ? digits.Length : point;
        int fraction = point < 0 ? 0 : digits[(point + 1)..].TrimEnd('0').Length;
        wholeDigits = Math.Max(wholeDigits, whole);
        fractionDigits = Math.Max(fractionDigits, fraction);
        shared.Include(fraction);
    }
}
