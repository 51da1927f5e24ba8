namespace Loom.Server.Cli;

/// <summary>A command cannot do its work: exit code, cause, fix.</summary>
internal sealed class CommandException(int exitCode, string problem, string? fix = null, string? code = null)
    : Exception(problem)
{
    public int ExitCode { get; } = exitCode;

    public string? Fix { get; } = fix;

    /// <summary>LOOM1007, or null.</summary>
    public string? Code { get; } = code;

    /// <summary>The server has no such service or method: it is no node of Loom.</summary>
    public bool IsUnimplemented { get; init; }

    /// <summary>The endpoint did not connect or respond within <c>--timeout</c>.</summary>
    public bool IsTimeout { get; init; }

    /// <summary>The cause lies in a server or in this moment, and not in the request.</summary>
    public bool MayPass =>
        ExitCode is Errors.ExitCode.NoQuorum or Errors.ExitCode.Unreachable
        || Code == LoomError.NameOf(LoomErrorCode.Overloaded);

    /// <summary>The command line is wrong.</summary>
    public static CommandException Usage(string problem, string? fix) => new(Errors.ExitCode.Usage, problem, fix);

    public static CommandException Failure(string problem, string? fix = null) =>
        new(Errors.ExitCode.Failure, problem, fix);

    /// <summary>A command that examines the members has reached an observer, and no member.</summary>
    /// <param name="known">What the observer says of itself.</param>
    public static CommandException OnlyObserver(string known) =>
        Unreachable(
            $"the endpoint is an observer ({known}), and no member responds at a client URL",
            "name a member with --endpoints; the observer's /readyz says whether it serves"
        );

    public static CommandException Unreachable(string problem, string? fix) =>
        new(Errors.ExitCode.Unreachable, problem, fix);
}
