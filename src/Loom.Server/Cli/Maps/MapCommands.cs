using System.CommandLine;
using System.Text;
using Loom.Core.Model;

namespace Loom.Server.Cli.Maps;

/// <summary>
/// Defines <c>loom map</c>, which lets an operator work with the records of applications without having their .NET
/// types.
/// </summary>
internal static class MapCommands
{
    public static Command Create(CommandLineOptions common) =>
        new("map", "Look at the records of applications, correct one, or export and import them")
        {
            IndexCommands.List(common),
            RecordCommands.List(common),
            RecordCommands.Get(common),
            FindCommand.Create(common),
            CorrectCommand.Create(common),
            RecordCommands.Delete(common),
            ExportCommand.Create(common),
            RecordImport.Create(common),
            IndexCommands.Show(common),
            IndexCommands.Drop(common),
            UpdatesCommand.Create(common),
            ShapeCommands.Show(common),
            ShapeCommands.Drop(common),
        };

    /// <summary>Gives a command the name of a map as its first argument, and an action on that map.</summary>
    public static Command OnMap(
        CommandLineOptions common,
        Command command,
        Func<ParseResult, MapSession, Task<int>> action
    )
    {
        Argument<string> map = new("map") { Description = "the map's name" };
        command.Arguments.Insert(0, map);
        return common.SetAction(command, (parsed, session) =>
            action(parsed, Open(session, parsed.GetRequiredValue(map)))
        );
    }

    public static MapSession Open(CommandSession session, string name) =>
        MapKeys.IsName(Encoding.UTF8.GetBytes(name))
            ? new(session, name)
            : throw CommandException.Usage($"'{name}' is not a map's name", "loom map list shows the maps");

    public static Argument<string> KeyArgument(this Command command) =>
        command.Argument<string>("key", "the record's key, such as 42, or acme,42 for a tuple");
}
