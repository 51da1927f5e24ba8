namespace Loom.Store.Commands;

/// <summary>
/// The user on whose behalf a command is proposed, as the log carries it. A command without a caller comes from the
/// cluster itself or from the embedding process, and has every right.
/// </summary>
/// <param name="User">The user's name. It is empty if the caller did not identify itself, or did not have to when the
/// command was proposed.</param>
/// <param name="AuthRevision">The auth revision at which the replica identified the caller, or 0 with an empty name. If
/// users or roles have changed since, the command is refused and checked again
/// (<see cref="Rules.Authorization"/>).</param>
internal sealed record Caller(string User, long AuthRevision)
{
    public static Caller Anonymous { get; } = new("", 0);

    public bool IsAnonymous => User.Length == 0;
}
