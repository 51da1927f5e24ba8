using System.CommandLine;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Loom.AspNetCore.Records;
using Loom.Core.Model;
using Loom.Platform;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Maps;

/// <summary>Defines <c>loom map put</c>, with which an operator corrects one record.</summary>
internal static class CorrectCommand
{
    public static Command Create(CommandLineOptions common)
    {
        Command command = new(
            "put",
            "Correct a record, and keep its time to live and version; exit code 4 when it has changed since you read it"
        );
        Argument<string> key = command.KeyArgument();
        Argument<string?> value = command.Optional<string?>(
            "value",
            "the whole new value: JSON, or base64:BYTES for another format; without it, or with -, standard input"
        );
        Option<long?> read = command.Option<long?>(
            "--if-revision",
            "the revision that loom map get has shown (required)"
        );
        return MapCommands.OnMap(common, command, async (parsed, map) =>
        {
            await map.RequireNoTableAsync();
            string written = parsed.GetRequiredValue(key);
            KeyValue record = await map.FindRecordAsync(written) ?? throw NoRecord(map, written);
            long revision = OptionValues.Positive(parsed, read)
                ?? throw CommandException.Usage(
                    "--if-revision is missing, so this could overwrite a change of the application; nothing was changed",
                    $"add the revision that this command shows: loom map get {ShellWord.Of(map.Name)} {ShellWord.Of(written)}"
                );
            byte[] input = parsed.GetValue(value) is { } text and not "-"
                ? Encoding.UTF8.GetBytes(text)
                : map.Session.ReadInput();
            await CorrectAsync(map, record, revision, input);
            return ExitCode.Ok;
        });
    }

    /// <summary>A new record needs an import, because only the operator can say its version and the exact form of its key.</summary>
    private static CommandException NoRecord(MapSession map, string key) =>
        new(
            ExitCode.NotFound,
            $"the map {map.Name} has no record {key}, and this command only corrects records; nothing was changed",
            $$"""loom map records {{ShellWord.Of(map.Name)}} shows the keys. To add a record, save the line {"format":1,"key":"KEY","version":1,"value":JSON} in a file, with the version that the application writes, and run: loom map import {{ShellWord.Of(map.Name)}} FILE"""
        );

    private static async Task CorrectAsync(MapSession map, KeyValue record, long revision, byte[] input)
    {
        if (record.ModRevision.Number != revision)
        {
            throw map.Changed(map.KeyOf(record.Key), revision);
        }

        (int version, ReadOnlyMemory<byte> old) = RecordVersion.Split(record.Value);
        (byte[] value, string[] removed) = input.AsSpan().StartsWith("base64:"u8)
            ? (BytesOf(input), [])
            : JsonOf(input, old);
        if (MayAddProperty(old.Span, value))
        {
            // The map's shape may lack that property, and an application's next put would then drop it.
            await map.RequireReadsAsync();
        }

        PutOperation put = new(record.Key, RecordVersion.Add(version, value)) { KeepLease = true };
        Revision written = await map.WriteIfUnchangedAsync(record, revision, put);
        map.Session.Data.LineOrJson($"OK\t{written.Number}", new MapChangeOutput(written.Number));
        if (removed.Length > 0)
        {
            map.Session.Note($"The record no longer has: {string.Join(", ", removed)}.");
        }
    }

    private static byte[] BytesOf(byte[] input)
    {
        try
        {
            return Convert.FromBase64String(Encoding.UTF8.GetString(input.AsSpan("base64:".Length)));
        }
        catch (FormatException)
        {
            throw Refusal("the text after base64: is not base64", "encode the bytes with the program base64");
        }
    }

    /// <summary>
    /// Checks the JSON that an operator wants to store in a record against the record's old value, as far as that is
    /// possible without the application's type.
    /// </summary>
    /// <returns>The bytes to store, and the properties that only the old value has.</returns>
    private static (byte[] Value, string[] Removed) JsonOf(byte[] input, ReadOnlyMemory<byte> old)
    {
        if (RecordJson.Readable(old.Span) is null)
        {
            throw Refusal(
                "the stored value is no JSON, so the application probably could not read JSON there",
                "give the new bytes as base64:BYTES, as loom map get shows the old ones"
            );
        }

        JsonElement before = JsonElement.Parse(old.Span, new() { MaxDepth = RecordJson.MaxDepth });
        JsonElement after = Parse(input);
        if (KindOf(before) != KindOf(after))
        {
            throw Refusal(
                $"the stored value is a JSON {KindOf(before)}, and the new one is a JSON {KindOf(after)}",
                "give the whole record, as loom map get --value-only shows it"
            );
        }

        return (Encoding.UTF8.GetBytes(RecordJson.Readable(input)!), [.. NamesOf(before).Except(NamesOf(after))]);
    }

    private static JsonElement Parse(byte[] input)
    {
        try
        {
            return Utf8.IsValid(input)
                ? JsonElement.Parse(input, new() { MaxDepth = RecordJson.MaxDepth, AllowDuplicateProperties = false })
                : throw new JsonException("It is not UTF-8");
        }
        catch (JsonException broken)
        {
            throw Refusal(
                $"the value is no valid JSON ({broken.Message.TrimEnd('.')})",
                "put single quotes around JSON in a shell, or pass it on standard input"
            );
        }
    }

    private static string KindOf(JsonElement value) =>
        value.ValueKind is JsonValueKind.True or JsonValueKind.False
            ? "boolean"
            : value.ValueKind.ToString().ToLowerInvariant();

    private static bool MayAddProperty(ReadOnlySpan<byte> old, ReadOnlySpan<byte> next)
    {
        JsonDocumentOptions options = new() { MaxDepth = RecordJson.MaxDepth };
        return RecordJson.Readable(old) is null
            || RecordJson.Readable(next) is null
            || PathsOf(JsonElement.Parse(next, options)).Except(PathsOf(JsonElement.Parse(old, options))).Any();
    }

    /// <summary>Returns the path of each property at any depth. All elements of a list have the same path.</summary>
    private static IEnumerable<string> PathsOf(JsonElement value) =>
        value.ValueKind switch
        {
            JsonValueKind.Object => value
                .EnumerateObject()
                .SelectMany(property =>
                    PathsOf(property.Value).Prepend("").Select(inner => $"/{property.Name}{inner}")
                ),
            JsonValueKind.Array => value.EnumerateArray().SelectMany(PathsOf),
            _ => [],
        };

    private static IEnumerable<string> NamesOf(JsonElement value) =>
        value.ValueKind == JsonValueKind.Object ? value.EnumerateObject().Select(property => property.Name) : [];

    private static CommandException Refusal(string problem, string fix) =>
        CommandException.Usage(problem + "; nothing was changed", fix);
}
