using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Loom.Core.Model;

/// <summary>
/// Writes a <see cref="Scalar"/> as a JSON string with a letter for its kind, such as <c>"m:9.90"</c>, and reads it back
/// exactly. The definitions of indexes hold constants in this form, so it is a stored format.
/// </summary>
internal sealed class ScalarText : JsonConverter<Scalar>
{
    /// <summary>The letter of each <see cref="ScalarKind"/>.</summary>
    private const string Letters = "nbimfgdtucsj";

    private static readonly CultureInfo Invariant = CultureInfo.InvariantCulture;

    /// <summary>Returns the text of a value, without its kind.</summary>
    public static string Format(in Scalar value) =>
        value.Kind switch
        {
            ScalarKind.Null => "null",
            ScalarKind.Bool => value.IsTrue ? "true" : "false",
            ScalarKind.Integer => value.Integer.ToString(Invariant),
            ScalarKind.Decimal => value.Decimal.ToString(Invariant),
            ScalarKind.Double => value.Double.ToString("R", Invariant),
            ScalarKind.Guid => value.Guid.ToString("D"),
            ScalarKind.Date => DateOnly.FromDateTime(value.Clock).ToString("O", Invariant),
            ScalarKind.Time when value.TimeKind == DateTimeKind.Local => new DateTimeOffset(
                value.Clock,
                value.Offset
            ).ToString("O", Invariant),
            ScalarKind.Time => value.Clock.ToString("O", Invariant),
            ScalarKind.Duration or ScalarKind.TimeOfDay => new TimeSpan(value.Ticks).ToString("c", Invariant),
            _ => Encoding.UTF8.GetString(value.Bytes),
        };

    /// <summary>Parses the text of a value of a known kind, as <see cref="Format"/> or a serializer has written it.</summary>
    /// <exception cref="FormatException">It is no such value.</exception>
    /// <exception cref="OverflowException">It is too large for its kind.</exception>
    public static Scalar Parse(ScalarKind kind, string text) =>
        kind switch
        {
            ScalarKind.Null => Scalar.Null,
            ScalarKind.Bool => Scalar.Of(bool.Parse(text)),
            ScalarKind.Integer => Scalar.Of(Int128.Parse(text, Invariant)),
            ScalarKind.Decimal => Scalar.Of(decimal.Parse(text, NumberStyles.Float, Invariant)),
            ScalarKind.Double => Scalar.Of(double.Parse(text, NumberStyles.Float, Invariant)),
            ScalarKind.Guid => Scalar.Of(Guid.ParseExact(text, "D")),
            ScalarKind.Date => Scalar.Of(DateOnly.ParseExact(text, "O", Invariant)),
            ScalarKind.Time => StoredScalars.ReadTime(Encoding.UTF8.GetBytes($"\"{JsonEncodedText.Encode(text)}\"")),
            ScalarKind.Duration => Scalar.Of(TimeSpan.ParseExact(text, "c", Invariant)),
            ScalarKind.TimeOfDay => Scalar.Of(TimeOnly.FromTimeSpan(TimeSpan.ParseExact(text, "c", Invariant))),
            ScalarKind.Text => Scalar.Of(text),
            _ => Scalar.OfJson(Encoding.UTF8.GetBytes(text)),
        };

    public override Scalar Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
    {
        try
        {
            return
                reader.GetString() is [var letter, ':', .. var text]
                && Letters.IndexOf(letter, StringComparison.Ordinal) is >= 0 and var kind
                ? Parse((ScalarKind)kind, text)
                : throw new JsonException("A value lacks its kind.");
        }
        catch (Exception malformed) when (malformed is FormatException or OverflowException or ArgumentException)
        {
            throw new JsonException(malformed.Message, malformed);
        }
    }

    public override void Write(Utf8JsonWriter writer, Scalar value, JsonSerializerOptions options) =>
        writer.WriteStringValue($"{Letters[(int)value.Kind]}:{Format(value)}");
}
