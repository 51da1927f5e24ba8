namespace Loom.Server.Cli;

/// <summary>A command cannot do its work: exit code, cause, fix.</summary>
internal sealed class CommandException(int exitCode, string problem, string? fix = null, string? code = null)
    : Exception(problem)
{
    public int ExitCode { get; } = exitCode;

    public string? Fix { get; } = fix;

    /// <summary>LOOM1007, or null.</summary>
    public string? Code { get; } = code;

    /// <summary>The server has no such service or method: it is older, or it is no Loom node.</summary>
    public bool IsUnimplemented { get; init; }

    /// <summary>The endpoint did not connect or respond within <c>--timeout</c>.</summary>
    public bool IsTimeout { get; init; }
}
