using System.Runtime.ExceptionServices;
using AsyncStateTracker = DotNext.Threading.AsyncStateTracker;

namespace Loom.Store.Jobs;

/// <summary>
/// What a worker knows of its queue, kept current by one watch on the local replica. It only proposes work: the store
/// decides each claim, so a stale view costs a transaction and never a job. Safe from any thread.
/// </summary>
internal sealed class QueueView(ILoomStore store, LoomJobs queue)
{
    private readonly JobKeys keys = queue.Keys;
    private readonly Lock gate = new();
    private readonly Dictionary<string, (long Revision, Action Ended)> held = [];
    private Mirror mirror = new();
    private ExceptionDispatchInfo? failure;

    public AsyncStateTracker JobsChanged { get; } = new();

    public AsyncStateTracker SchedulesChanged { get; } = new();

    /// <summary>The view follows its queue no more, and never will again.</summary>
    public bool HasFailed => Volatile.Read(ref failure) is not null;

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
            SchedulesChanged.TryAdvance();
        }
    }

    public OpenJob? Take(DateTimeOffset now, int skip, bool isIdle, out DateTimeOffset? nextDue)
    {
        Volatile.Read(ref failure)?.Throw();
        lock (gate)
        {
            return mirror.Jobs.Take(now, skip, isIdle, out nextDue);
        }
    }

    /// <summary>The job was taken and not claimed.</summary>
    public void Offer(OpenJob job)
    {
        lock (gate)
        {
            mirror.Jobs.Offer(job);
        }

        JobsChanged.TryAdvance();
    }

    public (JobSchedule Schedule, long ModRevision)[] Schedules()
    {
        Volatile.Read(ref failure)?.Throw();
        lock (gate)
        {
            return [.. mirror.Schedules.Values];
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
            await foreach (WatchBatch batch in store.WatchAsync(keys.Live.All, loaded.Next, stop).ConfigureAwait(false))
            {
                Apply(batch);
            }
        }
        catch (LoomException exception)
            when (exception.MayRetryIfIdempotent
                || exception.Code is LoomErrorCode.Compacted or LoomErrorCode.NewEpoch or LoomErrorCode.WatchLost
            )
        {
            // The queue is read again.
        }
    }

    private async Task<Revision> LoadAsync(CancellationToken stop)
    {
        Mirror fresh = new();
        await foreach (RangeResult page in queue.Reads.PagesAsync(keys.Live.All, 0, stop).ConfigureAwait(false))
        {
            fresh.Revision = fresh.Revision == 0 ? page.Revision.Number : fresh.Revision;
            foreach (KeyValue pair in page.Pairs)
            {
                Set(fresh, pair, exists: true);
            }
        }

        lock (gate)
        {
            mirror = fresh;
            held.Keys.ToList().ForEach(CheckHeld);
        }

        JobsChanged.TryAdvance();
        SchedulesChanged.TryAdvance();
        return new Revision(fresh.Revision);
    }

    private void Apply(WatchBatch batch)
    {
        lock (gate)
        {
            foreach (WatchEvent change in batch.Events)
            {
                mirror.Revision = change.Pair.ModRevision.Number;
                if (Set(mirror, change.Pair, change.Kind == WatchEventKind.Put) is { } claimed)
                {
                    CheckHeld(claimed);
                }
            }
        }

        JobsChanged.TryAdvance();
    }

    /// <summary>Returns the job's id if the key is a claim.</summary>
    private string? Set(Mirror target, KeyValue pair, bool exists)
    {
        if (keys.Claim.IdOf(pair.Key) is { } claimed)
        {
            target.Jobs.SetClaim(claimed, exists ? pair.CreateRevision.Number : 0);
            return claimed;
        }

        if (keys.Open.IdOf(pair.Key) is { } id)
        {
            OpenJob? job = exists
                ? new(id, JobRecord.Read(pair.Value), pair.CreateRevision.Number, pair.ModRevision.Number)
                : null;
            target.Jobs.SetJob(id, job);
        }
        else if (keys.Schedule.IdOf(pair.Key) is { } name)
        {
            target.Schedules.Remove(name);
            if (exists && Timetable.Read(name, pair.Value) is { } schedule)
            {
                target.Schedules[name] = (schedule, pair.ModRevision.Number);
            }

            SchedulesChanged.TryAdvance();
        }

        return null;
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

    private sealed class Mirror
    {
        public OpenJobs Jobs { get; } = new();

        public Dictionary<string, (JobSchedule Schedule, long ModRevision)> Schedules { get; } = [];

        public long Revision { get; set; }
    }
}
