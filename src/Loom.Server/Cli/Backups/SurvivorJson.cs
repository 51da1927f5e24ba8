using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Loom.Store.Inspection;

namespace Loom.Server.Cli.Backups;

/// <summary>
/// Writes examined data directories as JSON on one machine, and reads them on another, where they are compared. Ids are
/// hexadecimal, as everywhere.
/// </summary>
internal static partial class SurvivorJson
{
    public static JsonElement Of(IReadOnlyList<LoomSurvivor> survivors) =>
        JsonSerializer.SerializeToElement(survivors, Survivors.Default.IReadOnlyListLoomSurvivor);

    public static JsonElement Of(IReadOnlyList<SurvivingArchive> archives) =>
        JsonSerializer.SerializeToElement(archives, Survivors.Default.IReadOnlyListSurvivingArchive);

    /// <summary>Reads the directories from a file with the output of <c>loom recover -o json</c>.</summary>
    /// <exception cref="CommandException">The file is not such a report.</exception>
    public static IReadOnlyList<LoomSurvivor> Read(string path) =>
        Read(path, "directories", Survivors.Default.IReadOnlyListLoomSurvivor);

    /// <summary>Reads the archives from such a file.</summary>
    public static IReadOnlyList<SurvivingArchive> ReadArchives(string path) =>
        Read(path, "archives", Survivors.Default.IReadOnlyListSurvivingArchive);

    private static T Read<T>(string path, string property, JsonTypeInfo<T> type)
    {
        try
        {
            using FileStream file = File.OpenRead(path);
            using JsonDocument report = JsonDocument.Parse(file);
            return report.RootElement.GetProperty(property).Deserialize(type)!;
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
    [JsonSerializable(typeof(IReadOnlyList<SurvivingArchive>))]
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
