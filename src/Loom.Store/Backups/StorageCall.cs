using System.Diagnostics.CodeAnalysis;
using Loom.Platform;

namespace Loom.Store.Backups;

/// <summary>
/// One call into a <see cref="LoomBackupStorage"/>, which an application may have written. The call may block, throw
/// any exception, ignore its token or never return. So it starts on the thread pool, has a token of its own, and is
/// abandoned after a timeout or a cancellation. Its failures reach the caller as I/O errors.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "An abandoned call still uses the token, which has no timer.")]
internal sealed class StorageCall
{
    /// <summary>How long Loom waits for a cancelled write to stop, and for each step of a cleanup.</summary>
    public static readonly TimeSpan CleanupTimeout = TimeSpan.FromSeconds(5);

    // Not linked to the caller's token: the storage's callbacks would then run on the thread that stops the member.
    private readonly CancellationTokenSource cancellation = new();
    private readonly string what;
    private readonly TimeSpan timeout;

    /// <summary>Starts a call into a backup storage on the thread pool.</summary>
    /// <param name="what">Completes the sentence "The storage could not …".</param>
    /// <param name="timeout">The limit of each wait.</param>
    /// <param name="call">Calls the storage with the token that it gets.</param>
    public StorageCall(string what, TimeSpan timeout, Func<CancellationToken, Task> call)
    {
        this.what = what;
        this.timeout = timeout;
        Completion = Task.Run(() => call(cancellation.Token));
    }

    /// <summary>Completes when the call into the backup storage returns, which may be never.</summary>
    public Task Completion { get; }

    /// <summary>Waits until the call into the backup storage has returned, and abandons it after the timeout.</summary>
    public Task WaitAsync(CancellationToken cancellationToken) => WaitForAsync(Completion, cancellationToken);

    /// <summary>
    /// Waits for <paramref name="progress"/>, a task that only the backup storage can complete, and abandons the call
    /// into the storage if that takes too long.
    /// </summary>
    /// <exception cref="IOException">The call failed, or made no progress within the timeout.</exception>
    public async Task WaitForAsync(Task progress, CancellationToken cancellationToken)
    {
        // Without the yield, a cancellation would run the rest of the backup on the thread that cancels.
        await progress
            .WaitAsync(timeout, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        if (!progress.IsCompleted)
        {
            Abandon();
            cancellationToken.ThrowIfCancellationRequested();
            throw new IOException(
                $"The storage could not {what} within the timeout of {GoDuration.Write(timeout)}. Check the storage, or raise LoomBackupStorage.Timeout.",
                new TimeoutException()
            );
        }

        try
        {
            await progress.ConfigureAwait(false);
        }
        catch (Exception exception) when (!IsExpected(exception))
        {
            throw new IOException(
                $"The storage could not {what}: {exception.GetType().Name}: {exception.Message}",
                exception
            );
        }
    }

    /// <summary>Cancels the call and gives it a moment to stop, so that it does not write after the cleanup.</summary>
    public async Task StopAsync()
    {
        Abandon();
        await Completion.WaitAsync(CleanupTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private static bool IsExpected(Exception exception) =>
        exception is IOException or UnauthorizedAccessException or LoomException { Code: LoomErrorCode.TargetExists };

    private static void IgnoreFailure(Task task) =>
        task.ContinueWith(
            static failed => failed.Exception,
            CancellationToken.None,
            TaskContinuationOptions.OnlyOnFaulted,
            TaskScheduler.Default
        );

    private void Abandon()
    {
        IgnoreFailure(cancellation.CancelAsync());
        IgnoreFailure(Completion);
    }
}
