using System.CommandLine;
using Loom.Core.Options;
using Loom.Platform;
using Loom.Server.Cli.Client;
using Loom.Server.Cli.Shell;
using Loom.Server.Configuration;
using Loom.Server.Errors;

namespace Loom.Server.Cli;

/// <summary>
/// Defines the options that every client command takes, and runs each command in the same way: it opens a
/// <see cref="CommandSession"/>, prints any error, and returns the exit code.
/// </summary>
internal sealed class CommandLineOptions
{
    private readonly CommandContext context;
    private readonly Dictionary<Command, Option[]> unused = [];
    private readonly Option<string?> endpoints = new("--endpoints")
    {
        HelpName = "host:port,...",
        Description = "members to ask, in this order (LOOM_ENDPOINTS) [127.0.0.1:2379]",
    };

    private readonly Option<string?> named = new("--context")
    {
        HelpName = "name",
        Description = "the cluster, as loom context add saved it (LOOM_CONTEXT)",
    };

    private readonly Option<string?> output = new("--output", "-o")
    {
        HelpName = "json|jsonl|table|plain",
        Description = "table on a terminal, plain elsewhere",
    };
    private readonly DurationOption timeout = new("--timeout", "how long a call may take", "10s")
    {
        Aliases = { "--command-timeout" },
        Least = TimeSpan.FromMilliseconds(1),
    };
    private readonly Option<string?> certs = new("--certs")
    {
        HelpName = "folder",
        Description = "a client's folder from loom certs add-client, in place of the next three (LOOM_CERTS)",
    };
    private readonly Option<string?> cacert = new("--cacert")
    {
        HelpName = "file",
        Description = "CA of the members' certificates, PEM (LOOM_CACERT)",
    };
    private readonly Option<string?> cert = new("--cert")
    {
        HelpName = "file",
        Description = "certificate to show, PEM (LOOM_CERT)",
    };
    private readonly Option<string?> key = new("--key")
    {
        HelpName = "file",
        Description = "its private key, PEM (LOOM_KEY)",
    };
    private readonly Option<bool> skipVerify = new("--insecure-skip-tls-verify")
    {
        Description = "accept any certificate: encrypted, but a machine in between can read and change everything",
    };
    private readonly Option<string?> user = new("--user")
    {
        HelpName = "name[:password]",
        Description = "who calls, where the cluster asks (LOOM_USER); without a password it is asked for",
    };
    private readonly Option<string?> password = new("--password")
    {
        HelpName = "password",
        Description = "that user's password (LOOM_PASSWORD)",
    };
    private readonly Option<bool> quiet = new("--quiet", "-q")
    {
        Description = "no notes on standard error, only errors",
    };

    public CommandLineOptions(CommandContext context)
    {
        this.context = context;
        named.CompletionSources.Add(_ => ContextCommands.Names(context));
    }

    private Option[] OfConnection => [endpoints, named, timeout, certs, cacert, cert, key, skipVerify, user, password];

    /// <summary>
    /// Adds the shared options to the root command, so that they may also stand before the command's name, as with
    /// etcdctl.
    /// </summary>
    public void AddTo(Command root)
    {
        foreach (Option option in (Option[])[output, quiet, .. OfConnection])
        {
            option.Recursive = true;
            root.Add(option);
        }
    }

    /// <summary>Sets the action of a command that calls a member, and returns the command.</summary>
    public Command SetAction(Command command, Func<ParseResult, CommandSession, Task<int>> action)
    {
        unused[command] = [];
        command.SetAction((parsed, cancellationToken) => RunAsync(parsed, action, cancellationToken));
        return command;
    }

    /// <summary>
    /// Sets the action of a command that calls no member, and returns the command. Its help omits the connection
    /// options.
    /// </summary>
    public Command SetLocalAction(Command command, Func<ParseResult, CommandSession, Task<int>> action)
    {
        unused[SetAction(command, action)] = OfConnection;
        return command;
    }

    /// <summary>
    /// Returns the flags with which the user has named the cluster, each after a space, and without any password. A
    /// command that Loom suggests must include them, or it would go to another cluster.
    /// </summary>
    public string ConnectionWords(ParseResult parsed)
    {
        IEnumerable<string> words =
            from option in (Option<string?>[])[endpoints, named, certs, cacert, cert, key, user]
            let value = parsed.GetValue(option)
            where value is not null
            select $" {option.Name} {ShellWord.Of(option == user ? value.Split(':')[0] : value)}";
        return string.Concat(words) + (parsed.GetValue(skipVerify) ? $" {skipVerify.Name}" : "");
    }

    /// <summary>
    /// Returns the shared options that the help of a command omits. A command that only groups others uses none of
    /// them.
    /// </summary>
    public Option[] UnusedBy(Command command) => unused.GetValueOrDefault(command) ?? [output, quiet, .. OfConnection];

    private async Task<int> RunAsync(
        ParseResult parsed,
        Func<ParseResult, CommandSession, Task<int>> action,
        CancellationToken cancellationToken
    )
    {
        try
        {
            await using CommandSession session = Open(parsed, cancellationToken);
            return await action(parsed, session);
        }
        catch (CommandException exception)
        {
            ErrorText.Write(context.Error, exception.Message, exception.Fix, exception.Code);
            return exception.ExitCode;
        }
        catch (ConfigurationException exception)
        {
            ErrorText.Write(context.Error, exception.Message, exception.Fix);
            return ExitCode.Usage;
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            return ExitCode.Interrupted;
        }
        finally
        {
            await context.Output.FlushAsync(CancellationToken.None);
        }
    }

    /// <summary>Returns the connection settings that the flags give, without those of variables or contexts.</summary>
    public Connection Flags(ParseResult parsed) =>
        new Connection
        {
            Endpoints = ContextChoice.Text(parsed.GetValue(endpoints)),
            Cacert = ContextChoice.Text(parsed.GetValue(cacert)),
            Cert = ContextChoice.Text(parsed.GetValue(cert)),
            Key = ContextChoice.Text(parsed.GetValue(key)),
            InsecureSkipTlsVerify = parsed.GetResult(skipVerify) is { Implicit: false }
                ? parsed.GetValue(skipVerify)
                : null,
            User = ContextChoice.Text(parsed.GetValue(user)),
            Password = ContextChoice.Text(parsed.GetValue(password)),
        }.OverFolder(ContextChoice.Text(parsed.GetValue(certs)));

    /// <summary>
    /// Returns the connection settings that flags, environment variables and saved contexts (<c>loom context</c>) give
    /// together, and the name of the context that is used, if any.
    /// </summary>
    public (Connection Connection, string? Context) Resolve(ParseResult parsed) =>
        ContextChoice.Resolve(Flags(parsed), parsed.GetValue(named), context.Environment);

    public static CommandClient Connect(
        Connection to,
        CommandContext context,
        TimeSpan limit,
        bool isEtcd,
        CancellationToken cancellationToken
    )
    {
        IReadOnlyList<string> endpoints = Endpoints.Parse(to.Endpoints ?? Endpoints.Default);
        ClientTls tls = ClientTls.Of(to.Cacert ?? "", to.Cert ?? "", to.Key ?? "", to.InsecureSkipTlsVerify == true);
        if (!string.IsNullOrEmpty(to.User))
        {
            Endpoints.RequireTlsOfAllOrNone(endpoints, tls.IsAsked);
        }

        return new CommandClient(
            endpoints,
            tls,
            Login.Of(to.User ?? "", to.Password ?? "", context.AskSecret, isEtcd),
            limit,
            cancellationToken
        );
    }

    private CommandSession Open(ParseResult parsed, CancellationToken cancellationToken)
    {
        if (OtherVariables.MisspeltForClients(context.Environment) is var (variable, near))
        {
            throw CommandException.Usage($"unknown variable {variable}", $"did you mean {near}?");
        }

        TimeSpan limit = timeout.Read(parsed);
        OutputMode mode = parsed.GetValue(output) switch
        {
            null => context.IsTerminal ? OutputMode.Table : OutputMode.Plain,
            "json" => OutputMode.Json,
            "jsonl" => OutputMode.JsonLines,
            "table" => OutputMode.Table,
            "plain" => OutputMode.Plain,
            { } other => throw CommandException.Usage(
                $"the output mode '{other}' does not exist",
                "write -o json, jsonl, table or plain"
            ),
        };
        return new CommandSession(
            context,
            new Lazy<CommandClient>(() =>
                Connect(Resolve(parsed).Connection, context, limit, isEtcd: false, cancellationToken)
            ),
            new DataWriter(context.Output, mode, context.IsTerminal),
            parsed.GetValue(quiet),
            cancellationToken
        );
    }
}

/// <summary>Holds what one run of a client command needs: its client, its output and its progress line.</summary>
internal sealed class CommandSession(
    CommandContext context,
    Lazy<CommandClient> client,
    DataWriter data,
    bool quiet,
    CancellationToken cancellationToken
) : IAsyncDisposable
{
    /// <summary>
    /// The client of the cluster. It is created on first use, so a command that calls no member needs no context and no
    /// password.
    /// </summary>
    public CommandClient Client => client.Value;

    public CommandContext Context => context;

    /// <summary>The progress line, which is drawn only on a terminal. Clear it before writing data.</summary>
    public ProgressLine Progress { get; } = new(context.Error, quiet ? static () => 0 : context.ErrorColumns);

    public DataWriter Data { get; } = data;

    public CancellationToken CancellationToken { get; } = cancellationToken;

    /// <summary>
    /// Writes a line for people to standard error, apart from the data, unless <c>--quiet</c> is given.
    /// </summary>
    public void Note(string text)
    {
        if (!quiet)
        {
            Progress.Clear();
            context.Error.WriteLine(TerminalText.Lines(text));
        }
    }

    /// <summary>
    /// Reads standard input to its end. On a terminal it first says so, because a command that waits silently looks
    /// broken.
    /// </summary>
    public byte[] ReadInput()
    {
        if (!context.IsInputRedirected)
        {
            Note("reading standard input until its end (Ctrl-D)");
        }

        using MemoryStream memory = new();
        context.Input.CopyTo(memory);
        return memory.ToArray();
    }

    public ValueTask DisposeAsync()
    {
        Progress.Clear();
        return client.IsValueCreated ? client.Value.DisposeAsync() : ValueTask.CompletedTask;
    }
}
