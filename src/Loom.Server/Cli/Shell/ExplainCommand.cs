using System.CommandLine;
using System.Globalization;
using Loom.AspNetCore.Doctor;
using Loom.Core.Options;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Shell;

/// <summary>
/// Defines <c>loom explain CODE</c>, which says what an error, a finding or an exit code means, and what to do.
/// </summary>
internal static class ExplainCommand
{
    private static readonly Explanation[] Exits =
    [
        Exit(ExitCode.Ok, "done", "The command did its work.", "Nothing."),
        Exit(ExitCode.Failure, "failed", "The command was refused, or has failed.", "Read its standard error."),
        Exit(ExitCode.Usage, "wrong usage", "An argument or a setting is wrong. Nothing was changed.", "See --help."),
        Exit(ExitCode.NotFound, "not found", "The key, lease, job or member does not exist.", "Check its name."),
        Exit(
            ExitCode.CompareFailed,
            "condition not met",
            "A comparison was false, a job is in another state, or loom diff found a difference.",
            "Read the present state, and decide again."
        ),
        Exit(ExitCode.NoQuorum, "no quorum", "No majority of the voters responded in time.", "Run loom status."),
        Exit(
            ExitCode.Unreachable,
            "unreachable",
            "No endpoint took the connection.",
            "Check the endpoints with loom context show."
        ),
        Exit(
            ExitCode.OutcomeUnknown,
            "outcome unknown",
            "The write may have been applied, or may still be.",
            "Repeat the write only if it is safe to apply twice, or if a condition lets only one attempt succeed. A read cannot prove that it has failed."
        ),
        Exit(
            ExitCode.Warning,
            "warning",
            "loom doctor or loom status has found something that needs care.",
            "Follow the fixes of loom doctor."
        ),
        Exit(
            ExitCode.Unhealthy,
            "unhealthy",
            "A member has failed or has not caught up, or loom doctor has a critical finding.",
            "Run loom doctor, and read the member's log."
        ),
        Exit(ExitCode.LockBusy, "lock not free", "loom lock gave up waiting, and ran no command.", "Try again later."),
        Exit(
            ExitCode.LockLost,
            "lock lost",
            "loom lock has lost its lease or its key, and has stopped the command.",
            "Check what the command left unfinished."
        ),
        Exit(ExitCode.ProgramNotStarted, "not started", "The program after -- cannot be run.", "Make it executable."),
        Exit(ExitCode.ProgramNotFound, "no such program", "The program after -- does not exist.", "Write its path."),
        Exit(
            ExitCode.Interrupted,
            "interrupted",
            "Ctrl-C ended the command.",
            "A write may still be applied. Repeat it only if it is safe to apply twice."
        ),
    ];

    /// <summary>Each exit code and what it means, for the man page.</summary>
    public static IEnumerable<(string Code, string Cause)> ExitCodes => Exits.Select(exit => (exit.Code, exit.Cause));

    private static Explanation[] Listed => [.. LoomError.All.Select(Of), .. Checks.All.Select(Of)];

    public static Command Create(CommandLineOptions common)
    {
        Argument<string?> code = new("code")
        {
            Arity = ArgumentArity.ZeroOrOne,
            HelpName = "code",
            Description =
                "an error such as LOOM1007, a finding such as disk-low, or an exit code such as 5; without it: a list",
        };
        code.CompletionSources.Add(_ => Listed.Select(one => one.Code));
        Command command = new("explain", "Explain an error code, a finding of the doctor, or an exit code") { code };
        return common.SetLocalAction(command, (parsed, session) =>
        {
            if (parsed.GetValue(code) is { } asked)
            {
                // A code that is copied from an error line ends with a colon.
                Write(session.Data, Find(asked.Trim().TrimEnd(':')));
            }
            else
            {
                session.Data.Records(Listed, e => e, "errors", ["CODE", "TITLE"], e => [e.Code, e.Title]);
            }

            return Task.FromResult(ExitCode.Ok);
        });
    }

    private static Explanation Find(string asked) =>
        (
            ErrorText.Find(asked) is { } error ? Of(error)
            : Checks.Find(asked) is { } check ? Of(check)
            : Array.Find(Exits, exit => exit.Code == asked)
        )
        ?? throw new CommandException(
            ExitCode.NotFound,
            $"there is no error code {asked}",
            (
                Spelling.Nearest(asked.ToUpperInvariant(), LoomError.All.Select(e => e.Name))
                ?? Spelling.Nearest(asked, Checks.All.Select(one => one.Code))
            )
                is { } near
                ? $"did you mean {near}?"
                : "loom explain lists the codes"
        );

    private static void Write(DataWriter data, Explanation explanation)
    {
        if (data.IsJson)
        {
            data.Json(explanation);
            return;
        }

        data.Line($"{explanation.Code}: {explanation.Title}");
        data.Line(explanation.Cause);
        data.Line($"Fix: {explanation.Fix}");
    }

    private static Explanation Of(LoomError error) => new(error.Name, error.Title, error.Cause, error.Fix);

    private static Explanation Of(Check check) => new(check.Code, check.Title, check.Cause, check.Fix);

    private static Explanation Exit(int code, string title, string cause, string fix) =>
        new(code.ToString(CultureInfo.InvariantCulture), title, cause, fix);
}
