using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Loom.Raft;

namespace Loom.Store.Inspection;

/// <summary>
/// Serializes reports as JSON. The same form is used between members, for the command line, and in that tool's output.
/// </summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    Converters = [typeof(HexadecimalId)],
    RespectNullableAnnotations = true,
    GenerationMode = JsonSourceGenerationMode.Metadata
)]
[JsonSerializable(typeof(MemberReport))]
internal sealed partial class ReportJson : JsonSerializerContext
{
    public static byte[] Write(MemberReport report) =>
        JsonSerializer.SerializeToUtf8Bytes(report, Default.MemberReport);

    /// <summary>Parses a report. Returns null if the text is not one.</summary>
    public static MemberReport? Read(string text) => Read(Encoding.UTF8.GetBytes(text), Default.MemberReport);

    /// <summary>
    /// Returns the report in a member's response, or null if the member did not respond, or sent something else.
    /// </summary>
    public static MemberReport? Read(MemberResponse response) =>
        response.Problem is null ? Read(response.Bytes.Span, Default.MemberReport) : null;

    /// <summary>Deserializes JSON. Returns null if the bytes are not valid JSON for this type.</summary>
    public static T? Read<T>(ReadOnlySpan<byte> bytes, JsonTypeInfo<T> form)
        where T : class
    {
        try
        {
            return JsonSerializer.Deserialize(bytes, form);
        }
        catch (JsonException)
        {
            return null;
        }
    }
}

/// <summary>
/// Writes ids as hexadecimal strings, the form in which people see them. JavaScript and jq would round a 64-bit number.
/// </summary>
internal sealed class HexadecimalId : JsonConverter<ulong>
{
    public override ulong Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        ulong.TryParse(reader.GetString(), NumberStyles.HexNumber, CultureInfo.InvariantCulture, out ulong id)
            ? id
            : throw new JsonException("An id is not hexadecimal.");

    public override void Write(Utf8JsonWriter writer, ulong value, JsonSerializerOptions options) =>
        writer.WriteStringValue(value.ToString("x", CultureInfo.InvariantCulture));
}
