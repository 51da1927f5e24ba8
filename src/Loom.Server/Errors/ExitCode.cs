namespace Loom.Server.Errors;

/// <summary>Exit codes of <c>loom</c>. Scripts depend on them: never renumber.</summary>
internal static class ExitCode
{
    public const int Ok = 0;
    public const int Failure = 1;
    public const int Usage = 2;
    public const int NotFound = 3;
    public const int CompareFailed = 4;
    public const int NoQuorum = 5;
    public const int Unreachable = 6;
    public const int OutcomeUnknown = 7;
    public const int Warning = 8;
    public const int Unhealthy = 9;

    // These two are far from the small numbers, because loom lock also passes on the exit code of its command.
    public const int LockBusy = 75;
    public const int LockLost = 76;

    // The next three codes mean the same as in a shell.
    public const int ProgramNotStarted = 126;
    public const int ProgramNotFound = 127;
    public const int Interrupted = 130;
}
