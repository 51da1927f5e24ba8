using Loom.Store.Model;
using AsyncStateTracker = DotNext.Threading.AsyncStateTracker;

namespace Loom.Jobs;

/// <summary>
/// What a worker knows of its queue, and of its own jobs. It only proposes work: the store decides each claim, so a
/// stale view costs a transaction and never a job. <see cref="QueueWatch"/> keeps it current. Safe from any thread.
/// </summary>
internal sealed class QueueView(JobKeys keys, long workerId, IReadOnlyCollection<string>? kinds)
{
    private readonly Lock gate = new();

    // From before a claim until its handler has returned, and the mirror has its end. So no job runs twice here (J3).
    private readonly Dictionary<string, HeldJob?> busy = [];
    private readonly PriorityQueue<string, long> leaving = new();

    // Jobs that this version of the application cannot read. A cancel or a retry gives each another try.
    private readonly Dictionary<string, (long, JobState?, int)> unreadable = [];
    private readonly HashSet<string> toLookAt = [];
    private QueueMirror mirror = new(keys, StoreHistory.Endless, _ => false);
    private DateTimeOffset? firstTimer;

    public AsyncStateTracker JobsChanged { get; } = new();

    /// <summary>A job needs a look, a schedule has changed, or a timer was set before all others.</summary>
    public AsyncStateTracker UpkeepChanged { get; } = new();

    public bool IsLimited => Volatile.Read(ref mirror).Control.IsLimited;

    /// <summary>For a test's clock, which compares it with the store.</summary>
    public (long Revision, int Keys) Summary => Locked(() => (mirror.Revision, mirror.Count));

    /// <summary>No timer is earlier. The timers stay in the store, so a million of them cost the worker nothing.</summary>
    public DateTimeOffset? FirstTimer => Locked(() => firstTimer);

    public bool IsBusy(string id) => Locked(() => busy.ContainsKey(id));

    public bool Lives(long worker) => Locked(() => mirror.Workers.Contains(worker));

    /// <summary>A paused queue fires none, as if no worker ran.</summary>
    public (JobSchedule Schedule, long ModRevision)[] Schedules() =>
        Locked(() =>
            mirror
                .Schedules.Values.Where(one =>
                    !one.Schedule.IsPaused && mirror is { History.HasEnded: false, Control.IsPaused: false }
                )
                .ToArray()
        );

    /// <summary>As <see cref="OpenJobs.Take"/>, within the queue's limits. The caller ends each job with <see cref="Leave"/>.</summary>
    public TakenJobs Take(DateTimeOffset now, int most, int skip, bool isIdle, out DateTimeOffset? next)
    {
        lock (gate)
        {
            most = Math.Min(most, mirror.Control.Free(mirror.Jobs.Running, now, out next));
            List<TakenJob> jobs =
                most > 0 && !mirror.History.HasEnded ? mirror.Jobs.Take(now, most, skip, isIdle, out next) : [];
            foreach (TakenJob one in jobs)
            {
                busy.Add(one.Job.Id, null);
            }

            return new(jobs, mirror.Revision, mirror.History, mirror.Control);
        }
    }

    /// <summary>From now on the holder hears of each change of its job.</summary>
    public void Hold(HeldJob job)
    {
        lock (gate)
        {
            busy[job.Id] = job;
            job.See(mirror.Jobs.Find(job.Id), mirror.Revision);
        }
    }

    /// <summary>This worker shall not claim the job again.</summary>
    public void NoteUnreadable(string id, JobRecord job) =>
        Locked(() => unreadable[id] = (job.Nonce, job.EndsAs, job.Round));

    /// <summary>As <see cref="NoteUnreadable"/>, for a job that is back among those to claim.</summary>
    public void Refuse(StoredJob job)
    {
        lock (gate)
        {
            NoteUnreadable(job.Id, job.Record);
            mirror.Jobs.Set(job.Id, mirror.Jobs.Find(job.Id));
        }
    }

    /// <summary>The claim has failed.</summary>
    /// <param name="job">As it was taken.</param>
    /// <param name="mayBeUnchanged">False: the mirror will hear of a change, and the job waits for that.</param>
    public void Return(StoredJob job, bool mayBeUnchanged)
    {
        lock (gate)
        {
            bool isSame = mirror.Jobs.Find(job.Id) == job;
            if (isSame)
            {
                mirror.Jobs.Limits.Leave(job);
            }

            Release(job.Id, offers: mayBeUnchanged || !isSame);
        }
    }

    /// <summary>The handler has returned.</summary>
    /// <param name="id">The job's id.</param>
    /// <param name="revision">Of the write that has ended the claim. 0: there was none, and the claim may stand.</param>
    public void Leave(string id, long revision)
    {
        lock (gate)
        {
            if (revision > mirror.Revision)
            {
                leaving.Enqueue(id, revision);
            }
            else
            {
                Release(id, offers: true);
            }
        }
    }

    /// <summary>The jobs that were woken or have lost their worker, each once.</summary>
    public string[] TakeToLookAt(int most) =>
        Locked(() =>
        {
            string[] ids = [.. toLookAt.Take(most)];
            toLookAt.ExceptWith(ids);
            return ids;
        });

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

    /// <summary>After a look has failed: all that needs one gets another.</summary>
    public void LookAgain()
    {
        lock (gate)
        {
            firstTimer = DateTimeOffset.MinValue;
            Array.ForEach([.. mirror.Jobs.All.Select(job => job.Id), .. mirror.Woken], Check);
            UpkeepChanged.TryAdvance();
        }
    }

    /// <summary>Replaces all that the view knows.</summary>
    public void Load(IEnumerable<KeyValue> pairs, long revision, StoreHistory history)
    {
        lock (gate)
        {
            mirror = new QueueMirror(keys, history, IsForWorker) { Revision = revision };
            foreach (KeyValue pair in pairs)
            {
                mirror.Set(pair, exists: true);
                mirror.Count++;
            }

            Array.ForEach([.. busy.Keys, .. unreadable.Keys], Tell);
            ReleaseUpTo(long.MaxValue);
            LookAgain();
            JobsChanged.TryAdvance();
        }
    }

    /// <summary>The trackers advance under the lock: a caller that sees the new revision finds the loops awake.</summary>
    public void Apply(WatchBatch batch)
    {
        lock (gate)
        {
            bool needsUpkeep = false;
            foreach (WatchEvent change in batch.Events)
            {
                needsUpkeep |= Apply(change.KeyValue, change.Kind == WatchEventKind.Put);
            }

            ReleaseUpTo(mirror.Revision);
            JobsChanged.TryAdvance();
            if (needsUpkeep || toLookAt.Count > 0)
            {
                UpkeepChanged.TryAdvance();
            }
        }
    }

    /// <summary>Returns whether a timer or a schedule may be due earlier now.</summary>
    private bool Apply(KeyValue pair, bool exists)
    {
        mirror.Revision = pair.ModRevision.Number;
        if (keys.Timer.Has(pair.Key))
        {
            return exists && NoteTimer(keys.TimerOf(pair.Key)?.Time);
        }

        mirror.Count += exists ? (pair.Version == 1 ? 1 : 0) : -1;
        if (mirror.Set(pair, exists) is { } id)
        {
            Tell(id);
            Check(id);
            return false;
        }

        if (!exists && keys.Worker.Has(pair.Key))
        {
            Array.ForEach([.. mirror.Jobs.All.Select(job => job.Id)], Check);
        }

        return keys.Schedule.Has(pair.Key) || (!exists && keys.Control.Has(pair.Key));
    }

    private void Tell(string id)
    {
        StoredJob? job = mirror.Jobs.Find(id);
        busy.GetValueOrDefault(id)?.See(job, mirror.Revision);
        _ = job is null && unreadable.Remove(id);
    }

    /// <summary>A job that runs gets its look when it has stopped. Its holder reads the journal meanwhile.</summary>
    private void Check(string id)
    {
        bool needsLook = mirror.Jobs.Find(id) switch
        {
            { Record.Kind: null } => true,
            { State: JobState.Running, Record.WorkerId: var worker } => worker == workerId
                ? !busy.ContainsKey(id)
                : !mirror.Workers.Contains(worker),
            _ => mirror.Woken.Contains(id),
        };
        _ = needsLook && toLookAt.Add(id);
    }

    private bool IsForWorker(StoredJob job) =>
        job.Record is { Kind: { } kind } record
        && kinds?.Contains(kind) != false
        && !busy.ContainsKey(job.Id)
        && (
            unreadable.Count == 0 || unreadable.GetValueOrDefault(job.Id) != (record.Nonce, record.EndsAs, record.Round)
        );

    private void ReleaseUpTo(long revision)
    {
        while (leaving.TryPeek(out _, out long ended) && ended <= revision)
        {
            Release(leaving.Dequeue(), offers: true);
        }
    }

    private void Release(string id, bool offers)
    {
        busy.Remove(id);
        if (mirror.Jobs.Find(id) is { } job)
        {
            mirror.Jobs.Offer(offers ? job : null);
            Check(id);
            JobsChanged.TryAdvance();
            _ = toLookAt.Count > 0 && UpkeepChanged.TryAdvance();
        }
    }

    private T Locked<T>(Func<T> read)
    {
        lock (gate)
        {
            return read();
        }
    }
}

/// <summary>Jobs that the view proposes for one claim.</summary>
/// <param name="Jobs">In their order.</param>
/// <param name="Revision">Of the view, when it counted the jobs that run.</param>
/// <param name="History">Of that revision.</param>
/// <param name="Control">The queue's limits then.</param>
internal readonly record struct TakenJobs(
    List<TakenJob> Jobs,
    long Revision,
    StoreHistory History,
    QueueControl Control
);
