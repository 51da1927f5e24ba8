using System.Diagnostics;
using Loom.Client.Connections;

namespace Loom.Client.Calls;

/// <summary>What a repeat of a request would do.</summary>
internal enum CallKind
{
    /// <summary>No harm.</summary>
    Read,

    /// <summary>As a read, and it needs no login: a refused login must not end a lease.</summary>
    Renewal,

    /// <summary>Nothing: the session knows its number.</summary>
    SessionWrite,

    /// <summary>It might apply twice. So it is repeated only where the server has not applied it.</summary>
    PlainWrite,
}

/// <summary>One call of the application with all its attempts: its time, and what is known of its outcome.</summary>
internal sealed class ClientCall(CallKind kind, ClientHistory history, TimeSpan timeout, CancellationToken token)
{
    private readonly long began = Stopwatch.GetTimestamp();

    public CallKind Kind => kind;

    /// <summary>No attempt goes to another one (H3).</summary>
    public ClientHistory History => history;

    public CancellationToken Token => token;

    /// <summary>An attempt of this write may have been applied. No later refusal changes that; only the session can.</summary>
    public bool IsInDoubt { get; set; }

    /// <summary>Why the newest attempt failed.</summary>
    public LoomException? Cause { get; set; }

    /// <summary>False: a failure that may pass ends the call, too. The call still leaves a server that is gone.</summary>
    public bool MayRetry { get; init; } = true;

    public TimeSpan Left => timeout - Stopwatch.GetElapsedTime(began) is { Ticks: > 0 } left ? left : TimeSpan.Zero;

    private bool IsWrite => kind is CallKind.SessionWrite or CallKind.PlainWrite;

    /// <summary>A call that this one needs first, within its time.</summary>
    public ClientCall Step() => new(CallKind.Read, history, Left, token) { MayRetry = MayRetry };

    /// <summary>The server may have got the request, and its response is lost.</summary>
    public void Doubt() => IsInDoubt |= IsWrite;

    /// <summary>Waits for a task that never fails, at most so long.</summary>
    /// <exception cref="LoomException">The time of the call is over.</exception>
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

    /// <summary>Takes one place of a semaphore, with the errors of <see cref="WaitAsync"/>.</summary>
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

        if (history.HasEnded)
        {
            throw HistoryEnded();
        }

        if (Left == TimeSpan.Zero)
        {
            throw TimedOut();
        }
    }

    /// <summary>The error for the caller. A refusal of one attempt says nothing of an earlier one that is in doubt.</summary>
    public LoomException Fail(LoomException error) =>
        IsInDoubt && error.Outcome != WriteOutcome.Unknown
            ? new OutcomeUnknownException(
                CodeInDoubt(error.Code),
                $"Outcome of this write: unknown. The response to an attempt was lost. Read the keys before you write again. The last attempt ended so: {error.Text}",
                error
            )
            : error;

    public LoomException HistoryEnded() =>
        IsInDoubt
            ? new OutcomeUnknownException(
                LoomErrorCode.NewEpoch,
                $"{history.Reason}. Outcome of this write: unknown. It is not sent again. Read the keys before you write again."
            )
            : history.Refusal();

    public OperationCanceledException Cancelled() =>
        new(
            IsInDoubt ? "The call was cancelled; the write may still be applied."
                : IsWrite ? "The call was cancelled. Nothing was applied."
                : "The call was cancelled.",
            token
        );

    /// <summary>The code may pass, unless a value is lost. To the layers above, Stopped would mean the end of this client.</summary>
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
    /// Only these codes come with an unknown outcome on a replica. A caller takes any other for a refusal, and may write
    /// again: in smaller parts, after a pause, or in another way.
    /// </summary>
    private static LoomErrorCode CodeInDoubt(LoomErrorCode last) =>
        last is LoomErrorCode.NoQuorum or LoomErrorCode.Stopped or LoomErrorCode.MemberFailed or LoomErrorCode.NewEpoch
            ? last
            : LoomErrorCode.DeadlineExceeded;
}
