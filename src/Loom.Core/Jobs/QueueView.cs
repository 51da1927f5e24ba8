using System.Runtime.ExceptionServices;
using Loom.Store.Model;
using AsyncStateTracker = DotNext.Threading.AsyncStateTracker;

namespace Loom.Store.Jobs;

/// <summary>
/// What a worker knows of its queue, kept current by one watch on the local replica. It only proposes work: the store
/// decides each claim, so a stale view costs a transaction and never a job. Safe from any thread.
/// </summary>
internal sealed class QueueView(ILoomStore store, LoomJobs queue, IReadOnlyCollection<string>? kinds)
{
    private readonly JobKeys keys = queue.Keys;
    private readonly Lock gate = new();
    private readonly Dictionary<string, (long Revision, Action Ended)> held = [];
    private QueueMirror mirror = new(queue.Keys, kinds);
    private StoreHistory history = StoreHistory.Endless;
    private DateTimeOffset? firstTimer;
    private volatile bool isStalled;
    private ExceptionDispatchInfo? failure;

    public AsyncStateTracker JobsChanged { get; } = new();

    /// <summary>A schedule has changed, or a timer was set before all others.</summary>
    public AsyncStateTracker UpkeepChanged { get; } = new();

    /// <summary>The queue cannot be read now.</summary>
    public bool IsStalled => isStalled || HasFailed;

    /// <summary>No timer is earlier. The timers stay in the store, so a million of them cost the worker nothing.</summary>
    public DateTimeOffset? FirstTimer
    {
        get
        {
            lock (gate)
            {
                return firstTimer;
            }
        }
    }

    /// <summary>For a test's clock, which compares it with the store.</summary>
    public (long Revision, int Jobs, int Claims, bool IsPaused, bool IsLimited) Summary
    {
        get
        {
            lock (gate)
            {
                return (
                    mirror.Revision,
                    mirror.Jobs.Count,
                    mirror.Jobs.Claims,
                    mirror.IsPaused,
                    mirror.LimitRevision > 0
                );
            }
        }
    }

    /// <summary>The view follows its queue no more, and never will again.</summary>
    public bool HasFailed => Volatile.Read(ref failure) is not null;

    /// <summary>After this fault of a read or a watch, the caller reads again and watches from there.</summary>
    public static bool IsMendedByReading(LoomException exception) =>
        exception.MayRetryIfIdempotent
        || exception.Code is LoomErrorCode.Compacted or LoomErrorCode.NewEpoch or LoomErrorCode.WatchLost;

    /// <summary>Follows the queue until it is stopped. A lasting fault ends it, and every later call gets that fault.</summary>
    public async Task FollowAsync(CancellationToken stop)
    {
        try
        {
            while (true)
            {
                await FollowOnceAsync(stop).ConfigureAwait(false);
                await Task.Delay(IdempotentRetry.Pause, stop).ConfigureAwait(false);
            }
        }
#pragma warning disable CA1031 // The callers that wait for a job get it.
        catch (Exception exception)
#pragma warning restore CA1031
        {
            Volatile.Write(ref failure, ExceptionDispatchInfo.Capture(exception));
            JobsChanged.TryAdvance();
            UpkeepChanged.TryAdvance();
        }
    }

    /// <summary>As <see cref="OpenJobs.Take"/>, within the queue's limit.</summary>
    public TakenJobs Take(DateTimeOffset now, int most, int skip, bool isIdle, out DateTimeOffset? nextDue)
    {
        Volatile.Read(ref failure)?.Throw();
        lock (gate)
        {
            (most, nextDue) = (history.HasEnded ? 0 : Math.Min(most, mirror.Free), null);
            return new(most > 0 ? mirror.Jobs.Take(now, most, skip, isIdle, out nextDue) : [], mirror.LimitRevision);
        }
    }

    /// <summary>The jobs were taken and not claimed.</summary>
    public void Offer(IEnumerable<OpenJob> jobs)
    {
        lock (gate)
        {
            foreach (OpenJob job in jobs)
            {
                mirror.Jobs.Offer(job);
            }
        }

        JobsChanged.TryAdvance();
    }

    /// <summary>Null: no timer is due. Otherwise the caller reads the timers from there on, and notes the first that is left.</summary>
    public DateTimeOffset? TakeFirstTimer(DateTimeOffset now)
    {
        lock (gate)
        {
            DateTimeOffset? due = firstTimer <= now ? firstTimer : null;
            firstTimer = due is null ? firstTimer : null;
            return due;
        }
    }

    /// <summary>Returns whether it is the first one now.</summary>
    public bool NoteTimer(DateTimeOffset? time)
    {
        lock (gate)
        {
            bool isFirst = time < (firstTimer ?? DateTimeOffset.MaxValue);
            firstTimer = isFirst ? time : firstTimer;
            return isFirst;
        }
    }

    public (JobSchedule Schedule, long ModRevision)[] Schedules()
    {
        Volatile.Read(ref failure)?.Throw();
        lock (gate)
        {
            return history.HasEnded ? [] : [.. mirror.Schedules.Values];
        }
    }

    /// <summary>Calls <paramref name="ended"/> when this claim is seen to have ended. It must not block.</summary>
    public void Hold(string id, long revision, Action ended)
    {
        lock (gate)
        {
            if (held.TryGetValue(id, out (long Revision, Action Ended) other))
            {
                // A job has one claim at a time, so the older of the two has ended.
                (other.Revision > revision ? ended : other.Ended)();
            }

            held[id] = other.Revision > revision ? other : (revision, ended);
            CheckHeld(id);
        }
    }

    public void Drop(string id, long revision)
    {
        lock (gate)
        {
            if (held.GetValueOrDefault(id).Revision == revision)
            {
                held.Remove(id);
            }
        }
    }

    private async Task FollowOnceAsync(CancellationToken stop)
    {
        try
        {
            Revision loaded = await LoadAsync(stop).ConfigureAwait(false);
            WatchQuery changes = new(keys.Live.All) { From = loaded.Next, History = history };
            await foreach (WatchBatch batch in store.WatchAsync(changes, stop).ConfigureAwait(false))
            {
                Apply(batch);
            }
        }
        catch (LoomException exception) when (IsMendedByReading(exception))
        {
            // The queue is read again.
            isStalled = true;
        }
    }

    private async Task<Revision> LoadAsync(CancellationToken stop)
    {
        StoreHistory current = store.History();
        QueueMirror fresh = new(keys, kinds);
        foreach (JobKeys.Family family in (JobKeys.Family[])[keys.Control, keys.Claim, keys.Open, keys.Schedule])
        {
            await foreach (
                RangeResult page in queue
                    .Reads.PagesAsync(family.All, fresh.Revision, stop, keys.Live.All)
                    .ConfigureAwait(false)
            )
            {
                fresh.Revision = fresh.Revision == 0 ? page.Revision.Number : fresh.Revision;
                foreach (KeyValue pair in page.Pairs)
                {
                    fresh.Set(pair, exists: true);
                }
            }
        }

        lock (gate)
        {
            (mirror, history, firstTimer, isStalled) = (fresh, current, DateTimeOffset.MinValue, false);
            held.Keys.ToList().ForEach(CheckHeld);
            JobsChanged.TryAdvance();
            UpkeepChanged.TryAdvance();
        }

        return new Revision(fresh.Revision);
    }

    /// <summary>The trackers advance under the lock: a caller that sees the new revision finds the loops awake.</summary>
    private void Apply(WatchBatch batch)
    {
        lock (gate)
        {
            bool needsUpkeep = false;
            foreach (WatchEvent change in batch.Events)
            {
                (KeyValue pair, bool exists) = (change.Pair, change.Kind == WatchEventKind.Put);
                mirror.Revision = pair.ModRevision.Number;
                if (mirror.Set(pair, exists) is { } claimed)
                {
                    CheckHeld(claimed);
                }

                needsUpkeep |= keys.Schedule.Has(pair.Key) || (exists && NoteTimer(keys.TimerOf(pair.Key)?.Time));
            }

            JobsChanged.TryAdvance();
            if (needsUpkeep)
            {
                UpkeepChanged.TryAdvance();
            }
        }
    }

    private void CheckHeld(string id)
    {
        if (
            held.TryGetValue(id, out (long Revision, Action Ended) own)
            && mirror.Revision >= own.Revision
            && mirror.Jobs.ClaimOf(id) != own.Revision
        )
        {
            held.Remove(id);
            own.Ended();
        }
    }
}

/// <summary>Jobs that the view proposes for one claim.</summary>
/// <param name="Jobs">In their order.</param>
/// <param name="LimitRevision">The revision of the queue's limit when the view counted the claims; 0: it had none.</param>
internal readonly record struct TakenJobs(OpenJob[] Jobs, long LimitRevision);
