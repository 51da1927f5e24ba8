namespace Loom.Raft;

/// <summary>A call of a <c>RaftNode</c> failed.</summary>
public class RaftException : Exception
{
    /// <summary>Creates it.</summary>
    public RaftException(
        RaftErrorCode code,
        string message,
        WriteOutcome outcome = WriteOutcome.NotApplied,
        Exception? inner = null
    )
        : base(message, inner)
    {
        Code = code;
        Outcome = outcome;
        Cause = message;
    }

    /// <summary>What happened.</summary>
    public RaftErrorCode Code { get; }

    /// <summary>For a write: what is known of it.</summary>
    public WriteOutcome Outcome { get; }

    /// <summary>CannotOpen, because another process holds the data directory. The same open works once that one has ended.</summary>
    public bool IsDirectoryInUse { get; internal init; }

    /// <summary>For a write: how long it had waited in this member. Zero: not at all, or it was not measured.</summary>
    public TimeSpan Waited { get; internal set; }

    /// <summary>
    /// The message without its sentence about the outcome. The store states the outcome itself, because only it knows
    /// whether the failed entry was the caller's write, or a step before that write.
    /// </summary>
    internal string Cause { get; init; }

    internal static RaftException CannotOpen(string message, Exception? inner = null) =>
        new(RaftErrorCode.CannotOpen, message, inner: inner);

    internal static RaftException Corruption(string message, Exception? inner = null) =>
        new(RaftErrorCode.Corruption, message, inner: inner);
}
