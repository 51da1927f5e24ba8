using System.Runtime.ExceptionServices;
using Loom.Store.Model;

namespace Loom.Jobs;

/// <summary>Keeps a worker's view current, by one watch on the local replica.</summary>
internal sealed class QueueWatch(ILoomStore store, JobQueue queue, QueueView view)
{
    private volatile bool isStalled;
    private volatile ExceptionDispatchInfo? failure;

    /// <summary>The queue cannot be read now.</summary>
    public bool IsStalled => isStalled || HasFailed;

    /// <summary>The view follows its queue no more, and never will again.</summary>
    public bool HasFailed => failure is not null;

    /// <summary>After this fault of a read or a watch, the caller reads again and watches from there.</summary>
    public static bool IsMendedByReading(LoomException exception) =>
        exception.MayRetryIfIdempotent
        || exception.Code is LoomErrorCode.Compacted or LoomErrorCode.NewEpoch or LoomErrorCode.WatchLost;

    public void ThrowIfFailed() => failure?.Throw();

    /// <summary>Follows the queue until it is stopped, or meets a lasting fault.</summary>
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
        // The callers that wait for a job get it.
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
            (StoreHistory history, JobKeys keys) = (store.History, queue.Keys);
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
            (List<KeyValue> pairs, Revision loaded) = ([], default);
            foreach (KeyRange range in aroundTimers)
            {
                RangeQuery query = new(range) { Revision = loaded };
                await foreach (
                    RangeResult page in queue.Reads.PagesAsync(query, stop, keys.Live.All).ConfigureAwait(false)
                )
                {
                    loaded = loaded.Number == 0 ? page.Revision : loaded;
                    pairs.AddRange(page.KeyValues);
                }
            }

            view.Load(pairs, loaded.Number, history);
            (pairs, isStalled) = ([], false);
            WatchQuery changes = new(keys.Live.All) { From = loaded.Next, History = history };
            await foreach (WatchBatch batch in store.WatchAsync(changes, stop).ConfigureAwait(false))
            {
                view.Apply(batch);
            }
        }
        catch (LoomException exception) when (IsMendedByReading(exception))
        {
            // The queue is read again.
            isStalled = true;
        }
    }
}
