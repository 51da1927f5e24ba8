using Loom.Core.Model;
using AsyncStateTracker = DotNext.Threading.AsyncStateTracker;

namespace Loom.Jobs;

/// <summary>What one worker knows of its queue and of its own jobs. It is thread-safe.</summary>
/// <remarks>
/// <para>A worker must find due jobs, and notice cancels and dead workers, without polling the store. So
/// <see cref="QueueWatch"/> feeds each change of the queue into a <see cref="QueueMirror"/>. This class guards that
/// mirror, passes changes on to the jobs that the worker holds, and wakes the worker's loops. Its invariants
/// are:</para>
/// <list type="bullet">
/// <item>It only proposes work, and the store decides each claim. So a stale view costs a failed transaction, and never
/// a job (rule J1).</item>
/// <item>A job is busy from before its claim until its handler has returned and the mirror shows the end of the claim.
/// A busy job is not proposed, so no job runs twice at once in this worker (rule J3).</item>
/// <item>A running job whose worker is gone, or that names this worker and is not busy, is handed to
/// <see cref="QueueUpkeep"/>. So a lost response leaves no job stuck (rule J3).</item>
/// </list>
/// </remarks>
internal sealed class QueueView(JobKeys keys, long workerId, IReadOnlyCollection<string>? kinds)
{
    private readonly Lock gate = new();

    // The busy jobs, by their ids. The value is null while the claim is in flight. A job whose claim has ended waits in
    // "leaving" until the mirror has reached the revision of that end.
    private readonly Dictionary<string, HeldJob?> busy = [];
    private readonly PriorityQueue<string, long> leaving = new();

    // The jobs that this worker has parked, and does not claim again. The value is the job's nonce, EndsAs and round,
    // so a cancel or a retry lets the worker try once more.
    private readonly Dictionary<string, (long, JobState?, int)> unreadable = [];

    // The claims under which a handler that may run only once has begun, and whose end could not be written.
    private readonly Dictionary<string, long> unsaved = [];
    private readonly HashSet<string> toLookAt = [];
    private QueueMirror mirror = new(keys, _ => false);
    private DateTimeOffset? firstTimer;

    // The id of the busy job that is suspected of crashes. There is at most one, so that a crash tells the suspects
    // apart (rule J4).
    private string? suspect;
    private bool hasSeenOtherKinds;

    /// <summary>Advances when the worker may be able to claim another job.</summary>
    public AsyncStateTracker JobsChanged { get; } = new();

    /// <summary>
    /// Advances when <see cref="QueueUpkeep"/> may have work: a job must be checked, a schedule has changed, or a timer
    /// was set that is earlier than all others.
    /// </summary>
    public AsyncStateTracker UpkeepChanged { get; } = new();

    public bool IsLimited => Volatile.Read(ref mirror).Control.IsLimited;

    public bool IsPaused => Volatile.Read(ref mirror).Control.IsPaused;

    /// <summary>Whether the view was loaded.</summary>
    public bool IsLoaded => Volatile.Read(ref mirror).Revision > 0;

    /// <summary>
    /// The revision and the number of keys of the worker's copy of the queue in memory. A test's clock compares them
    /// with the store, to see whether the worker has caught up.
    /// </summary>
    public (long Revision, int Keys) Summary => Locked(() => (mirror.Revision, mirror.Count));

    /// <summary>
    /// A time before which no timer is due, or null if there is no timer. The timers themselves stay in the store, so a
    /// million of them cost the worker nothing.
    /// </summary>
    public DateTimeOffset? FirstTimer => Locked(() => firstTimer);

    /// <summary>Whether this worker is claiming, running or ending any job.</summary>
    public bool HasBusyJobs => Locked(() => busy.Count > 0);

    /// <summary>
    /// Whether a job of a kind that this worker does not take has become ready, or was ready when a worker ended, since the
    /// last call of <see cref="CountOtherKinds"/>.
    /// </summary>
    public bool HasSeenOtherKinds => Locked(() => hasSeenOtherKinds);

    /// <summary>Returns the kinds of ready jobs that this worker does not take, each with the number of its jobs.</summary>
    public KeyValuePair<string, int>[] CountOtherKinds()
    {
        lock (gate)
        {
            hasSeenOtherKinds = false;
            return [.. mirror.Jobs.All.Where(IsOfOtherKind).CountBy(job => job.Record.Kind!)];
        }
    }

    /// <summary>Returns whether this worker is claiming, running or ending a job.</summary>
    public bool IsBusy(string id) => Locked(() => busy.ContainsKey(id));

    /// <summary>
    /// Returns whether this worker has begun the handler of a job that may run only once, under a claim that it has
    /// failed to end. If not, a running job that names this worker has never begun: the response to its claim was lost.
    /// </summary>
    public bool HasBegunOnce(StoredJob job) => Locked(() => unsaved.GetValueOrDefault(job.Id) == job.CreateRevision);

    /// <summary>Returns whether the worker with this id has its key, and so is alive.</summary>
    public bool Lives(long worker) => Locked(() => mirror.Workers.Contains(worker));

    /// <summary>
    /// Returns whether the dead worker of a job has held another job too, which may be what has killed it.
    /// </summary>
    public bool HadNeighbours(StoredJob job)
    {
        long worker = job.Record.WorkerId;

        // Another worker may have taken the other job over already.
        bool WasHeld(JobRecord other) =>
            (other.State == JobState.Running && other.WorkerId == worker)
            || other.Suspects?.Contains($"{worker:x}", StringComparison.Ordinal) == true;
        return Locked(() => mirror.Jobs.All.Any(other => other.Id != job.Id && WasHeld(other.Record)));
    }

    /// <summary>
    /// Returns the schedules that are not paused. It returns none while the queue is paused, so they catch up later as
    /// if no worker had run.
    /// </summary>
    public (JobSchedule Schedule, long ModRevision)[] Schedules() =>
        Locked(() =>
            mirror.Schedules.Values.Where(one => !one.Schedule.IsPaused && !mirror.Control.IsPaused).ToArray()
        );

    /// <summary>
    /// Chooses jobs for this worker to claim, as <see cref="OpenJobs.Take"/> does, but within the queue's pause and
    /// limits. It does not choose them again until the caller calls <see cref="Return"/> for a job that it has failed
    /// to claim, or else <see cref="Leave"/>.
    /// </summary>
    public TakenJobs Take(DateTimeOffset now, int maxCount, int skip, out DateTimeOffset? next)
    {
        lock (gate)
        {
            maxCount = Math.Min(maxCount, mirror.Control.Free(mirror.Jobs.Running, now, out next));
            List<TakenJob> jobs = maxCount > 0 ? mirror.Jobs.Take(now, maxCount, skip, suspect is null, out next) : [];
            foreach (TakenJob one in jobs)
            {
                busy.Add(one.Job.Id, null);
                if (one.Job.Record.IsSuspect)
                {
                    suspect = one.Job.Id;
                }
            }

            return new(jobs, mirror.Revision, mirror.Control);
        }
    }

    /// <summary>
    /// Registers a job that this worker has claimed, so that <paramref name="job"/> is told of each change of it in the
    /// store from now on.
    /// </summary>
    public void Hold(HeldJob job)
    {
        lock (gate)
        {
            busy[job.Id] = job;
            job.See(mirror.Jobs.Find(job.Id), mirror.Revision);
        }
    }

    /// <summary>
    /// Notes that this worker's code cannot run a job, so that the worker does not claim it again unless the job is
    /// cancelled or retried.
    /// </summary>
    public void NoteUnreadable(string id, JobRecord job) =>
        Locked(() => unreadable[id] = (job.Nonce, job.EndsAs, job.Round));

    /// <summary>
    /// Keeps this worker from trying again to claim a job that the store has denied it, as <see cref="NoteUnreadable"/>
    /// does. That job is already a candidate again, so this also withdraws it.
    /// </summary>
    public void Refuse(StoredJob job)
    {
        lock (gate)
        {
            NoteUnreadable(job.Id, job.Record);
            mirror.Jobs.Set(job.Id, mirror.Jobs.Find(job.Id));
        }
    }

    /// <summary>
    /// Takes back a job that <see cref="Take"/> has chosen, after the worker has failed to claim it in the store.
    /// </summary>
    /// <param name="job">The job as <see cref="Take"/> has returned it.</param>
    /// <param name="mayBeUnchanged">
    /// True to propose the job again at once. False if the claim has failed because the job has changed, so that the
    /// job waits until the mirror has that change.
    /// </param>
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

    /// <summary>
    /// Notes that the handler of a job has returned. The worker does not claim the job again until its copy of the
    /// queue shows that the last claim has ended.
    /// </summary>
    /// <param name="id">The job's id.</param>
    /// <param name="revision">
    /// The revision of the write that has ended the claim. It is 0 if there was no such write, so that the claim may
    /// still exist.
    /// </param>
    public void Leave(string id, long revision)
    {
        lock (gate)
        {
            if (revision == 0 && busy.GetValueOrDefault(id) is { HasBegunOnce: true, IsGone: false } held)
            {
                unsaved[id] = held.Fence.Revision.Number;
            }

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

    /// <summary>
    /// Removes and returns the ids of jobs that <see cref="JobLook"/> must check, for example because they were woken
    /// or have lost their worker.
    /// </summary>
    public string[] TakeToLookAt(int maxCount) =>
        Locked(() =>
        {
            string[] ids = [.. toLookAt.Take(maxCount)];
            toLookAt.ExceptWith(ids);
            return ids;
        });

    /// <summary>
    /// Returns the time of the queue's earliest timer (<see cref="FirstTimer"/>) and clears it if it is due, and
    /// otherwise returns null. The caller must then read the timers from that time on, and pass the first one that is
    /// not due to <see cref="NoteTimer"/>.
    /// </summary>
    public DateTimeOffset? TakeFirstTimer(DateTimeOffset now)
    {
        lock (gate)
        {
            if (firstTimer is not { } due || due > now)
            {
                return null;
            }

            firstTimer = null;
            return due;
        }
    }

    /// <summary>Takes note of a timer, and returns whether it is earlier than all other known timers.</summary>
    public bool NoteTimer(DateTimeOffset? time)
    {
        lock (gate)
        {
            bool isFirst = time < (firstTimer ?? DateTimeOffset.MaxValue);
            if (isFirst)
            {
                firstTimer = time;
            }

            return isFirst;
        }
    }

    /// <summary>
    /// Makes the worker's background loop (<see cref="QueueUpkeep"/>) read all due timers again, and check every job
    /// that needs it. Call it after the check of a job has failed, because this object has already handed that work
    /// out.
    /// </summary>
    public void LookAgain()
    {
        lock (gate)
        {
            firstTimer = DateTimeOffset.MinValue;
            Array.ForEach([.. mirror.Jobs.All.Select(job => job.Id), .. mirror.Woken], Check);
            UpkeepChanged.TryAdvance();
        }
    }

    /// <summary>
    /// Replaces the worker's copy of the queue in memory with the keys of a fresh read, when the watch on the queue
    /// starts or starts again.
    /// </summary>
    public void Load(IEnumerable<KeyValue> pairs, long revision)
    {
        lock (gate)
        {
            mirror = new QueueMirror(keys, IsForWorker) { Revision = revision };
            foreach (KeyValue pair in pairs)
            {
                mirror.Set(pair, exists: true);
                mirror.Count++;
            }

            Array.ForEach([.. busy.Keys, .. unreadable.Keys, .. unsaved.Keys], Tell);
            ReleaseUpTo(long.MaxValue);
            LookAgain();
            JobsChanged.TryAdvance();
        }
    }

    /// <summary>
    /// Applies a batch of changes to the worker's copy of the queue, and wakes the worker's loops that may have work.
    /// It wakes them under the lock, so that a caller which sees the new revision never finds them asleep.
    /// </summary>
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

    /// <summary>
    /// Applies the put or the delete of one key to the worker's copy of the queue. Returns whether a timer or a
    /// schedule may now be due earlier than before.
    /// </summary>
    private bool Apply(KeyValue pair, bool exists)
    {
        mirror.Revision = pair.ModRevision.Number;
        if (keys.Timer.Has(pair.Key))
        {
            return exists && NoteTimer(keys.TimerOf(pair.Key)?.Time);
        }

        if (!exists)
        {
            mirror.Count--;
        }
        else if (pair.Version == 1)
        {
            mirror.Count++;
        }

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

    /// <summary>
    /// Passes the current state of a job to its <see cref="HeldJob"/>, if this worker is running it. Once the job is
    /// neither ready nor running, it also forgets that this worker could not run it.
    /// </summary>
    private void Tell(string id)
    {
        StoredJob? job = mirror.Jobs.Find(id);
        busy.GetValueOrDefault(id)?.See(job, mirror.Revision);
        if (job is null)
        {
            unreadable.Remove(id);
            unsaved.Remove(id);
        }
    }

    /// <summary>
    /// Queues a job for a check by <see cref="JobLook"/> if its record is unreadable, if it counts as running but has
    /// no handler, or if a key asks to wake it. For a running job, that key waits until the job has left its worker,
    /// because that worker reads the job's journal itself meanwhile.
    /// </summary>
    private void Check(string id)
    {
        StoredJob? job = mirror.Jobs.Find(id);
        if (!hasSeenOtherKinds && job is not null && IsOfOtherKind(job))
        {
            hasSeenOtherKinds = true;
            UpkeepChanged.TryAdvance();
        }

        bool needsLook = job switch
        {
            { Record.Kind: null } => true,
            { State: JobState.Running, Record.WorkerId: var worker } => worker == workerId
                ? !busy.ContainsKey(id)
                : !mirror.Workers.Contains(worker),
            _ => mirror.Woken.Contains(id),
        };
        if (needsLook)
        {
            toLookAt.Add(id);
        }
    }

    private bool IsOfOtherKind(StoredJob job) =>
        job is { State: JobState.Waiting, Record.Kind: { } kind } && kinds?.Contains(kind) == false;

    private bool IsForWorker(StoredJob job) =>
        job.Record is { Kind: { } kind, IsInDoubt: false } record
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
        if (id == suspect)
        {
            suspect = null;
            JobsChanged.TryAdvance();
        }

        if (mirror.Jobs.Find(id) is { } job)
        {
            mirror.Jobs.Offer(offers ? job : null);
            Check(id);
            JobsChanged.TryAdvance();
            if (toLookAt.Count > 0)
            {
                UpkeepChanged.TryAdvance();
            }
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

/// <summary>
/// The jobs that a worker has chosen to claim in one transaction, with the state of the queue on which that choice is
/// based.
/// </summary>
/// <param name="Jobs">The jobs, in the order in which they should start.</param>
/// <param name="Revision">The revision of the view when it counted the running jobs.</param>
/// <param name="Control">The queue's pause and limits at that revision.</param>
internal readonly record struct TakenJobs(List<TakenJob> Jobs, long Revision, QueueControl Control);
