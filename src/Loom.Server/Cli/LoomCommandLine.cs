using System.CommandLine;
using System.CommandLine.Invocation;
using System.CommandLine.Parsing;
using Loom.Server.Cli.Backups;
using Loom.Server.Cli.Cluster;
using Loom.Server.Cli.Data;
using Loom.Server.Cli.Diagnosis;
using Loom.Server.Cli.Import;
using Loom.Server.Cli.Security;
using Loom.Server.Cli.Shell;
using Loom.Server.Errors;
using Loom.Store.Options;

namespace Loom.Server.Cli;

/// <summary>
/// The client commands of <c>loom</c>. <c>serve</c> is here only for the help: <see cref="Program"/> hands it to its
/// own parser.
/// </summary>
internal static class LoomCommandLine
{
    /// <summary>What etcd's own client does for a node, and <c>loom</c> does not do again.</summary>
    private static readonly string[] EtcdctlOnly = ["elect", "endpoint", "snapshot", "move-leader"];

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

        ParseResult parsed = root.Parse(arguments);
        if (parsed.Action is ParseErrorAction || OptionAsArgument(parsed) is not null)
        {
            WriteUsageError(context.Error, parsed);
            return ExitCode.Usage;
        }

        // Signals are the commands' own: the library's two seconds would end a demo in the middle of its cleaning up.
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
        root.Subcommands.Add(
            new Command("serve", "Run a node (loom serve --help lists its settings)")
            {
                TreatUnmatchedTokensAsErrors = false,
            }
        );
        foreach (
            Command command in (Command[])
                [
                    KvCommands.Put(common),
                    KvCommands.Get(common),
                    KvCommands.Delete(common),
                    TxnCommand.Create(common),
                    WatchCommand.Create(common),
                    HistoryCommand.Create(common),
                    DiffCommand.Create(common),
                    LeaseCommands.Create(common),
                    LockCommand.Create(common),
                    JobCommands.Create(common),
                    StatusCommand.Create(common),
                    DoctorCommand.Create(common),
                    DebugCommand.Create(common),
                    MemberCommands.Create(common),
                    ConfigCommands.Create(common),
                    PlanCommand.Create(common),
                    ImportCommand.Create(common),
                    WhyCommand.Create(common),
                    EventsCommand.Create(common),
                    AuditCommand.Create(common, context),
                    BackupCommands.Create(common),
                    VerifyCommand.Create(common),
                    RecoverCommand.Create(common),
                    CompactCommand.Create(common),
                    AlarmCommands.Create(common),
                    CertsCommands.Create(common),
                    AuthCommands.Create(common),
                    UserCommands.Create(common),
                    RoleCommands.Create(common),
                    ContextCommands.Create(common, context),
                    CompletionCommand.Create(context),
                    VersionText.Create(common),
                    ManualCommand.Create(context),
                    ExplainCommand.Create(common),
                    .. others,
                ]
        )
        {
            root.Subcommands.Add(command);
        }

        return root;
    }

    /// <summary>One line with the word that was not understood, one with the nearest that would be.</summary>
    private static void WriteUsageError(TextWriter error, ParseResult parsed)
    {
        Command command = parsed.CommandResult.Command;
        string? unknown = OptionAsArgument(parsed)
            ?? (parsed.UnmatchedTokens.Count > 0 ? parsed.UnmatchedTokens[0] : null);
        if (unknown is null)
        {
            bool verbMissing = command.Subcommands.Count > 0;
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
        string? near = Spelling.Nearest(unknown.Split('=')[0], known);
        string what =
            isOption ? $"unknown option {unknown}"
            : command.Subcommands.Count > 0 ? $"unknown command '{unknown}'"
            : $"'{unknown}' is one argument too many";
        if (command is RootCommand && EtcdctlOnly.Contains(unknown))
        {
            ErrorText.Write(error, what, $"use etcdctl {unknown}: a node speaks etcd's v3 API");
            return;
        }

        ErrorText.Write(
            error,
            what,
            near is null ? $"loom {Path(parsed.CommandResult)}--help shows the usage" : $"did you mean {near}?"
        );
    }

    /// <summary>
    /// A misspelt option is taken for an argument that is still open: <c>get a --prefx</c> would read up to the key
    /// "--prefx". After <c>--</c> anything is an argument.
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
                token is { Type: TokenType.Argument, Value: ['-', '-', _, ..] } && arguments.Contains(token)
            )
            ?.Value;
    }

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
