namespace Loom;

/// <summary>
/// A call of the store has failed. The message gives the code, the cause, the outcome and the fix, in that order.
/// </summary>
public class LoomException : Exception
{
    /// <summary>Creates the exception. The message gets the code as its prefix, such as <c>LOOM1007: </c>.</summary>
    public LoomException(
        LoomErrorCode code,
        string message,
        WriteOutcome outcome = WriteOutcome.NotApplied,
        Exception? inner = null
    )
        : base($"{LoomError.NameOf(code)}: {message}", inner)
    {
        Text = message;
        Code = code;
        Outcome = outcome;
    }

    /// <summary>What went wrong.</summary>
    public LoomErrorCode Code { get; }

    /// <summary>
    /// What is known about a write that has failed. After NotApplied it is safe to retry, and after Unknown it may have
    /// been applied.
    /// </summary>
    public WriteOutcome Outcome { get; }

    /// <summary>
    /// Whether nothing was applied, and the same call may succeed after a pause, because there was no leader, no
    /// quorum, no capacity or no response in time. It is false for an <see cref="OutcomeUnknownException"/>, because a
    /// retry may write twice.
    /// </summary>
    public bool IsTransient => MayRetryIfIdempotent && Outcome != WriteOutcome.Unknown;

    /// <summary>
    /// Whether a retry may succeed. Unlike <see cref="IsTransient"/>, this includes an unknown outcome, so use it only
    /// for a write that is safe to apply twice.
    /// </summary>
    internal bool MayRetryIfIdempotent =>
        Code switch
        {
            _ when HasStoreEnded => false,
            LoomErrorCode.LeaderChanged
            or LoomErrorCode.Overloaded
            or LoomErrorCode.NoQuorum
            or LoomErrorCode.DeadlineExceeded
            or LoomErrorCode.NotInitialized
            or LoomErrorCode.ClusterMismatch => true,
            _ => Outcome == WriteOutcome.Unknown,
        };

    /// <summary>Whether the store serves no further call, because it was closed, has failed, or has met a restored cluster.</summary>
    internal bool HasStoreEnded =>
        Code is LoomErrorCode.Stopped or LoomErrorCode.MemberFailed or LoomErrorCode.NewEpoch;

    /// <summary>The message without the code.</summary>
    internal string Text { get; }
}
