using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;
using Loom.Store.Inspection;

namespace Loom.Server.Cli.Backups;

/// <summary>
/// Writes examined data directories as JSON on one machine, and reads them on another, where they are compared. Ids are
/// hexadecimal, as everywhere.
/// </summary>
internal static partial class SurvivorJson
{
    private const string Property = "directories";

    public static JsonElement Of(IReadOnlyList<LoomSurvivor> survivors) =>
        JsonSerializer.SerializeToElement(survivors, Survivors.Default.IReadOnlyListLoomSurvivor);

    /// <summary>Reads the directories from a file with the output of <c>loom recover -o json</c>.</summary>
    /// <exception cref="CommandException">The file is not such a report.</exception>
    public static IReadOnlyList<LoomSurvivor> Read(string path)
    {
        try
        {
            using FileStream file = File.OpenRead(path);
            using JsonDocument report = JsonDocument.Parse(file);
            return report.RootElement.GetProperty(Property).Deserialize(Survivors.Default.IReadOnlyListLoomSurvivor)!;
        }
        catch (Exception exception)
            when (exception
                    is JsonException
                        or KeyNotFoundException
                        or InvalidOperationException
                        or FormatException
                        or OverflowException
            )
        {
            throw CommandException.Failure(
                $"{path} is no report of a data directory",
                "make it on the machine of the directory: loom recover DIR -o json > FILE"
            );
        }
    }

    /// <summary>
    /// The JSON serializer for the descriptions of surviving data directories. It is generated at build time, because
    /// the native node cannot find properties by reflection. A property that a report lacks gets the zero value of its
    /// type, whatever default the record declares.
    /// </summary>
    [JsonSourceGenerationOptions(
        PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
        Converters = [typeof(HexadecimalId), typeof(HexMember), typeof(Word<MemberRole>), typeof(Word<PlacementGoal>)]
    )]
    [JsonSerializable(typeof(IReadOnlyList<LoomSurvivor>))]
    private sealed partial class Survivors : JsonSerializerContext;

    private sealed class Word<T>() : JsonStringEnumConverter<T>(JsonNamingPolicy.SnakeCaseLower)
        where T : struct, Enum;

    private sealed class HexMember : JsonConverter<MemberId>
    {
        public override MemberId Read(ref Utf8JsonReader reader, Type type, JsonSerializerOptions options) =>
            new(ulong.Parse(reader.GetString()!, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture));

        public override void Write(Utf8JsonWriter writer, MemberId value, JsonSerializerOptions options) =>
            writer.WriteStringValue(value.ToString());
    }
}
