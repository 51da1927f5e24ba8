using Loom.AspNetCore.Records;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Maps.Reports;

/// <summary>Runs <c>loom map export --to</c>, which writes several maps at one revision as tables for DuckDB.</summary>
internal sealed class TableExport(CommandSession session, string path)
{
    /// <summary>A letter takes up to three bytes, and the name of a file may have 255.</summary>
    private const int MaxStemChars = 64;

    private readonly List<ExportedTable> tables = [];
    private readonly SharedScale scale = new();
    private readonly SqlNames stems = new();
    private readonly SqlNames tableNames = new();

    public async Task<int> RunAsync(MapSession[] maps)
    {
        Revision revision;
        try
        {
            revision = await LocalFiles.RunAsync(() => WriteAsync(maps));
        }
        catch (CommandException error)
        {
            throw new CommandException(
                error.ExitCode,
                $"{error.Message.TrimEnd('.')}; no export was written",
                FixOf(error),
                error.Code
            );
        }

        Print(revision);
        return ExitCode.Ok;
    }

    private static string? FixOf(CommandException error) =>
        error.Code == LoomError.NameOf(LoomErrorCode.Compacted)
            ? "run the export again; if it fails again, keep more history than it takes, as with loom config set history 1h"
            : error.Fix;

    /// <summary>Returns a map's name as a name for files and tables, such as <c>shop_orders</c> for <c>shop/orders</c>.</summary>
    private static string StemOf(string map) =>
        string.Concat(map.Take(MaxStemChars).Select(letter => char.IsLetterOrDigit(letter) ? letter : '_'));

    private async Task<Revision> WriteAsync(MapSession[] maps)
    {
        List<MapState> states = [];
        foreach (MapSession map in maps)
        {
            states.Add(await map.RequireStateAsync());
        }

        // A shape only grows, so one that was read later describes all records of the first revision.
        Revision revision = states[0].Revision;
        using ExportFolder folder = ExportFolder.Create(path);
        foreach ((MapSession map, MapState state) in maps.Zip(states))
        {
            await WriteMapAsync(map, state, folder, revision);
        }

        folder.Finish(SchemaScript.Of(tables, revision));
        return revision;
    }

    private async Task WriteMapAsync(MapSession map, MapState state, ExportFolder folder, Revision revision)
    {
        string stem = stems.Take(StemOf(map.Name));
        SortedDictionary<int, TableFile> versions = await session.Client.ReadAsync(async store =>
        {
            using MapTables files = new(map, state, stem, folder, scale);
            return await files.WriteAsync(store, revision);
        });

        // With several versions no table has the plain name. So an older report fails, and does not miss records unseen.
        foreach ((int version, TableFile file) in versions)
        {
            string name = tableNames.Take(versions.Count == 1 ? stem : $"{stem}_v{version}");
            tables.Add(new(name, map.Name, version, file));
        }
    }

    private void Print(Revision revision)
    {
        session.Progress.Clear();
        session.Data.Records(
            tables,
            table => new TableOutput(table.Name, table.Map, table.Version, table.File.Records, [.. table.File.Notes]),
            "tables",
            ["TABLE", "MAP", "RECORDS"],
            table => [table.Name, table.Map, $"{table.File.Records}"],
            head: new TableListOutput(revision.Number)
        );
        foreach (ExportedTable table in tables)
        {
            foreach (string note in table.File.Notes)
            {
                session.Note(TerminalText.Cell($"note: table {table.Name}: {note}"));
            }
        }

        session.Note(
            $"Exported revision {revision.Number}. To load it, run this in {path}: duckdb -bail report.duckdb < {ExportFolder.ScriptName}"
        );
    }
}
