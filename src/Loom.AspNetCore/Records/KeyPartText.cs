using System.Globalization;
using System.Text;
using Loom.Core.Model;

namespace Loom.AspNetCore.Records;

/// <summary>Turns what a person writes into a value of a filter, or into the stored text of one part of a key.</summary>
internal static class KeyPartText
{
    private static readonly CultureInfo Invariant = CultureInfo.InvariantCulture;

    // Only ISO 8601, because 01/02/2026 means different days to different people.
    private static readonly string[] TimeFormats = ["yyyy-MM-dd'T'HH:mm:ss.FFFFFFFK", "yyyy-MM-dd'T'HH:mmK"];
    private static readonly string[] TimeOfDayFormats = ["HH:mm:ss.FFFFFFF", "HH:mm"];

    /// <summary>
    /// Converts one part of a record's key from the text that a person has written into the text that a map
    /// stores.
    /// </summary>
    /// <param name="form">The kind of value, one of <see cref="KeyForms"/>.</param>
    /// <param name="text">The value, without quotes.</param>
    /// <returns>The stored text, or null if the text is not a value of this form.</returns>
    public static string? Parse(string form, string text) =>
        ValueOf(form, text) is { } value ? Encoding.UTF8.GetString(StoredScalars.WriteKey(value)) : null;

    /// <summary>Returns an example of how a filter writes a value of this form, for an error message.</summary>
    public static string Example(string form) =>
        form switch
        {
            KeyForms.Integer => "42",
            KeyForms.Bool => "true",
            KeyForms.Guid => "\"0f8fad5b-d9cb-469f-a165-70867728950e\"",
            KeyForms.Date => "\"2026-01-31\"",
            KeyForms.Time => "\"2026-01-31T12:00:00Z\"",
            KeyForms.Decimal or KeyForms.Double or KeyForms.Float => "12.5",
            KeyForms.Duration => "\"01:30:00\"",
            KeyForms.TimeOfDay => "\"13:05:00\"",
            _ => "\"ann\"",
        };

    /// <summary>Parses a value that has no quotes. It returns null if the text is no value of this form.</summary>
    public static Scalar? ValueOf(string form, string text) =>
        form switch
        {
            KeyForms.String => Scalar.Of(text),
            KeyForms.Integer when long.TryParse(text, NumberStyles.AllowLeadingSign, Invariant, out long value) =>
                Scalar.Of(value),
            KeyForms.Integer when ulong.TryParse(text, NumberStyles.None, Invariant, out ulong value) => Scalar.Of(
                (Int128)value
            ),
            KeyForms.Bool when bool.TryParse(text, out bool value) => Scalar.Of(value),
            KeyForms.Guid when Guid.TryParseExact(text, "D", out Guid value) => Scalar.Of(value),
            KeyForms.Date when DateOnly.TryParseExact(text, "O", Invariant, default, out DateOnly value) => Scalar.Of(
                value
            ),
            KeyForms.Time
                when DateTimeOffset.TryParseExact(
                    text,
                    TimeFormats,
                    Invariant,
                    DateTimeStyles.AssumeUniversal,
                    out DateTimeOffset value
                ) => Scalar.Of(value),
            KeyForms.Decimal when decimal.TryParse(text, NumberStyles.Float, Invariant, out decimal value) => Scalar.Of(
                value
            ),
            KeyForms.Double when double.TryParse(text, NumberStyles.Float, Invariant, out double value) => Scalar.Of(
                value
            ),
            KeyForms.Float when float.TryParse(text, NumberStyles.Float, Invariant, out float value) => Scalar.Of(
                value
            ),
            // Without a colon, .NET would read 90 as 90 days.
            KeyForms.Duration
                when text.Contains(':', StringComparison.Ordinal)
                    && TimeSpan.TryParseExact(text, "c", Invariant, out TimeSpan value) => Scalar.Of(value),
            KeyForms.TimeOfDay
                when TimeOnly.TryParseExact(text, TimeOfDayFormats, Invariant, default, out TimeOnly value) =>
                Scalar.Of(value),
            _ => null,
        };
}
