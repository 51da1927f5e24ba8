namespace Loom;

/// <summary>
/// A write under a fence was refused in apply, by every replica alike: the claim of its holder does not stand any more
/// (<see cref="LoomErrorCode.FenceLost"/>). Nothing was applied.
/// </summary>
public sealed class FenceLostException : LoomException
{
    /// <summary>Creates it.</summary>
    public FenceLostException(string message, FencingToken token)
        : base(LoomErrorCode.FenceLost, message) => Token = token;

    /// <summary>The claim that has gone.</summary>
    public FencingToken Token { get; }
}
