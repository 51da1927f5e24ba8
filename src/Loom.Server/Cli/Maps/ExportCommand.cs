using System.CommandLine;
using System.Text;
using Loom.AspNetCore.Records;
using Loom.Core.Shapes;
using Loom.Server.Cli.Maps.Reports;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Maps;

/// <summary>
/// Defines <c>loom map export</c>. <see cref="ExportFile"/> describes the format that it prints, and reads it. With
/// <c>--to</c>, <see cref="TableExport"/> does the work.
/// </summary>
internal static class ExportCommand
{
    /// <summary>Asking whether the output is closed takes a system call.</summary>
    private const int RecordsPerCheck = 64;

    public static Command Create(CommandLineOptions common)
    {
        Command command = new(
            "export",
            "Print a map at one revision for loom map import, or write several maps as tables for reports"
        );
        Argument<string[]> names = command.Argument<string[]>(
            "map",
            "the map's name, or several names with --to",
            ArgumentArity.OneOrMore
        );
        Option<string?> to = command.Option<string?>(
            "--to",
            "write typed tables for DuckDB into this new or empty folder",
            "folder"
        );
        return common.SetAction(command, (parsed, session) =>
            RunAsync(session, parsed.GetRequiredValue(names), parsed.GetValue(to))
        );
    }

    private static async Task<int> RunAsync(CommandSession session, string[] names, string? folder)
    {
        MapSession[] maps = [.. names.Distinct().Select(name => MapCommands.Open(session, name))];
        if (!string.IsNullOrEmpty(folder))
        {
            return await new TableExport(session, folder).RunAsync(maps);
        }

        if (folder is not null || maps is not [MapSession map])
        {
            throw CommandException.Usage(
                "an export of tables needs a folder, and nothing was written",
                "add --to FOLDER, or name only one map to print it for loom map import"
            );
        }

        MapState state = await map.RequireStateAsync();
        return await session.Client.ReadAsync(store => WriteAsync(map, store, state));
    }

    private static RawJson? ShapeOf(CommandSession session, MapState state)
    {
        if (MapShape.Read(state.Shape.Span) is { } shape)
        {
            return new(Encoding.UTF8.GetString(shape.Write()));
        }

        if (!state.Shape.IsEmpty)
        {
            session.Note("note: the shape of the map cannot be read, so the export has none");
        }

        return null;
    }

    private static async Task<int> WriteAsync(MapSession map, ILoomStore store, MapState state)
    {
        CommandSession session = map.Session;
        RecordPrinter printer = new(map, store);
        long count = 0;
        RawJson? updates = await UpdateExport.ReadAsync(map, store, state.Revision);
        RawJson? sequences = await SequenceExport.ReadAsync(map, store, state.Revision);
        session.Data.Json(
            new ExportStartOutput(map.Name, state.Revision.Number, ShapeOf(session, state), updates, sequences)
        );
        await foreach (KeyValue record in map.ScanAsync(store, map.Keys.Records, state.Revision))
        {
            if (count % RecordsPerCheck == 0 && session.Context.IsOutputClosed())
            {
                return ExitCode.Failure;
            }

            session.Data.Json(await printer.DescribeAsync(record));
            count++;
            if (!session.Context.IsTerminal)
            {
                session.Progress.Show("Exporting", (double)count / state.Records);
            }
        }

        session.Data.Json(new ExportEndOutput(count));
        session.Note($"Exported {count} records of {map.Name} at revision {state.Revision.Number}.");
        return ExitCode.Ok;
    }
}
