namespace Loom.Server.Cli;

/// <summary>Thrown when a command cannot do its work. It carries the exit code, the cause and the fix.</summary>
internal sealed class CommandException(int exitCode, string problem, string? fix = null, string? code = null)
    : Exception(problem)
{
    public int ExitCode { get; } = exitCode;

    public string? Fix { get; } = fix;

    /// <summary>The error's code, such as <c>LOOM1007</c>, or null if it has none.</summary>
    public string? Code { get; } = code;

    /// <summary>
    /// Whether the server lacks the service or method that was called, which means that it is not a Loom node.
    /// </summary>
    public bool IsUnimplemented { get; init; }

    /// <summary>Whether the endpoint failed to connect or respond within <c>--timeout</c>.</summary>
    public bool IsTimeout { get; init; }

    /// <summary>
    /// Whether the failure may be transient, because its cause lies in a server or in this moment and not in the
    /// request.
    /// </summary>
    public bool MayPass =>
        ExitCode is Errors.ExitCode.NoQuorum or Errors.ExitCode.Unreachable
        || Code == LoomError.NameOf(LoomErrorCode.Overloaded);

    /// <summary>Creates the error for a wrong command line.</summary>
    public static CommandException Usage(string problem, string? fix) => new(Errors.ExitCode.Usage, problem, fix);

    public static CommandException Failure(string problem, string? fix = null) =>
        new(Errors.ExitCode.Failure, problem, fix);

    /// <summary>Creates the error for a command that examines the members, but has reached only an observer.</summary>
    /// <param name="known">What the observer says of itself.</param>
    public static CommandException OnlyObserver(string known) =>
        Unreachable(
            $"the endpoint is an observer ({known}), and no member responds at a client URL",
            "name a member with --endpoints; the observer's /readyz says whether it serves"
        );

    public static CommandException Unreachable(string problem, string? fix) =>
        new(Errors.ExitCode.Unreachable, problem, fix);
}
