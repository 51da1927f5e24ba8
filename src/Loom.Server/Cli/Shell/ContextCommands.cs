using System.CommandLine;
using Loom.Platform;
using Loom.Server.Cli.Client;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Shell;

/// <summary>
/// Defines <c>loom context</c>, which saves the connection settings of clusters under names. None of its commands calls
/// a member, or shows a password.
/// </summary>
internal sealed class ContextCommands(CommandLineOptions common, CommandContext process)
{
    private const int MaxNameLength = 64;

    private readonly ContextFile file = new(process.Environment);

    public static Command Create(CommandLineOptions common, CommandContext process)
    {
        ContextCommands commands = new(common, process);
        return new Command("context", "Keep the endpoints, certificates and user of each cluster under a name")
        {
            commands.Add(),
            commands.Use(),
            commands.List(),
            commands.Show(),
            commands.Remove(),
        };
    }

    /// <summary>
    /// Returns the names of the contexts for Tab completion. That cannot report errors, so an unusable file gives no
    /// names.
    /// </summary>
    public static IEnumerable<string> Names(CommandContext process)
    {
        try
        {
            return new ContextFile(process.Environment).Read().Contexts.Keys;
        }
        catch (CommandException)
        {
            return [];
        }
    }

    private Command Add()
    {
        Command command = new("add", "Save --endpoints, the certificates and --user under a name");
        Argument<string> name = command.Argument<string>("name", "letters, digits, and . _ -");
        Option<bool> force = command.Flag("--force", "replace a context of that name");
        return common.SetAction(command, async (parsed, session) =>
        {
            string added = Checked(parsed.GetValue(name)!);
            Connection connection = ToKeep(common.Flags(parsed));
            await file.ChangeAsync(list =>
                list.Contexts[added] =
                    parsed.GetValue(force) || !list.Contexts.ContainsKey(added)
                        ? connection
                        : throw CommandException.Failure(
                            $"the context '{added}' exists already",
                            "write --force to replace it"
                        )
            );
            if (connection.Password is not null)
            {
                session.Note($"note: the password is saved as plain text in {file.Location}");
            }

            session.Note(
                $"note: write --context {added}, or make it the default: loom context use {ShellWord.Of(added)}"
            );
            return ExitCode.Ok;
        });
    }

    private Command Use()
    {
        Argument<string?> name = Known("the context", ArgumentArity.ZeroOrOne);
        Command command = new("use", "Make a context the current one") { name };
        Option<bool> none = command.Flag("--none", "have no current context");
        return common.SetLocalAction(command, async (parsed, session) =>
        {
            string? chosen = parsed.GetValue(name);
            if (chosen is null != parsed.GetValue(none))
            {
                throw CommandException.Usage("use needs a name or --none", "write one of the two");
            }

            await file.ChangeAsync(list =>
            {
                _ = chosen is null ? null : list.Find(chosen);
                list.Current = chosen;
            });
            foreach (string variable in (string[])["LOOM_CONTEXT", "LOOM_ENDPOINTS", "ETCDCTL_ENDPOINTS"])
            {
                if (ContextChoice.Text(process.Environment[variable]) is not null)
                {
                    session.Note($"note: {variable} is set, and wins over the current context");
                }
            }

            return ExitCode.Ok;
        });
    }

    private Command List()
    {
        Command command = new("list", "List the contexts; * marks the current one");
        return common.SetLocalAction(command, (_, session) =>
        {
            ContextList list = file.Read();
            session.Data.Records(
                [.. list.Contexts.OrderBy(pair => pair.Key, StringComparer.Ordinal)],
                pair => Json(pair.Key, pair.Value, pair.Key == list.Current),
                "contexts",
                ["NAME", "CURRENT", "ENDPOINTS", "USER"],
                pair => [pair.Key, pair.Key == list.Current ? "*" : "", pair.Value.Endpoints!, UserOf(pair.Value) ?? ""]
            );
            return Task.FromResult(ExitCode.Ok);
        });
    }

    private Command Show()
    {
        Argument<string?> name = Known("without it: what a command would use now", ArgumentArity.ZeroOrOne);
        Command command = new("show", "Show a context, or the settings that are in force") { name };
        return common.SetAction(command, (parsed, session) =>
        {
            (Connection connection, string? shown) = parsed.GetValue(name) is { } asked
                ? (file.Read().Find(asked), asked)
                : common.Resolve(parsed);
            session.Data.Facts(Json(shown, connection, isCurrent: null), Facts(shown, connection));
            return Task.FromResult(ExitCode.Ok);
        });
    }

    private Command Remove()
    {
        Argument<string?> name = Known("the context", ArgumentArity.ExactlyOne);
        Command command = new("remove", "Forget a context; the cluster is not changed") { name };
        return common.SetLocalAction(command, async (parsed, session) =>
        {
            string removed = parsed.GetValue(name)!;
            bool wasCurrent = false;
            await file.ChangeAsync(list =>
            {
                _ = list.Find(removed);
                list.Contexts.Remove(removed);
                wasCurrent = list.Current == removed;
                list.Current = wasCurrent ? null : list.Current;
            });
            if (wasCurrent)
            {
                session.Note($"note: no context is current now, so commands go to {Endpoints.Default}");
            }

            return ExitCode.Ok;
        });
    }

    private Argument<string?> Known(string help, ArgumentArity arity)
    {
        Argument<string?> name = new("name")
        {
            Description = help,
            Arity = arity,
            HelpName = "name",
        };
        name.CompletionSources.Add(_ => Names(process));
        return name;
    }

    private static string Checked(string name) =>
        name.Length is > 0 and <= MaxNameLength
        && char.IsAsciiLetterOrDigit(name[0])
        && name.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-')
            ? name
            : throw CommandException.Usage(
                $"'{name}' cannot be the name of a context",
                $"write up to {MaxNameLength} letters, digits, and . _ -, such as prod-eu"
            );

    /// <summary>
    /// Returns the connection settings that <c>loom context</c> saves under a name. It checks the flags as a command
    /// would, and makes their paths absolute.
    /// </summary>
    private static Connection ToKeep(Connection flags)
    {
        _ = Endpoints.Parse(flags.Endpoints ?? "");
        _ = ClientTls.Of(flags.Cacert ?? "", flags.Cert ?? "", flags.Key ?? "", skipVerify: false);
        _ = Login.Of(flags.User ?? "", flags.Password ?? "", _ => "");
        static string? Full(string? path) => path is null ? null : Path.GetFullPath(path);
        return flags with
        {
            Cacert = Full(flags.Cacert),
            Cert = Full(flags.Cert),
            Key = Full(flags.Key),
            User = UserOf(flags),
            Password = PasswordOf(flags),
        };
    }

    private static string? UserOf(Connection connection) => connection.User?.Split(':')[0];

    private static string? PasswordOf(Connection connection) =>
        connection.Password ?? connection.User?.Split(':', 2).ElementAtOrDefault(1);

    private static (string Name, string? Text)[] Facts(string? name, Connection connection) =>
        [
            ("context", name),
            ("endpoints", connection.Endpoints ?? Endpoints.Default),
            ("cacert", connection.Cacert),
            ("cert", connection.Cert),
            ("key", connection.Key),
            ("tls", connection.InsecureSkipTlsVerify == true ? "any certificate is accepted" : null),
            ("user", UserOf(connection)),
            ("password", PasswordOf(connection) is null ? null : "(hidden)"),
        ];

    private static ContextOutput Json(string? name, Connection connection, bool? isCurrent) =>
        new(
            name,
            Endpoints.Parse(connection.Endpoints ?? Endpoints.Default),
            connection.Cacert,
            connection.Cert,
            connection.Key,
            connection.InsecureSkipTlsVerify == true,
            UserOf(connection),
            HasPassword: PasswordOf(connection) is not null,
            isCurrent
        );
}
