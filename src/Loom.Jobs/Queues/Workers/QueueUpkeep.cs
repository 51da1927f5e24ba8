using DotNext.Threading;
using Loom.Store.Model;

namespace Loom.Jobs;

/// <summary>
/// Fires the schedules and the timers of a queue, and looks at the jobs that need it (J6). Every worker does, so none has
/// to be started or elected.
/// </summary>
internal sealed class QueueUpkeep(WorkerParts worker, QueueWatch watch)
{
    public static readonly TimeSpan AfterRefusal = TimeSpan.FromSeconds(10);

    /// <summary>How often a worker looks whether the date of the cluster is known. Until then it does nothing (T6).</summary>
    public static readonly TimeSpan DatePause = TimeSpan.FromMilliseconds(250);

    private const int MostAtOnce = SharedEntries.MostInEntry;

    private readonly Scheduler scheduler = new(worker);
    private readonly JobLook look = new(worker);

    // The next timer to read, while more are due than one page has.
    private byte[]? cursor;

    // A job that the store refuses must not hold up the others. Above all, a full store must still forget jobs (J5).
    private DateTimeOffset? refusedUntil;
    private volatile LoomException? refusal;
    private volatile bool isStalled;

    public IdleWait Wait { get; } = new(worker.View.UpkeepChanged, worker.Store.Time);

    /// <summary>The cluster takes no writes from here, or this has ended.</summary>
    public bool IsStalled => isStalled;

    /// <summary>Ends when it is stopped, or when the view has failed. Never throws.</summary>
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
                    bool passes = QueueWatch.IsMendedByReading(exception);
                    await Task.Delay(passes ? IdempotentRetry.Pause : AfterRefusal, stop).ConfigureAwait(false);
                    worker.View.LookAgain();
                }
            }
        }
        catch (Exception exception) when (exception is OperationCanceledException or ObjectDisposedException)
        {
            // The worker's claims learn why.
        }

        isStalled = true;
    }

    /// <summary>Returns when to look again, unless the view changes before.</summary>
    private async Task<DateTimeOffset?> FireDueAsync(CancellationToken stop)
    {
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
        string[] ids = [.. worker.View.TakeToLookAt(MostAtOnce).Union(timers.Select(job => job.Key))];
        IEnumerable<string> entering = timers
            .Where(job => job.Any(key => worker.Keys.TimerOf(key)!.Value.EntersOrder))
            .Select(job => job.Key);
        await NoteRefusalAsync(look.EnterOrdersAsync(entering, now, stop)).ConfigureAwait(false);
        await Task.WhenAll(ids.Select(id => NoteRefusalAsync(look.RunAsync(id, [.. timers[id]], now, stop))))
            .ConfigureAwait(false);
        if (refusal is { } last && refusedUntil is null)
        {
            worker.Log.TimersRefused(worker.Keys.Queue, last.Message);
            refusedUntil = now + AfterRefusal;
        }

        refusal = null;
        return ids.Length > 0 || cursor is not null
            ? now
            : ((DateTimeOffset?[])[schedule, worker.View.FirstTimer, refusedUntil]).Min();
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

    /// <summary>The keys of one page, by the ids of their jobs.</summary>
    private async Task<ILookup<string, ReadOnlyMemory<byte>>> DueTimersAsync(DateTimeOffset now, CancellationToken stop)
    {
        JobKeys keys = worker.Keys;
        List<(string Id, ReadOnlyMemory<byte> Key)> due = [];
        cursor ??= worker.View.TakeFirstTimer(now) is { } first ? keys.TimerAt(first, "") : null;
        if (cursor is not null)
        {
            RangeQuery query = new(keys.Timer.All with { Start = cursor })
            {
                Limit = MostAtOnce,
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
                    (cursor, _) = (null, worker.View.NoteTimer(timer.Value.Time));
                    break;
                }

                due.AddRange(timer is { Id: var id } ? [(id, pair.Key)] : []);
            }
        }

        return due.ToLookup(timer => timer.Id, timer => timer.Key);
    }
}
