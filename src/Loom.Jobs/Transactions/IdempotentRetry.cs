namespace Loom.Jobs;

/// <summary>
/// Retries an idempotent write of a worker until it gets a response, for example across a change of leader.
/// </summary>
internal static class IdempotentRetry
{
    /// <summary>
    /// The pause between two tries. It counts real time, so that a test need not move its clock for a retry.
    /// </summary>
    public static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    /// <summary>The pause after an error that only an operator can fix, such as a full store.</summary>
    public static readonly TimeSpan AfterRefusal = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Calls <paramref name="write"/> until it returns, fails with a permanent error, or <paramref name="keepsTrying"/>
    /// returns false.
    /// </summary>
    /// <returns>
    /// The response, and whether an earlier try had an unknown outcome, and so may have been applied too.
    /// </returns>
    /// <exception cref="LoomException">
    /// The error is permanent, or was the last before the caller gave up. Its outcome covers all tries.
    /// </exception>
    public static async ValueTask<(T Response, bool InDoubt)> RunAsync<T>(
        Func<ValueTask<T>> write,
        Func<bool> keepsTrying,
        CancellationToken token
    )
    {
        for (bool inDoubt = false; ; await Task.Delay(Pause, token).ConfigureAwait(false))
        {
            try
            {
                return (await write().ConfigureAwait(false), inDoubt);
            }
            catch (LoomException error) when (error.MayRetryIfIdempotent && keepsTrying())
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
