using Loom.Core.Locks;

namespace Loom.Jobs;

/// <summary>
/// Retries an idempotent write of a worker until it gets a response, for example across a change of leader.
/// </summary>
/// <remarks>
/// The worker's lease bounds the retries. Without a quorum the lease is lost within its TTL, and the worker's claims
/// end with it.
/// </remarks>
internal static class IdempotentRetry
{
    /// <summary>
    /// The pause between two tries. It counts real time, so that a test need not move its clock for a retry.
    /// </summary>
    public static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    /// <summary>The pause after an error that only an operator can fix, such as a full store.</summary>
    public static readonly TimeSpan AfterRefusal = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Calls <paramref name="write"/> until it returns, fails with a permanent error, or the lease is lost.
    /// </summary>
    /// <returns>
    /// The response, and whether an earlier try had an unknown outcome, and so may have been applied too.
    /// </returns>
    /// <exception cref="LoomException">
    /// The error is permanent, or was the last before the lease was lost. Its outcome covers all tries.
    /// </exception>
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
            "A write of a job got no response, and a second try could not tell what became of it. Outcome of this write: unknown. It may have been applied, or may still be. The job's state shows it once it is.",
            cause
        );
}
