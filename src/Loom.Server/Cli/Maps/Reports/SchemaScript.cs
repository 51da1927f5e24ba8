using System.Text;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Maps.Reports;

/// <summary>A table of an export, with its name in SQL.</summary>
internal sealed record ExportedTable(string Name, string Map, int Version, TableFile File);

/// <summary>Writes the script that loads the files of an export into typed tables of DuckDB.</summary>
internal static class SchemaScript
{
    public static string Of(IEnumerable<ExportedTable> tables, Revision revision)
    {
        StringBuilder script = new();
        script.Append(Comment($"Written by loom map export. All tables show revision {revision.Number}."));
        script.Append(Comment($"Run it in this folder: duckdb -bail NAME.duckdb < {ExportFolder.ScriptName}"));

        // With one transaction, a database never has the tables of two exports after a load that has failed.
        script.Append("BEGIN;\n\n");
        foreach (ExportedTable table in tables)
        {
            script.Append(Comment($"{table.File.Records} records of the map {table.Map}, version {table.Version}"));
            script.AppendJoin("", table.File.Notes.Select(note => Comment($"Note: {note}")));
            script.Append(CreateTable(table));
        }

        return script.Append("COMMIT;\n").ToString();
    }

    /// <summary>The text may hold a name that another user has chosen, and a line break in it would end the comment.</summary>
    private static string Comment(string text) => $"-- {TerminalText.Cell(text)}\n";

    private static string CreateTable(ExportedTable table)
    {
        IEnumerable<string> columns = table.File.Columns.Select(column =>
            $"    {Sql.Name(column.Name)}: {Sql.Literal(column.Values.SqlType)}"
        );
        return $"CREATE OR REPLACE TABLE {Sql.Name(table.Name)} AS\n"
            + $"SELECT * FROM read_json({Sql.Literal(table.File.FileName)}, format = 'newline_delimited', columns = {{\n"
            + string.Join(",\n", columns)
            + "\n});\n\n";
    }
}
