using Loom.Core.Diagnostics;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Watch;

/// <summary>
/// Drives the <see cref="WatchHub"/> from one task on the thread pool. It hands out revisions as soon as they are
/// published, and sends progress marks on a timer.
/// </summary>
/// <remarks>
/// The hub itself knows nothing of timers or tasks (rule T2). If the pool is slow, watches are late, but nothing else
/// is.
/// </remarks>
internal sealed class WatchDispatcher : IAsyncDisposable
{
    private const int Budget = 64;
    private static readonly TimeSpan MaxTick = TimeSpan.FromSeconds(1);

    private readonly WatchHub hub;
    private readonly TimeProvider time;
    private readonly ILogger log;
    private readonly long progressMilliseconds;
    private readonly TimeSpan tick;
    private readonly Func<string?> failure;

    // This is never disposed of: its wait handle is never used, and the applier may signal late.
    private readonly SemaphoreSlim signal = new(0);
    private readonly CancellationTokenSource closing = new();
    private readonly Task running;
    private int signalled;

    /// <summary>
    /// Starts the background task that delivers new revisions and progress notifications to the watches.
    /// </summary>
    /// <param name="hub">The hub to drive.</param>
    /// <param name="failure">Returns why this member has failed, or null. It is polled.</param>
    /// <param name="progressInterval">How long a watch that wants progress marks must be quiet before it gets
    /// one.</param>
    /// <param name="time">The clock for that interval.</param>
    /// <param name="log">Gets the error if the dispatcher itself fails.</param>
    public WatchDispatcher(
        WatchHub hub,
        Func<string?> failure,
        TimeSpan progressInterval,
        TimeProvider time,
        ILogger log
    )
    {
        this.hub = hub;
        this.failure = failure;
        this.time = time;
        this.log = log;
        progressMilliseconds = (long)progressInterval.TotalMilliseconds;
        tick = progressInterval / 10 < MaxTick ? progressInterval / 10 : MaxTick;
        hub.Published = Signal;
        running = RunAsync(closing.Token);
    }

    /// <summary>Stops the background task that delivers revisions to the watches, and ends every watch.</summary>
    public async ValueTask DisposeAsync()
    {
        hub.Published = null;
        await closing.CancelAsync().ConfigureAwait(false);
        await running.ConfigureAwait(false);
        hub.Close();
        closing.Dispose();
    }

    // This runs on the applier's thread once for each batch. It releases the semaphore only if the last signal has been
    // seen.
    private void Signal()
    {
        if (Interlocked.Exchange(ref signalled, 1) == 0)
        {
            signal.Release();
        }
    }

    private async Task RunAsync(CancellationToken stop)
    {
        try
        {
            long marked = Now;
            while (true)
            {
                await signal.WaitAsync(tick, stop).ConfigureAwait(false);
                Volatile.Write(ref signalled, 0);
                while (hub.Dispatch(Budget))
                {
                    stop.ThrowIfCancellationRequested();
                }

                if (Now - marked >= tick.TotalMilliseconds)
                {
                    marked = Now;
                    hub.MarkProgress(marked, Interval);
                    if (failure() is { } why)
                    {
                        hub.Fail(why);
                    }
                }
            }
        }
        catch (OperationCanceledException) { }
        // Whatever has gone wrong, end all watches, so that none just falls silent.
        catch (Exception exception)
        {
            log.LogCritical(
                StoreEvents.WatchesFailed,
                exception,
                "Handing events to watches failed: every watch on this member has ended. Restart it."
            );
            hub.Close();
        }
    }

    private long Now => (long)time.GetElapsedTime(0).TotalMilliseconds;

    /// <summary>
    /// Returns how long a watcher must be quiet before it gets a progress notification, in milliseconds. It has a
    /// jitter of up to a tenth, so that the notifications are not all sent at once.
    /// </summary>
    private long Interval(Watcher watcher) =>
        progressMilliseconds + (progressMilliseconds * (long)(((ulong)watcher.Id * 2_654_435_761) % 100) / 1000);
}
