using Loom.Store.Locks;

namespace Loom.Jobs;

/// <summary>
/// Repeats a write that is safe to repeat until it has a response. The worker's lease bounds that: without a quorum it
/// is lost within its time to live, and its claims end with it.
/// </summary>
internal static class IdempotentRetry
{
    /// <summary>By the system's clock: a test's clock must not have to move for a retry.</summary>
    public static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    /// <summary>After a refusal that only an operator can mend.</summary>
    public static readonly TimeSpan AfterRefusal = TimeSpan.FromSeconds(1);

    /// <summary>The response, and whether an earlier try may have been applied too.</summary>
    /// <exception cref="LoomException">A lasting fault, or the last one. Its outcome is that of all tries.</exception>
    public static async ValueTask<(T Response, bool InDoubt)> RunAsync<T>(
        Func<ValueTask<T>> write,
        RenewedLease lease,
        CancellationToken token
    )
    {
        for (bool inDoubt = false; ; await Task.Delay(Pause, token).ConfigureAwait(false))
        {
            try
            {
                return (await write().ConfigureAwait(false), inDoubt);
            }
            catch (LoomException error) when (error.MayRetryIfIdempotent && lease.Lives)
            {
                inDoubt |= error.Outcome == WriteOutcome.Unknown;
            }
            catch (Exception exception)
                when (inDoubt
                    && exception is ObjectDisposedException or LoomException { Outcome: WriteOutcome.NotApplied }
                )
            {
                throw Unknown(exception);
            }
        }
    }

    public static OutcomeUnknownException Unknown(Exception? cause) =>
        new(
            LoomErrorCode.DeadlineExceeded,
            "A write of a job got no response, and a second try could not tell what became of it. Outcome of this write: unknown. Read the job to learn its state.",
            cause
        );
}
