using Loom.Core.Diagnostics;
using Microsoft.Extensions.Logging;

namespace Loom.Core.Locks;

/// <summary>Keeps a worker or a subscription waiting while its cluster is paused after a restore (rule H6).</summary>
internal static class RestorePause
{
    // The pause is no key, so it cannot be watched.
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// Waits until an operator has ended the pause, if there is one. Call it after a read or a write has succeeded,
    /// because a replica without data knows of no pause. One call is enough for the life of a store, since only a
    /// restore starts a pause, and a restore ends the store.
    /// </summary>
    /// <param name="store">The store whose cluster may be paused.</param>
    /// <param name="subject">What is waiting, for the log, such as "The queue mail".</param>
    /// <param name="log">Is told when the wait starts and ends.</param>
    /// <param name="token">Cancels the wait.</param>
    /// <returns>True if there was a pause.</returns>
    public static async Task<bool> WaitAsync(ILoomStore store, string subject, ILogger? log, CancellationToken token)
    {
        if (!(await store.GetInfoAsync(token).ConfigureAwait(false)).IsPausedAfterRestore)
        {
            return false;
        }

        log?.LogWarning(
            StoreEvents.PausedAfterRestore,
            "{Subject} is paused, because the cluster was restored, and work that was done since the backup would be repeated. To go on, run: loom resume (ILoomMaintenance.ResumeAfterRestoreAsync). Without a client port, see docs/operate/after-a-restore.md",
            subject
        );
        do
        {
            await Task.Delay(Interval, token).ConfigureAwait(false);
        } while ((await store.GetInfoAsync(token).ConfigureAwait(false)).IsPausedAfterRestore);

        log?.LogInformation(StoreEvents.ResumedAfterRestore, "{Subject} is resumed after the restore", subject);
        return true;
    }
}
