using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;

namespace Loom.Server.Cli;

/// <summary>
/// Prints the text of <c>--help</c>. For <c>loom</c> itself it lists the commands in groups, on 24 lines of 80 columns.
/// For a command it shows the text of System.CommandLine, without the shared options that the command does not use.
/// </summary>
internal sealed class HelpText(CommandGroup[] groups, CommandLineOptions common, HelpAction usual)
    : SynchronousCommandLineAction
{
    public override bool ClearsParseErrors => true;

    public override int Invoke(ParseResult parseResult)
    {
        Command command = parseResult.CommandResult.Command;
        if (command is RootCommand)
        {
            WriteGroups(parseResult.InvocationConfiguration.Output);
            return 0;
        }

        foreach (Option unused in common.UnusedBy(command))
        {
            unused.Hidden = true;
        }

        return usual.Invoke(parseResult);
    }

    private void WriteGroups(TextWriter output)
    {
        output.WriteLine("Loom: one consistent state in several datacenters.");
        output.WriteLine("Usage: loom COMMAND [OPTION]...");
        output.WriteLine();
        foreach (CommandGroup group in groups)
        {
            string title = group.Title;
            foreach ((Command Command, string Brief)[] row in group.Commands.Where(one => !one.Command.Hidden).Chunk(2))
            {
                string second = row is [_, var right] ? $"{right.Command.Name, -11}{right.Brief}" : "";
                output.WriteLine($"{title, -10}{row[0].Command.Name, -8}{row[0].Brief, -25}{second}".TrimEnd());
                title = "";
            }
        }

        output.WriteLine();
        output.WriteLine("loom help COMMAND shows its options. --endpoints HOST:PORT names the cluster.");
    }
}
