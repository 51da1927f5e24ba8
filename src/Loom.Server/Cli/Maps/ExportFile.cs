using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using Loom.AspNetCore.Records;
using Loom.Core.Model;
using Loom.Core.Records;
using Loom.Core.Shapes;

namespace Loom.Server.Cli.Maps;

/// <summary>A record of an export. <paramref name="Id"/> is its stored key, without the prefix of a map.</summary>
internal sealed record ExportedRecord(byte[] Id, int Version, byte[] Value, DateTimeOffset? ExpiresAt);

/// <summary>What the first line of an export has: the map's shape if any, its named updates, and the id sequences.</summary>
internal sealed record ExportedMap(
    MapShape? Shape,
    Dictionary<string, UpdateState> Updates,
    Dictionary<string, long> Sequences
);

/// <summary>
/// Reads an export: an <see cref="ExportStartOutput"/>, a <see cref="RecordOutput"/> for each record, and an
/// <see cref="ExportEndOutput"/>, each on one line. The last line shows that the file is complete. A file with neither
/// that first nor that last line is a selection that an operator has made, for example with grep.
/// </summary>
internal static class ExportFile
{
    /// <summary>
    /// Returns the records in a file of <c>loom map export</c>. It reads the file from its start, one line at a time,
    /// and passes its first line to <paramref name="onStart"/>.
    /// </summary>
    /// <exception cref="CommandException">A line is broken, or the file is not whole.</exception>
    public static IEnumerable<ExportedRecord> Read(Stream file, string path, Action<ExportedMap>? onStart = null)
    {
        file.Position = 0;
        using StreamReader reader = new(file, new UTF8Encoding(true, throwOnInvalidBytes: true), leaveOpen: true);
        bool hasStart = false;
        long? announced = null;
        long count = 0;
        for (long number = 1; ReadLine(reader, path, number) is { } line; number++)
        {
            hasStart |= line.Start is not null;
            announced = line.Count ?? announced;
            if (line.Start is not null)
            {
                onStart?.Invoke(line.Start);
            }

            if (line.Record is not null)
            {
                count++;
                yield return line.Record;
            }
        }

        if (hasStart ? announced != count : count == 0)
        {
            throw CommandException.Failure(
                $"{path} is no whole export: it has {count} records, and {(announced is null ? "lacks its last line" : $"its last line counts {announced}")}",
                "export the map again; to import only the records that the file has, delete its first line"
            );
        }
    }

    /// <summary>Reads and parses the next line. Returns null at the end of the file.</summary>
    private static Line? ReadLine(StreamReader reader, string path, long number)
    {
        try
        {
            return reader.ReadLine() switch
            {
                null => null,
                string text when string.IsNullOrWhiteSpace(text) => new Line(),
                string text => Parse(JsonElement.Parse(text, new() { MaxDepth = RecordJson.MaxDepth + 1 })),
            };
        }
        catch (Exception broken)
            when (broken is JsonException or FormatException or InvalidOperationException or DecoderFallbackException)
        {
            throw CommandException.Failure(
                $"line {number} of {path} cannot be read: {broken.Message.TrimEnd('.')}",
                "correct that line, or export the map again with loom map export"
            );
        }
    }

    private static Line Parse(JsonElement line)
    {
        if (Property(line, "format")?.GetInt32() != 1)
        {
            throw new FormatException("it lacks \"format\":1");
        }

        if (Property(line, "export_of") is not null)
        {
            MapShape? shape = Property(line, "shape") is { } json
                ? MapShape.Read(JsonMarshal.GetRawUtf8Value(json)) ?? throw new FormatException("its shape is broken")
                : null;
            return new Line(Start: new(shape, UpdatesOf(line), SequencesOf(line)));
        }

        if (Property(line, "exported_records") is { } count)
        {
            return new Line(Count: count.GetInt64());
        }

        string key = Property(line, "key")?.GetString() ?? throw new FormatException("it has no key");
        int version = Property(line, "version")?.GetInt32() is > 0 and int given
            ? given
            : throw new FormatException("it has no version from 1 on");
        DateTimeOffset? expiresAt = Property(line, "expires_at")?.GetDateTimeOffset();
        return new Line(new ExportedRecord(RecordKeyText.Parse(key), version, ValueOf(line), expiresAt));
    }

    /// <summary>
    /// Returns the record's value from one line of a map's export. <c>value_base64</c> wins, because it is exact. But
    /// if the readable <c>value</c> differs from it, this throws, so that an edit is not ignored.
    /// </summary>
    private static byte[] ValueOf(JsonElement line)
    {
        byte[]? json = Property(line, "value") is { } value ? JsonMarshal.GetRawUtf8Value(value).ToArray() : null;
        byte[]? exact = Property(line, "value_base64")?.GetBytesFromBase64();
        return json is not null && exact is not null && RecordJson.Readable(json) != RecordJson.Readable(exact)
            ? throw new FormatException("value and value_base64 differ, so delete the one that you do not mean")
            : exact ?? json ?? throw new FormatException("it has no value");
    }

    private static Dictionary<string, UpdateState> UpdatesOf(JsonElement line)
    {
        Dictionary<string, UpdateState> updates = [];
        foreach (JsonProperty update in (Property(line, "updates") ?? JsonElement.Parse("{}")).EnumerateObject())
        {
            UpdateState? state = UpdateState.Read(JsonMarshal.GetRawUtf8Value(update.Value).ToArray());
            updates[update.Name] =
                state is not null && IndexDefinition.IsName(update.Name)
                    ? state
                    : throw new FormatException("one of its updates is broken");
        }

        return updates;
    }

    private static Dictionary<string, long> SequencesOf(JsonElement line)
    {
        Dictionary<string, long> sequences = [];
        foreach (JsonProperty sequence in (Property(line, "sequences") ?? JsonElement.Parse("{}")).EnumerateObject())
        {
            sequences[sequence.Name] = sequence.Value.GetInt64();
        }

        return sequences;
    }

    private static JsonElement? Property(JsonElement line, string name) =>
        line.TryGetProperty(name, out JsonElement value) ? value : null;

    private sealed record Line(ExportedRecord? Record = null, long? Count = null, ExportedMap? Start = null);
}
