using System.Collections;
using System.Globalization;
using System.Text.Json;

namespace Loom.EntityFrameworkCore.Copying;

/// <summary>Gives equal values the same text, so that they can be compared and hashed, whatever their provider returns.</summary>
internal static class ValueText
{
    public static string Of(object? value) =>
        value switch
        {
            null => "null",
            string text => text,
            byte[] bytes => Convert.ToBase64String(bytes),

            // Not every database keeps the kind of a time, the trailing zeros of a decimal, or the sign of a zero.
            DateTime time => Of((time.Kind == DateTimeKind.Local ? time.ToUniversalTime() : time).Ticks),
            DateTimeOffset time => $"{Of(time.UtcTicks)}+{Of(time.TotalOffsetMinutes)}",
            TimeOnly time => Of(time.Ticks),
            0m or 0d or 0f => "0",
            decimal number => number.ToString("0.############################", CultureInfo.InvariantCulture),
            JsonDocument document => Of(document.RootElement),
            JsonElement json => OfJson(json),
            IFormattable other => other.ToString(null, CultureInfo.InvariantCulture),
            IEnumerable items => Join(items.Cast<object?>().Select(item => item is null ? null : Of(item))),
            _ => value.ToString() ?? "",
        };

    /// <summary>Returns a text that ignores white space, escapes and the order of members.</summary>
    public static string OfJson(string json)
    {
        using JsonDocument document = JsonDocument.Parse(json, new() { MaxDepth = 1000 });
        return OfJson(document.RootElement);
    }

    /// <summary>Joins texts so that different lists never give the same result.</summary>
    public static string Join(IEnumerable<string?> parts) =>
        string.Concat(parts.Select(part => part is null ? "-" : $"{Of(part.Length)}:{part}"));

    private static string OfJson(JsonElement json) =>
        json.ValueKind switch
        {
            JsonValueKind.Object => "{"
                + Join(
                    json.EnumerateObject()
                        .Select(member => Join([member.Name, OfJson(member.Value)]))
                        .Order(StringComparer.Ordinal)
                ),
            JsonValueKind.Array => "[" + Join(json.EnumerateArray().Select(OfJson)),
            JsonValueKind.String => "'" + json.GetString(),
            JsonValueKind.Number => json.TryGetDecimal(out decimal exact) ? Of(exact) : Of(json.GetDouble()),
            _ => json.GetRawText(),
        };
}
