using System.CommandLine;
using System.Globalization;
using Loom.AspNetCore.Records;
using Loom.Server.Cli.Data;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Maps;

/// <summary>Defines <c>loom map records</c>, <c>loom map get</c> and <c>loom map del</c>.</summary>
internal static class RecordCommands
{
    public static Option<long?> LimitOption(this Command command) =>
        command.Option<long?>("--limit", "at most so many records; by default 100 in a table, and else all");

    public static Command List(CommandLineOptions common)
    {
        Command command = new("records", "List the records of a map at one revision, in the order of their keys");
        Argument<string?> first = command.Optional<string?>(
            "parts",
            "only tuples that begin with these parts, such as acme"
        );
        Option<long?> limit = command.LimitOption();
        return MapCommands.OnMap(common, command, async (parsed, map) =>
        {
            long? max = OptionValues.Positive(parsed, limit);
            Revision revision = (await map.RequireStateAsync()).Revision;
            IEnumerable<KeyRange> ranges = parsed.GetValue(first) is { } parts
                ? RecordKeyText.RangesOf(map.Keys, parts)
                : [map.Keys.Records];
            long count = await map.Session.Client.ReadAsync(store =>
                new RecordPrinter(map, store).PrintAsync(
                    ranges.ToAsyncEnumerable().SelectMany(range => map.ScanAsync(store, range, revision)),
                    max,
                    new RecordListOutput(revision.Number, More: false)
                )
            );
            if (count == 0)
            {
                map.Session.Note("There are no such records.");
            }

            return ExitCode.Ok;
        });
    }

    public static Command Get(CommandLineOptions common)
    {
        Command command = new("get", "Show a record with its revision; exit code 3 when it does not exist");
        Argument<string> key = command.KeyArgument();
        Option<bool> valueOnly = command.Flag("--value-only", "only the value");
        MomentOptions moment = new("--at", "--rev", "as it was at this {0}");
        command.AddOptions(moment.Both);
        return MapCommands.OnMap(common, command, async (parsed, map) =>
        {
            Revision at = new(await moment.ReadAsync(parsed, map.Session) ?? 0);
            KeyValue pair = await map.RequireRecordAsync(parsed.GetRequiredValue(key), at);
            RecordOutput record = await map.Session.Client.ReadAsync(store =>
                new RecordPrinter(map, store).DescribeAsync(pair)
            );
            if (parsed.GetValue(valueOnly))
            {
                map.Session.Data.Line(RecordPrinter.ValueText(record));
                return ExitCode.Ok;
            }

            map.Session.Data.Facts(
                record,
                ("key", record.Key),
                ("revision", record.Revision.ToString(CultureInfo.InvariantCulture)),
                ("version", record.Version.ToString(CultureInfo.InvariantCulture)),
                ("expires", record.ExpiresAt?.ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture)),
                ("value", RecordPrinter.ValueText(record))
            );
            return ExitCode.Ok;
        });
    }

    public static Command Delete(CommandLineOptions common)
    {
        Command command = new("del", "Delete a record with its index entries; exit code 3 when it does not exist");
        Argument<string> key = command.KeyArgument();
        Option<long?> read = command.Option<long?>("--if-revision", "only if the record still has this revision");
        return MapCommands.OnMap(common, command, async (parsed, map) =>
        {
            long? given = OptionValues.Positive(parsed, read);
            KeyValue record = await map.RequireRecordAsync(parsed.GetRequiredValue(key));
            Revision revision = await map.WriteIfUnchangedAsync(
                record,
                given ?? record.ModRevision.Number,
                new DeleteOperation(KeyRange.Single(record.Key))
            );
            map.Session.Data.LineOrJson($"OK\t{revision.Number}", new MapChangeOutput(revision.Number));
            return ExitCode.Ok;
        });
    }
}
