using System.Globalization;
using Loom.Core.Shapes;

namespace Loom.Server.Cli.Maps.Reports;

/// <summary>Chooses the column for a single value of .NET, and converts its stored text to one that DuckDB reads.</summary>
internal static class ScalarColumns
{
    public static readonly CultureInfo Invariant = CultureInfo.InvariantCulture;

    private const string DateFormat = "yyyy-MM-dd";

    // A property that has become a time may still hold the dates of its former type.
    private static readonly string[] TimeFormats = ["yyyy-MM-dd'T'HH:mm:ss.FFFFFFFK", DateFormat];

    /// <summary>Returns the column for one of the <see cref="ShapeForms"/>. A form without a type in DuckDB is text.</summary>
    public static ScalarColumn Of(string form, string path, SharedScale scale) =>
        form switch
        {
            _ when ShapeForms.IsInteger(form) => new IntegerColumn(path),
            nameof(Decimal) => new DecimalColumn(path, scale),
            nameof(Double) or nameof(Single) => new CastColumn(path, "DOUBLE", DoubleOf),
            nameof(Boolean) => new CastColumn(path, "BOOLEAN", text => text is "true" or "false" ? text : null),
            nameof(Guid) => new CastColumn(path, "UUID", GuidOf),
            nameof(DateTime) or nameof(DateTimeOffset) => new CastColumn(path, "TIMESTAMP", TimestampOf),
            nameof(DateOnly) => new CastColumn(path, "DATE", DateOf),
            nameof(TimeOnly) => new CastColumn(path, "TIME", TimeOf),
            nameof(TimeSpan) => new CastColumn(path, "INTERVAL", IntervalOf),
            _ => new CastColumn(path, Column.Text, text => text),
        };

    /// <summary>
    /// Returns the column for an enum. A stored number becomes its newest name, so that a column can be joined with one
    /// that stores names, and so that the records from before a change to names are in the same group as the later ones.
    /// </summary>
    public static ScalarColumn OfEnum(TypeShape type, string path)
    {
        Dictionary<string, string> names = [];
        foreach (MemberShape value in type.Cases ?? [])
        {
            if (value.Meanings is [.., { } newest])
            {
                names[value.Name] = newest;
            }
        }

        return new CastColumn(path, Column.Text, stored => names.GetValueOrDefault(stored, stored));
    }

    private static string? DoubleOf(string text) =>
        double.TryParse(text, NumberStyles.Float, Invariant, out double number) ? number.ToString(Invariant) : null;

    private static string? GuidOf(string text) => Guid.TryParseExact(text, "D", out Guid id) ? id.ToString() : null;

    /// <summary>Converts a time to UTC, so that a report does not depend on the zone of the machine that runs it.</summary>
    private static string? TimestampOf(string text) =>
        DateTimeOffset.TryParseExact(
            text,
            TimeFormats,
            Invariant,
            DateTimeStyles.AssumeUniversal,
            out DateTimeOffset time
        )
            ? time.UtcDateTime.ToString("O", Invariant)
            : null;

    private static string? DateOf(string text) =>
        DateOnly.TryParseExact(text, DateFormat, Invariant, DateTimeStyles.None, out _) ? text : null;

    private static string? TimeOf(string text) =>
        TimeOnly.TryParseExact(text, "HH:mm:ss.FFFFFFF", Invariant, DateTimeStyles.None, out _) ? text : null;

    private static string? IntervalOf(string text) =>
        TimeSpan.TryParseExact(text, "c", Invariant, out TimeSpan duration)
            ? string.Create(Invariant, $"{duration.Ticks / TimeSpan.TicksPerMicrosecond} microseconds")
            : null;
}
