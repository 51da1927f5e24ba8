namespace Loom.Server.Cli.Maps.Reports;

/// <summary>Quotes text for DuckDB. Other users choose the names in a shape, and an operator runs the script.</summary>
internal static class Sql
{
    public static string Name(string name) => $"\"{name.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";

    public static string Literal(string text) => $"'{text.Replace("'", "''", StringComparison.Ordinal)}'";
}

/// <summary>Hands out the names of one scope, such as a table's columns. DuckDB and some file systems ignore case.</summary>
internal sealed class SqlNames
{
    private readonly HashSet<string> taken = new(StringComparer.OrdinalIgnoreCase);

    /// <summary>Returns the wanted name, with <c>_2</c> or a higher number behind it if it is taken.</summary>
    public string Take(string wanted)
    {
        // No name may start a new line of the script, because DuckDB's shell has commands such as .shell there.
        string plain = wanted.Length == 0 ? "_" : string.Concat(wanted.Select(one => char.IsControl(one) ? '_' : one));
        string name = plain;
        for (int number = 2; !taken.Add(name); number++)
        {
            name = $"{plain}_{number}";
        }

        return name;
    }
}
