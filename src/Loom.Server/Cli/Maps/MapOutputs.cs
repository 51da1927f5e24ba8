using System.Text.Json;
using System.Text.Json.Serialization;
using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Maps;

/// <summary>One map in the JSON output of <c>loom map list</c>.</summary>
internal sealed record MapOutput(string Name, long Records, IEnumerable<IndexOutput> Indexes) : IJsonOutput;

/// <summary>One index of a map, in JSON output.</summary>
internal sealed record IndexOutput(
    string Name,
    string Id,
    string? Type,
    bool Unique,
    string? Selector,
    bool Built,
    string? Problem,
    string? Duplicates
) : IJsonOutput;

/// <summary>One update with a name, in the JSON output of <c>loom map updates</c>.</summary>
internal sealed record UpdateOutput(
    string Name,
    string State,
    long Checked,
    long Total,
    long Changed,
    DateTimeOffset LastActivity,
    string? Error
) : IJsonOutput;

/// <summary>A record as every command prints it, and as one line of an export.</summary>
/// <param name="Key">The record's key, as people write it.</param>
/// <param name="Revision">The revision of its last write.</param>
/// <param name="Version">The version of its type.</param>
/// <param name="ExpiresAt">When its time to live ends, by the clock of this machine.</param>
/// <param name="Value">The value, or null if it is not JSON.</param>
/// <param name="ValueBase64">The stored bytes, unless they are exactly <paramref name="Value"/>.</param>
internal sealed record RecordOutput(
    string Key,
    long Revision,
    int Version,
    DateTimeOffset? ExpiresAt,
    RawJson? Value,
    byte[]? ValueBase64
) : IJsonOutput;

/// <summary>
/// The fields that stand beside a list of records with <c>-o json</c>.
/// </summary>
internal sealed record RecordListOutput(long Revision, bool More) : IJsonOutput;

/// <summary>The JSON output of <c>loom map find --count</c>.</summary>
internal sealed record RecordCountOutput(long Revision, long Count) : IJsonOutput;

/// <summary>The JSON output of <c>loom map find --explain</c> (<see cref="QueryExplanation"/>).</summary>
internal sealed record ExplanationOutput(
    string? Index,
    long RecordsRead,
    long RecordsUsed,
    bool SortsInMemory,
    string? Advice
) : IJsonOutput;

/// <summary>
/// The JSON output of a command that changes a map: the revision of the change.
/// </summary>
internal sealed record MapChangeOutput(long Revision) : IJsonOutput;

/// <summary>The first line of an export, with the name of the map, the revision at which it was read, its shape, its named updates and the id sequences.</summary>
internal sealed record ExportStartOutput(
    string ExportOf,
    long Revision,
    RawJson? Shape,
    RawJson? Updates,
    RawJson? Sequences
) : IJsonOutput;

/// <summary>The last line of an export. Its count of records shows that the file is complete.</summary>
internal sealed record ExportEndOutput(long ExportedRecords) : IJsonOutput;

/// <summary>One table in the JSON output of <c>loom map export --to</c>.</summary>
internal sealed record TableOutput(string Table, string Map, int Version, long Records, string[] Notes) : IJsonOutput;

/// <summary>The field that stands beside the tables of an export with <c>-o json</c>: the revision that all of them show.</summary>
internal sealed record TableListOutput(long Revision) : IJsonOutput;

/// <summary>
/// The JSON output of <c>loom map import</c>, which counts the records by outcome. <c>Kept</c> counts the keys for
/// which the map has kept another value.
/// </summary>
internal sealed record RecordImportOutput(long Written, long Unchanged, long Expired, long Kept) : IJsonOutput;

/// <summary>Valid JSON on one line, which goes into the output as it is.</summary>
[JsonConverter(typeof(Converter))]
internal sealed record RawJson(string Text)
{
    internal sealed class Converter : JsonConverter<RawJson>
    {
        public override RawJson Read(ref Utf8JsonReader reader, Type type, JsonSerializerOptions options) =>
            throw new NotSupportedException("ExportFile reads the values of an export.");

        public override void Write(Utf8JsonWriter writer, RawJson json, JsonSerializerOptions options) =>
            writer.WriteRawValue(json.Text, skipInputValidation: true);
    }
}
