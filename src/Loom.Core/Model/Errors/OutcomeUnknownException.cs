namespace Loom;

/// <summary>The outcome of a write is not known: it may have been applied, or may still be.</summary>
/// <remarks>
/// A read that finds the old value proves nothing, because the write may arrive just after it. Repeat the write only if
/// it is safe to apply twice. A transaction is safe if it stores an id of the request, and does nothing when it finds
/// that id.
/// </remarks>
public sealed class OutcomeUnknownException : LoomException
{
    /// <summary>Creates the exception with its code and message.</summary>
    public OutcomeUnknownException(LoomErrorCode code, string message, Exception? inner = null)
        : base(code, message, WriteOutcome.Unknown, inner) { }
}
