using System.Globalization;
using System.Text;
using System.Text.Json;

namespace Loom.Core.Model;

/// <summary>Converts the single values with which the selector of an index computes: from JSON or a key, and to text.</summary>
/// <remarks>
/// All integers are <see cref="Int128"/> here, and all times a <see cref="DateTime"/> in UTC. No conversion depends on
/// the culture or the time zone of the process.
/// </remarks>
internal static class SelectorValues
{
    private static readonly CultureInfo Invariant = CultureInfo.InvariantCulture;

    /// <summary>Reads JSON that is not null as a value of the term's form.</summary>
    public static object FromJson(IndexTerm term, JsonElement json) =>
        term.Form switch
        {
            KeyForms.String => json.GetString()!,
            KeyForms.Integer when json.ValueKind == JsonValueKind.Number => json.TryGetInt64(out long small)
                ? small
                : (Int128)json.GetUInt64(),
            KeyForms.Integer when term.Numbers is { } numbers => NumberOfEnum(json.GetString()!, numbers),
            KeyForms.Integer => Int128.Parse(json.GetString()!, Invariant),
            KeyForms.Bool => json.GetBoolean(),
            KeyForms.Guid => json.GetGuid(),
            KeyForms.Date => DateOnly.ParseExact(json.GetString()!, "O", Invariant),
            KeyForms.Time => TimeOf(json),
            KeyForms.Decimal => decimal.Parse(json.ToString(), NumberStyles.Float, Invariant),
            KeyForms.Double => double.Parse(json.ToString(), NumberStyles.Float, Invariant),
            KeyForms.Float => float.Parse(json.ToString(), NumberStyles.Float, Invariant),
            KeyForms.Duration => TimeSpan.ParseExact(json.GetString()!, "c", Invariant),
            KeyForms.TimeOfDay => TimeOnly.FromTimeSpan(TimeSpan.ParseExact(json.GetString()!, "c", Invariant)),
            _ => throw new ArgumentOutOfRangeException(nameof(term)),
        };

    /// <summary>Reads the part of a record's id that the term names.</summary>
    public static object FromKey(IndexTerm term, string id)
    {
        string text = id.Split(KeyPart.Separator).ElementAtOrDefault(term.Position)
            ?? throw new FormatException("The key has too few parts.");
        return term.Form switch
        {
            KeyForms.String => KeyPart.Read(typeof(string), text),
            KeyForms.Integer when text.StartsWith('-') => (Int128)(long)KeyPart.Read(typeof(long), text),
            KeyForms.Integer => Int128.Parse(text, Invariant),
            KeyForms.Bool => KeyPart.Read(typeof(bool), text),
            KeyForms.Guid => KeyPart.Read(typeof(Guid), text),
            KeyForms.Date => KeyPart.Read(typeof(DateOnly), text),
            KeyForms.Time => KeyPart.Read(typeof(DateTime), text),
            _ => throw new ArgumentOutOfRangeException(nameof(term)),
        };
    }

    /// <summary>Returns the text under which an index sorts a value. A query writes its bounds in the same way.</summary>
    public static string ToText(object? value) =>
        value switch
        {
            null => KeyPart.Null,
            Int128 number when number > long.MaxValue => KeyPart.Write(typeof(ulong), checked((ulong)number)),
            Int128 number => KeyPart.Write(typeof(long), checked((long)number)),
            _ => KeyPart.Write(value.GetType(), value),
        };

    /// <summary>Compares two values. It returns null if they have no order, as with a null or a NaN in C#.</summary>
    public static int? Compare(object? left, object? right) =>
        (left, right) switch
        {
            (null or double.NaN or float.NaN, _) or (_, null or double.NaN or float.NaN) => null,
            (string one, string other) => string.CompareOrdinal(one, other),
            _ when left.GetType() != right.GetType() => null,
            _ => ((IComparable)left).CompareTo(right),
        };

    /// <summary>Reads a time as UTC. One without an offset counts as UTC, where .NET would take the local zone.</summary>
    private static DateTime TimeOf(JsonElement json) =>
        json.TryGetDateTime(out DateTime time) && time.Kind != DateTimeKind.Local
            ? time
            : json.GetDateTimeOffset().UtcDateTime;

    /// <summary>
    /// Returns the number of an enum's name, or of a list of flags. A name that a newer version has added stays text,
    /// which equals no number and sorts after all of them.
    /// </summary>
    private static object NumberOfEnum(string text, IReadOnlyDictionary<string, decimal> numbers)
    {
        if (numbers.TryGetValue(text, out decimal whole))
        {
            return (Int128)whole;
        }

        if (Int128.TryParse(text, NumberStyles.Integer, Invariant, out Int128 quoted))
        {
            return quoted;
        }

        Int128 flags = 0;
        foreach (string name in text.Split(',').Select(FixedUnicode.Trim))
        {
            // As in System.Text.Json, the exact name comes first, and then one that differs in case.
            string? known = numbers.ContainsKey(name)
                ? name
                : numbers.Keys.FirstOrDefault(one => Ascii.EqualsIgnoreCase(one, name));
            if (known is null)
            {
                return "?" + text;
            }

            flags |= (Int128)numbers[known];
        }

        return flags;
    }
}
