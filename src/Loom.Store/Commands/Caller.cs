namespace Loom.Store.Commands;

/// <summary>
/// On whose behalf a command is proposed, as the log carries it. A command without one is the cluster's own, or the
/// embedding process's: it has every right.
/// </summary>
/// <param name="User">The user's name. Empty: the caller did not identify itself, or was not asked to when the command
/// was proposed.</param>
/// <param name="AuthRevision">The auth revision at which the replica identified the caller; 0 with an empty name. At
/// another revision the command is refused, and checked again (<see cref="Rules.Authorization"/>).</param>
internal sealed record Caller(string User, long AuthRevision)
{
    public static Caller Anonymous { get; } = new("", 0);

    public bool IsAnonymous => User.Length == 0;
}
