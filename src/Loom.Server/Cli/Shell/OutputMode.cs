namespace Loom.Server.Cli.Shell;

/// <summary>
/// How a command writes its data: a table on a terminal, tab-separated lines elsewhere, or what <c>-o</c> asks for.
/// </summary>
internal enum OutputMode
{
    Plain,
    Table,
    Json,

    /// <summary>JSON lines, with one object for each record.</summary>
    JsonLines,
}
