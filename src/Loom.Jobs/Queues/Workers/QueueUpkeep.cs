using DotNext.Threading;
using Loom.Core.Runtime;

namespace Loom.Jobs;

/// <summary>
/// The background loop that keeps a queue moving. It fires the schedules, and calls <see cref="JobLook"/> for each job
/// whose timer is due, that was woken, or that has lost its worker (rule J6).
/// </summary>
/// <remarks>
/// Every worker runs this loop, so no process has to be started or elected for it. All its writes have conditions, so
/// it does no harm that several workers try the same.
/// </remarks>
internal sealed class QueueUpkeep(WorkerParts worker, QueueWatch watch)
{
    public static readonly TimeSpan AfterRefusal = TimeSpan.FromSeconds(10);

    /// <summary>
    /// How often a worker checks whether the cluster has agreed on its date. Until then, it neither claims jobs nor
    /// fires timers (rule T6).
    /// </summary>
    public static readonly TimeSpan DatePause = TimeSpan.FromMilliseconds(250);

    private const int MaxAtOnce = SharedEntries.MostInEntry;

    private readonly Scheduler scheduler = new(worker);
    private readonly JobLook look = new(worker);
    private readonly UnhandledKinds unhandled = new(worker);

    // The key from which to read the next page of timers, while more are due than fit into one page.
    private byte[]? cursor;

    // When to retry the jobs whose writes the store has refused. They must not hold up the other jobs meanwhile. Above
    // all, a full store must still delete the jobs that have expired (rule J5).
    private DateTimeOffset? refusedUntil;
    private volatile LoomException? refusal;
    private volatile bool isStalled;

    public IdleWait Wait { get; } = new(worker.View.UpkeepChanged, worker.Store.Time);

    /// <summary>
    /// Whether the worker fires no timers and schedules now, because its last try has failed with an error of the
    /// store, or because this loop has ended.
    /// </summary>
    public bool IsStalled => isStalled;

    /// <summary>
    /// Fires the queue's schedules and timers, and checks the jobs that need it, until it is stopped or the watch on
    /// the queue has failed. It throws no error of the store.
    /// </summary>
    public async Task RunAsync(CancellationToken stop)
    {
        try
        {
            while (!watch.HasFailed)
            {
                AsyncStateTracker.Token seen = worker.View.UpkeepChanged.CurrentState;
                try
                {
                    DateTimeOffset? next = await FireDueAsync(stop).ConfigureAwait(false);
                    isStalled = false;
                    await Wait.UntilAsync(seen, next, stop).ConfigureAwait(false);
                }
                catch (LoomException exception)
                {
                    isStalled = true;
                    bool isTransient = QueueWatch.IsMendedByReading(exception);
                    await Task.Delay(isTransient ? IdempotentRetry.Pause : AfterRefusal, stop).ConfigureAwait(false);
                    worker.View.LookAgain();
                }
            }
        }
        catch (Exception exception) when (exception is OperationCanceledException or ObjectDisposedException)
        {
            // The worker is stopping, or its store is closed. The callers that wait for a claim learn that by
            // themselves.
        }

        isStalled = true;
    }

    /// <summary>
    /// Fires the schedules and timers that are due, and checks the jobs that need it. Returns when to do that again, or
    /// null if only a change of the queue brings new work.
    /// </summary>
    private async Task<DateTimeOffset?> FireDueAsync(CancellationToken stop)
    {
        if (!worker.View.IsLoaded)
        {
            return null;
        }

        bool isAgreed = StoreTime.IsAgreed(worker.Store.Time);
        DateTimeOffset now = worker.Store.Time.GetUtcNow();
        if (!isAgreed)
        {
            return now + DatePause;
        }

        if (refusedUntil <= now)
        {
            refusedUntil = null;
            worker.View.LookAgain();
        }

        DateTimeOffset? schedule = await scheduler.FireDueAsync(now, stop).ConfigureAwait(false);
        ILookup<string, ReadOnlyMemory<byte>> timers = await DueTimersAsync(now, stop).ConfigureAwait(false);
        string[] ids = [.. worker.View.TakeToLookAt(MaxAtOnce).Union(timers.Select(job => job.Key))];
        IEnumerable<string> entering = timers
            .Where(job => job.Any(key => worker.Keys.TimerOf(key)!.Value.EntersOrder))
            .Select(job => job.Key);
        await NoteRefusalAsync(look.EnterOrdersAsync(entering, now, stop)).ConfigureAwait(false);
        await Task.WhenAll(ids.Select(id => NoteRefusalAsync(look.RunAsync(id, [.. timers[id]], now, stop))))
            .ConfigureAwait(false);
        await NoteRefusalAsync(worker.Ids.TrimAsync(now, stop)).ConfigureAwait(false);
        await NoteRefusalAsync(unhandled.ReportAsync(now, stop)).ConfigureAwait(false);
        if (refusal is { } last && refusedUntil is null)
        {
            worker.Log.TimersRefused(worker.Keys.Queue, last.Message);
            refusedUntil = now + AfterRefusal;
        }

        refusal = null;
        return ids.Length > 0 || cursor is not null || worker.Ids.NeedsCheck
            ? now
            : ((DateTimeOffset?[])[schedule, worker.View.FirstTimer, refusedUntil, unhandled.NextCheck]).Min();
    }

    private async Task NoteRefusalAsync(Task work)
    {
        try
        {
            await work.ConfigureAwait(false);
        }
        catch (LoomException exception) when (!QueueWatch.IsMendedByReading(exception))
        {
            refusal = exception;
        }
    }

    /// <summary>
    /// Reads the next page of the queue's due timers, and returns their keys by the ids of their jobs. It tells the
    /// worker's <c>QueueView</c> of the first timer that is not due yet.
    /// </summary>
    private async Task<ILookup<string, ReadOnlyMemory<byte>>> DueTimersAsync(DateTimeOffset now, CancellationToken stop)
    {
        JobKeys keys = worker.Keys;
        List<(string Id, ReadOnlyMemory<byte> Key)> due = [];
        cursor ??= worker.View.TakeFirstTimer(now) is { } first ? keys.TimerAt(first, "") : null;
        if (cursor is not null)
        {
            RangeQuery query = new(keys.Timer.All with { Start = cursor })
            {
                Limit = MaxAtOnce,
                KeysOnly = true,
                SkipsCount = true,
            };
            RangeResult page = await worker.Store.RangeAsync(query, ReadConsistency.Local, stop).ConfigureAwait(false);
            cursor = page is { HasMore: true, KeyValues: [.., var last] } ? JobReads.After(last.Key) : null;
            foreach (KeyValue pair in page.KeyValues)
            {
                (DateTimeOffset Time, string Id, bool)? timer = keys.TimerOf(pair.Key);
                if (timer?.Time > now)
                {
                    cursor = null;
                    worker.View.NoteTimer(timer.Value.Time);
                    break;
                }

                if (timer is not null)
                {
                    due.Add((timer.Value.Id, pair.Key));
                }
            }
        }

        return due.ToLookup(timer => timer.Id, timer => timer.Key);
    }
}
