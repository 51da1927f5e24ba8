using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;
using System.CommandLine.Parsing;
using Loom.Core.Options;
using Loom.Server.Cli.Shell;
using Loom.Server.Errors;

namespace Loom.Server.Cli;

/// <summary>
/// Parses and runs every command of <c>loom</c> except <c>serve</c>. That one is listed here only for the help, because
/// <see cref="Program"/> passes it to its own parser.
/// </summary>
internal static class LoomCommandLine
{
    /// <summary>
    /// Commands of etcdctl and other tools that <c>loom</c> lacks, each with a hint on what to use instead.
    /// </summary>
    private static readonly Dictionary<string, string> OfOtherTools = new()
    {
        ["set"] = "use: loom put",
        ["delete"] = "use: loom del",
        ["rm"] = "use: loom del",
        ["endpoint"] = "use: loom status",
        ["snapshot"] = "use: loom backup save, or: loom backup restore",
        ["move-leader"] = "use: loom member transfer-leadership",
        ["defrag"] = "a member frees its space by itself, after: loom compact",
        ["elect"] =
            "use: loom lock, or etcdctl elect: a node speaks etcd's v3 API, and so does an application with Loom.Etcd",
        ["txn"] = "use etcdctl txn: a node speaks etcd's v3 API, and so does an application with Loom.Etcd",
    };

    public static async Task<int> RunAsync(
        IReadOnlyList<string> arguments,
        CommandContext context,
        IReadOnlyList<Command> others,
        CancellationToken cancellationToken
    )
    {
        RootCommand root = Build(context, others);
        if (arguments is [Candidates.Verb, ..])
        {
            Candidates.Write(context.Output, root, [.. arguments.Skip(1)]);
            return ExitCode.Ok;
        }

        ParseResult parsed = root.Parse(WithHelpLast([.. arguments]));
        if (
            parsed.Action is ParseErrorAction
            || OptionAsArgument(parsed) is not null
            || UnknownCommand(parsed) is not null
        )
        {
            WriteUsageError(context.Error, parsed);
            return ExitCode.Usage;
        }

        // The commands handle signals themselves. System.CommandLine's timeout of two seconds would end a demo in the
        // middle of its cleanup.
        InvocationConfiguration configuration = new()
        {
            Output = context.Output,
            Error = context.Error,
            EnableDefaultExceptionHandler = false,
            ProcessTerminationTimeout = null,
        };
        try
        {
            return await parsed.InvokeAsync(configuration, cancellationToken);
        }
        finally
        {
            await context.Output.FlushAsync(CancellationToken.None);
        }
    }

    internal static RootCommand Build(CommandContext context, IReadOnlyList<Command> others)
    {
        CommandLineOptions common = new(context);
        RootCommand root = new(
            "Loom: one consistent state in several datacenters. `loom serve` runs a node; the other commands talk to one."
        );
        common.AddTo(root);
        CommandGroup[] groups = CommandGroup.All(common, context, others);
        foreach ((Command command, _) in groups.SelectMany(group => group.Commands))
        {
            root.Subcommands.Add(command);
        }

        HelpOption help = root.Options.OfType<HelpOption>().Single();
        help.Action = new HelpText(groups, common, (HelpAction)help.Action!);
        return root;
    }

    /// <summary>Rewrites <c>loom help X</c> as <c>loom X --help</c>, and returns other arguments unchanged.</summary>
    public static string[] WithHelpLast(string[] arguments) =>
        arguments is ["help", .. var command] ? [.. command, "--help"] : arguments;

    /// <summary>
    /// Prints a usage error: one line names the word that was not understood, and one suggests the nearest valid word.
    /// </summary>
    private static void WriteUsageError(TextWriter error, ParseResult parsed)
    {
        string? first = UnknownCommand(parsed);
        Command command = first is null ? parsed.CommandResult.Command : parsed.RootCommandResult.Command;
        string? unknown = first
            ?? OptionAsArgument(parsed)
            ?? (parsed.UnmatchedTokens.Count > 0 ? parsed.UnmatchedTokens[0] : null);
        if (unknown is null)
        {
            bool verbMissing = command is { Subcommands.Count: > 0, Action: null };
            string problem = verbMissing
                ? (command is RootCommand ? "a command is missing" : $"'{command.Name}' needs a command")
                : parsed.Errors[0].Message;
            string fix = verbMissing
                ? $"write one of: {string.Join(", ", command.Subcommands.Where(c => !c.Hidden).Select(c => c.Name))}"
                : $"loom {Path(parsed.CommandResult)}--help shows the usage";
            ErrorText.Write(error, problem, fix);
            return;
        }

        bool isOption = unknown.StartsWith('-');
        IEnumerable<string> known = isOption
            ? Options(parsed.CommandResult)
            : command.Subcommands.Where(c => !c.Hidden).Select(c => c.Name);
        string? near = Below(command, unknown) ?? Spelling.Nearest(unknown.Split('=')[0], known);
        string what =
            isOption ? $"unknown option {unknown}"
            : command is { Subcommands.Count: > 0, Action: null } ? $"unknown command '{unknown}'"
            : $"'{unknown}' is one argument too many";
        if (command is RootCommand && OfOtherTools.TryGetValue(unknown, out string? instead))
        {
            ErrorText.Write(error, what, instead);
            return;
        }

        near = unknown is ['-', 'w', ..] || unknown.StartsWith("--write-out", StringComparison.Ordinal) ? "-o" : near;
        string path = first is null ? Path(parsed.CommandResult) : "";
        ErrorText.Write(error, what, near is null ? $"loom {path}--help shows the usage" : $"did you mean {near}?");
    }

    /// <summary>
    /// Returns the unknown word that stands where a command should, or null if there is none. The parser would skip
    /// such a word if a command or <c>--help</c> follows it.
    /// </summary>
    private static string? UnknownCommand(ParseResult parsed) =>
        parsed.UnmatchedTokens is [[not '-', ..] word, ..]
        && parsed.Tokens.TakeWhile(token => token.Type != TokenType.Command).Any(token => token.Value == word)
            ? word
            : null;

    /// <summary>
    /// Returns a misspelt option that the parser has taken for an argument, or null if there is none. Without this
    /// check, <c>get a --prefx</c> would read up to the key "--prefx". After <c>--</c>, every word is an argument.
    /// </summary>
    private static string? OptionAsArgument(ParseResult parsed)
    {
        CommandResult command = parsed.CommandResult;
        Token[] arguments =
        [
            .. command.Tokens,
            .. command.Children.OfType<ArgumentResult>().SelectMany(one => one.Tokens),
        ];
        return parsed
            .Tokens.TakeWhile(token => token.Type != TokenType.DoubleDash)
            .FirstOrDefault(token =>
                token is { Type: TokenType.Argument, Value: ['-', '-', _, ..] or ['-', >= 'a' and <= 'z', ..] }
                && arguments.Contains(token)
            )
            ?.Value;
    }

    /// <summary>
    /// Returns the full command for a subcommand whose group the user has left out, such as "member
    /// transfer-leadership" for "transfer-leadership". Returns null unless exactly one group has that subcommand.
    /// </summary>
    private static string? Below(Command command, string name) =>
        command.Subcommands.Where(group => group.Subcommands.Any(below => below.Name == name)).ToArray() is [var only]
            ? $"{only.Name} {name}"
            : null;

    private static IEnumerable<string> Options(CommandResult? result)
    {
        for (SymbolResult? at = result; at is not null; at = at.Parent)
        {
            foreach (Option option in at is CommandResult c ? c.Command.Options.Where(o => !o.Hidden) : [])
            {
                yield return option.Name;
            }
        }
    }

    private static string Path(CommandResult result) =>
        result.Parent is CommandResult parent ? $"{Path(parent)}{result.Command.Name} " : "";
}
