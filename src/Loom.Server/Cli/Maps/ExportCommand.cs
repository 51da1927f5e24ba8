using System.CommandLine;
using System.Text;
using Loom.AspNetCore.Records;
using Loom.Core.Shapes;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Maps;

/// <summary>Defines <c>loom map export</c>. <see cref="ExportFile"/> describes the format, and reads it.</summary>
internal static class ExportCommand
{
    public static Command Create(CommandLineOptions common) =>
        MapCommands.OnMap(
            common,
            new("export", "Print all records of a map at one revision, as JSON lines for loom map import"),
            async (_, map) =>
            {
                MapState state = await map.RequireStateAsync();
                return await map.Session.Client.ReadAsync(store => WriteAsync(map, store, state));
            }
        );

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
        session.Data.Json(new ExportStartOutput(map.Name, state.Revision.Number, ShapeOf(session, state), updates));
        await foreach (KeyValue record in map.ScanAsync(store, map.Keys.Records, state.Revision))
        {
            if (session.Context.IsOutputClosed())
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
