using System.Text.Json;
using System.Text.Json.Serialization;
using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Maps;

internal sealed record MapOutput(string Name, long Records, IEnumerable<IndexOutput> Indexes) : IJsonOutput;

internal sealed record IndexOutput(
    string Name,
    string Id,
    string? Type,
    bool Unique,
    string? Selector,
    bool Built,
    long Pending,
    IEnumerable<string> PendingKeys,
    string? Problem,
    string? Duplicates
) : IJsonOutput;

/// <summary>A record, in every command and as a line of an export.</summary>
/// <param name="Key">As people write it.</param>
/// <param name="Revision">The revision of its last write.</param>
/// <param name="Version">The version of its type.</param>
/// <param name="ExpiresAt">When its time to live ends, by the clock of this machine.</param>
/// <param name="Value">Null if it is no JSON.</param>
/// <param name="ValueBase64">The stored bytes, unless they are exactly <paramref name="Value"/>.</param>
internal sealed record RecordOutput(
    string Key,
    long Revision,
    int Version,
    DateTimeOffset? ExpiresAt,
    RawJson? Value,
    byte[]? ValueBase64
) : IJsonOutput;

/// <summary>What <c>-o json</c> says about a list of records. <paramref name="Pending"/> records may be missing from it.</summary>
internal sealed record RecordListOutput(long Revision, bool More, long? Pending) : IJsonOutput;

internal sealed record MapChangeOutput(long Revision, IEnumerable<string>? PendingIndexes = null) : IJsonOutput;

internal sealed record ExportStartOutput(string ExportOf, long Revision) : IJsonOutput;

internal sealed record ExportEndOutput(long ExportedRecords) : IJsonOutput;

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
