using System.CommandLine;

namespace Loom.Server.Cli;

internal static class CommandSymbols
{
    /// <summary>The help lists options in the order in which they were added.</summary>
    public static void AddOptions(this Command command, params Option[] options) => Array.ForEach(options, command.Add);
}
