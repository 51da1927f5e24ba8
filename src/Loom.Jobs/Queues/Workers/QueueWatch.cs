using System.Runtime.ExceptionServices;
using Loom.Core.Locks;
using Microsoft.Extensions.Logging;

namespace Loom.Jobs;

/// <summary>
/// Keeps a worker's <see cref="QueueView"/> up to date. It reads the queue's live keys once, and then follows them with
/// one watch. If the watch breaks, it starts over with a new read.
/// </summary>
internal sealed class QueueWatch(ILoomStore store, JobQueue queue, QueueView view, ILogger log)
{
    private volatile bool isStalled;
    private volatile ExceptionDispatchInfo? failure;

    /// <summary>
    /// Whether the worker's copy of the queue is not being updated, because the queue cannot be read at the moment or
    /// the watch has ended.
    /// </summary>
    public bool IsStalled => isStalled || HasFailed;

    /// <summary>
    /// Whether the watch has ended for good, so that the worker's copy of the queue will never be updated again.
    /// </summary>
    public bool HasFailed => failure is not null;

    /// <summary>
    /// Returns whether the caller can recover from this error of a read or a watch by reading again, and watching from
    /// that revision.
    /// </summary>
    public static bool IsMendedByReading(LoomException exception) =>
        exception.MayRetryIfIdempotent || exception.Code is LoomErrorCode.Compacted or LoomErrorCode.WatchLost;

    public void ThrowIfFailed() => failure?.Throw();

    /// <summary>
    /// Follows the queue until it is stopped or meets a permanent error. It never throws, but keeps the exception for
    /// <see cref="ThrowIfFailed"/>.
    /// </summary>
    public async Task RunAsync(CancellationToken stop)
    {
        try
        {
            while (true)
            {
                await FollowAsync(stop).ConfigureAwait(false);
                await Task.Delay(IdempotentRetry.Pause, stop).ConfigureAwait(false);
            }
        }
        // The callers that wait for a job are woken, and rethrow this exception.
        catch (Exception exception)
        {
            failure = ExceptionDispatchInfo.Capture(exception);
            view.JobsChanged.TryAdvance();
            view.UpkeepChanged.TryAdvance();
        }
    }

    private async Task FollowAsync(CancellationToken stop)
    {
        try
        {
            JobKeys keys = queue.Keys;
            KeyRange[] aroundTimers =
            [
                keys.Live.All with
                {
                    End = keys.Timer.All.Start,
                },
                keys.Live.All with
                {
                    Start = keys.Timer.All.End,
                },
            ];
            List<KeyValue> pairs = [];
            Revision loaded = default;
            foreach (KeyRange range in aroundTimers)
            {
                RangeQuery query = new(range) { Revision = loaded };
                await foreach (
                    RangeResult page in queue.Reads.PagesAsync(query, stop, keys.Live.All).ConfigureAwait(false)
                )
                {
                    if (loaded.Number == 0)
                    {
                        loaded = page.Revision;
                    }

                    pairs.AddRange(page.KeyValues);
                }
            }

            // The worker does nothing until its view is loaded. After a pause, the keys that were read are out of date.
            if (await RestorePause.WaitAsync(store, $"The queue {keys.Queue}", log, stop).ConfigureAwait(false))
            {
                return;
            }

            view.Load(pairs, loaded.Number);
            isStalled = false;

            // This method runs for as long as the watch does, and must not keep the first read in memory.
            pairs = [];
            WatchQuery changes = new(keys.Live.All) { From = loaded.Next };
            await foreach (WatchBatch batch in store.WatchAsync(changes, stop).ConfigureAwait(false))
            {
                view.Apply(batch);
            }
        }
        catch (LoomException exception) when (IsMendedByReading(exception))
        {
            // RunAsync reads the queue again after a pause.
            isStalled = true;
        }
    }
}
