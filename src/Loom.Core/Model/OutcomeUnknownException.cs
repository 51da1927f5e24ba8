namespace Loom;

/// <summary>The outcome of a write is not known: it may have been applied, or may still be.</summary>
public sealed class OutcomeUnknownException : LoomException
{
    /// <summary>Creates the exception with its code and message.</summary>
    public OutcomeUnknownException(LoomErrorCode code, string message, Exception? inner = null)
        : base(code, message, WriteOutcome.Unknown, inner) { }
}
