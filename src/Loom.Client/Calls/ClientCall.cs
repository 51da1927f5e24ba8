using System.Diagnostics;
using Loom.Client.Connections;

namespace Loom.Client.Calls;

/// <summary>Classifies a call by whether it is safe to retry.</summary>
internal enum CallKind
{
    /// <summary>A read or the renewal of a lease, which is always safe to retry.</summary>
    Read,

    /// <summary>
    /// A write with a sequence number in the session that the client has opened at the cluster. A retry is safe,
    /// because the cluster applies each number once.
    /// </summary>
    SessionWrite,

    /// <summary>
    /// A write without a sequence number, so the cluster cannot recognize a retry. It could apply twice, so it is
    /// retried only if it was certainly not applied.
    /// </summary>
    PlainWrite,
}

/// <summary>
/// The state of one call of the application over all its attempts: the time that is left, and what is known of its
/// outcome. It also builds the errors of the call.
/// </summary>
/// <remarks>A write is <i>in doubt</i> from the first attempt whose outcome is unknown. From then on each error reports
/// an unknown outcome, even if a later attempt was plainly refused (rule P6).</remarks>
internal sealed class ClientCall(CallKind kind, ClientHistory history, TimeSpan timeout, CancellationToken token)
{
    private readonly long began = Stopwatch.GetTimestamp();

    public CallKind Kind => kind;

    /// <inheritdoc cref="ServerChoice.History"/>
    public ClientHistory History => history;

    public CancellationToken Token => token;

    /// <summary>
    /// True if an attempt of this write may have been applied. The refusal of a later attempt does not clear it. Only
    /// the outcome that the cluster has recorded for the write's sequence number does.
    /// </summary>
    public bool IsInDoubt { get; set; }

    /// <summary>The error of the newest failed attempt, or null if none has failed.</summary>
    public LoomException? Cause { get; set; }

    /// <summary>
    /// Whether transient failures are retried. If false they end the call, except that the call still moves on from a
    /// server that is gone.
    /// </summary>
    public bool MayRetry { get; init; } = true;

    public TimeSpan Left => timeout - Stopwatch.GetElapsedTime(began) is { Ticks: > 0 } left ? left : TimeSpan.Zero;

    private bool IsWrite => kind is CallKind.SessionWrite or CallKind.PlainWrite;

    /// <summary>
    /// Creates a call that must run before this one, such as a login. It shares this call's remaining time and
    /// cancellation token.
    /// </summary>
    public ClientCall Step() => new(CallKind.Read, history, Left, token) { MayRetry = MayRetry };

    /// <summary>Records the revision of this call's response as seen, and returns it.</summary>
    public Revision See(long revision)
    {
        History.Seen.Raise(revision);
        return new Revision(revision);
    }

    /// <summary>
    /// Records that this write may have been applied (<see cref="IsInDoubt"/>), because the server may have received
    /// the request and the response is lost. It does nothing for a read.
    /// </summary>
    public void Doubt() => IsInDoubt |= IsWrite;

    /// <summary>
    /// Waits for a task that never fails, and throws if this call times out or is cancelled first. If
    /// <paramref name="most"/> is given, it returns after that time even if the task has not ended.
    /// </summary>
    /// <exception cref="LoomException">The call has timed out, or the client has ended.</exception>
    /// <exception cref="OperationCanceledException">The caller has cancelled.</exception>
    public async ValueTask WaitAsync(Task task, TimeSpan? most = null)
    {
        // A timer may fire a moment early.
        do
        {
            await task.WaitAsync(most < Left ? most.Value : Left, token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            ThrowIfOver();
        } while (most is null && !task.IsCompleted);
    }

    /// <summary>
    /// Enters a semaphore, waiting no longer than the call's remaining time. It reports a timeout or a cancellation as
    /// <see cref="WaitAsync"/> does.
    /// </summary>
    public async ValueTask EnterAsync(SemaphoreSlim places)
    {
        try
        {
            if (!await places.WaitAsync(Left, token).ConfigureAwait(false))
            {
                throw TimedOut();
            }
        }
        catch (OperationCanceledException)
        {
            throw Cancelled();
        }
    }

    public void ThrowIfOver()
    {
        if (token.IsCancellationRequested)
        {
            throw Cancelled();
        }

        ThrowIfClientHasEnded();
        if (Left == TimeSpan.Zero)
        {
            throw TimedOut();
        }
    }

    /// <summary>
    /// Returns the error that the caller gets for a failed last attempt. If an earlier attempt is in doubt, the outcome
    /// becomes unknown, because the refusal of one attempt says nothing about an earlier one.
    /// </summary>
    public LoomException Fail(LoomException error) =>
        IsInDoubt && error.Outcome != WriteOutcome.Unknown
            ? new OutcomeUnknownException(
                CodeInDoubt(error.Code),
                $"Outcome of this write: unknown. The response to an attempt was lost. That attempt may still be applied, so repeat the write only if it is safe to apply twice. The last attempt ended so: {error.Text}",
                error
            )
            : error;

    /// <summary>Throws if the client has met a restored cluster. No attempt is sent after that (rule H2).</summary>
    public void ThrowIfClientHasEnded()
    {
        if (history.HasEnded)
        {
            throw IsInDoubt ? history.WriteInDoubt() : history.Refusal();
        }
    }

    /// <summary>
    /// Withholds a response that has arrived after the client has ended, because it may be of another cluster than the
    /// earlier ones. A write was then applied, but perhaps in a cluster that is gone.
    /// </summary>
    public void ThrowIfEndedMeanwhile()
    {
        if (history.HasEnded)
        {
            throw kind == CallKind.Read ? history.Refusal() : history.WriteInDoubt();
        }
    }

    public OperationCanceledException Cancelled() =>
        new(
            IsInDoubt ? "The call was cancelled; the write may still be applied."
                : IsWrite ? "The call was cancelled. Nothing was applied."
                : "The call was cancelled.",
            token
        );

    /// <summary>
    /// Returns the error for a call that has run out of time. Its code is a transient one, unless a stored value is
    /// corrupt. It is never Stopped, which the layers above would take for the end of this client.
    /// </summary>
    public LoomException TimedOut()
    {
        LoomErrorCode code = Cause switch
        {
            null => LoomErrorCode.DeadlineExceeded,
            { Code: LoomErrorCode.Stopped or LoomErrorCode.MemberFailed } => LoomErrorCode.NoQuorum,
            { Code: LoomErrorCode.Corruption } => LoomErrorCode.Corruption,
            _ => Cause.MayRetryIfIdempotent ? Cause.Code : LoomErrorCode.DeadlineExceeded,
        };
        string outcome =
            IsInDoubt ? " Outcome of this write: unknown."
            : IsWrite ? " Outcome of this write: not applied."
            : "";
        string cause = Cause is null ? "" : $" The last attempt ended so: {Cause.Text}";
        string text =
            $"The call did not succeed within the client's RequestTimeout.{outcome} See with loom status whether members are missing.{cause}";
        return IsInDoubt
            ? new OutcomeUnknownException(CodeInDoubt(code), text, Cause)
            : new LoomException(code, text, WriteOutcome.NotApplied, Cause);
    }

    /// <summary>
    /// Returns the error code to report for a write that may or may not have been applied, given the code of its last
    /// attempt. It is one of the codes that also come with an unknown outcome on a replica. A caller would take any
    /// other code for a refusal, and might write again: in smaller parts, after a pause, or in another way.
    /// </summary>
    private static LoomErrorCode CodeInDoubt(LoomErrorCode last) =>
        last is LoomErrorCode.NoQuorum or LoomErrorCode.Stopped or LoomErrorCode.MemberFailed or LoomErrorCode.NewEpoch
            ? last
            : LoomErrorCode.DeadlineExceeded;
}
