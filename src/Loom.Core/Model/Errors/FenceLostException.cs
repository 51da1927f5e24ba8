namespace Loom;

/// <summary>
/// The store has refused a fenced write, because its writer no longer holds the lock
/// (<see cref="LoomErrorCode.FenceLost"/>). Every replica decides that alike, and nothing was applied.
/// </summary>
public sealed class FenceLostException : LoomException
{
    /// <summary>Creates the exception with its message and the token of the lost lock.</summary>
    public FenceLostException(string message, FencingToken token)
        : base(LoomErrorCode.FenceLost, message) => Token = token;

    /// <summary>The fencing token of the hold that was lost.</summary>
    public FencingToken Token { get; }
}
