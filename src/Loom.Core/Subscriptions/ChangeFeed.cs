namespace Loom.Core.Subscriptions;

/// <summary>
/// A watch that reads one batch ahead. So a subscription can tell whether it has caught up, and can join the batches
/// that arrived while its target was busy into one.
/// </summary>
internal sealed class ChangeFeed : IAsyncDisposable
{
    // A joined batch takes no further batch of the watch beyond these sizes. One transaction is never split, however
    // large it is.
    private const int EnoughEvents = 1000;
    private const int EnoughBytes = 4 << 20;

    private readonly CancellationTokenSource stop;
    private readonly IAsyncEnumerator<WatchBatch> batches;
    private readonly TimeProvider time;
    private Task<bool> next;

    public ChangeFeed(ILoomStore store, KeyRange range, Revision from, CancellationToken ct)
    {
        WatchQuery query = new(range)
        {
            From = from,
            IncludePrevious = true,
            IncludeProgress = true,
            IncludeBookmarks = true,
        };
        IAsyncEnumerable<WatchBatch> watch = store.WatchAsync(query, CancellationToken.None);
        time = store.Time;
        stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        batches = watch.GetAsyncEnumerator(stop.Token);
        next = batches.MoveNextAsync().AsTask();
    }

    /// <summary>Whether <see cref="TakeAsync"/> would return without waiting.</summary>
    public bool IsReady => next.IsCompletedSuccessfully;

    /// <summary>Waits until <see cref="TakeAsync"/> would end at once. It returns false if the time is up before that.</summary>
    public async ValueTask<bool> WaitAsync(TimeSpan timeout)
    {
        if (timeout <= TimeSpan.Zero)
        {
            return false;
        }

        await ((Task)next).WaitAsync(timeout, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return next.IsCompleted;
    }

    /// <summary>
    /// Waits for changes or for a report of progress, and returns the batches that have arrived as one. It throws the
    /// error that ends the watch.
    /// </summary>
    public async ValueTask<WatchBatch> TakeAsync()
    {
        List<WatchEvent> events = [];
        long bytes = 0;
        Revision through = default;
        do
        {
            if (!await next.ConfigureAwait(false))
            {
                throw Model.Refusals.Closed();
            }

            WatchBatch batch = batches.Current;

            // A mark of progress may be older than the changes that were read before it.
            through = batch.Revision > through ? batch.Revision : through;
            events.AddRange(batch.Events);
            bytes += batch.Events.Sum(one => (long)one.KeyValue.Value.Length + (one.Previous?.Value.Length ?? 0));
            next = batches.MoveNextAsync().AsTask();
        } while (IsReady && events.Count < EnoughEvents && bytes < EnoughBytes);

        return new WatchBatch(through, events);
    }

    public async ValueTask DisposeAsync()
    {
        await stop.CancelAsync().ConfigureAwait(false);
        await ((Task)next).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await batches.DisposeAsync().ConfigureAwait(false);
        stop.Dispose();
    }
}
