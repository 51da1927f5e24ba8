namespace Loom.Raft;

/// <summary>A call of a <c>RaftNode</c> failed.</summary>
public class RaftException : Exception
{
    /// <summary>
    /// Creates the exception with its code and message. For a write, <paramref name="outcome"/> says whether it may
    /// have been applied.
    /// </summary>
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

    /// <summary>The kind of failure.</summary>
    public RaftErrorCode Code { get; }

    /// <summary>
    /// Says whether the failed write certainly was not applied, or may have been. It matters only for writes.
    /// </summary>
    public WriteOutcome Outcome { get; }

    /// <summary>
    /// True if the code is CannotOpen because another process holds the data directory. The same open succeeds once
    /// that process has ended.
    /// </summary>
    public bool IsDirectoryInUse { get; internal init; }

    /// <summary>
    /// How long the failed write had waited in this member. It is zero if the write did not wait, or the time was not
    /// measured.
    /// </summary>
    public TimeSpan Waited { get; internal set; }

    /// <summary>
    /// The message without its sentence about the outcome. The store states the outcome itself, because only it knows
    /// whether the failed entry was the caller's write, or a step before that write.
    /// </summary>
    internal string Cause { get; init; }

    /// <summary>What was found, if the cause is data of another version of Loom. Otherwise it is null.</summary>
    internal Model.OtherVersion? OtherVersion { get; init; }

    internal static RaftException CannotOpen(string message, Exception? inner = null) =>
        new(RaftErrorCode.CannotOpen, message, inner: inner);

    internal static RaftException Corruption(string message, Exception? inner = null) =>
        new(RaftErrorCode.Corruption, message, inner: inner);
}
