using static Loom.Jobs.PrintableName;

namespace Loom.Jobs;

/// <summary>Finds the job of a queue that has been due for longest, and the likely reason why it has not started.</summary>
/// <remarks>
/// Whatever stops a queue, its jobs grow old, so this one figure covers causes for which Loom has no check. But a job may
/// also wait because the application has asked for an order or a limit. Such a wait counts only from when the jobs
/// before it have last moved. So a long line that advances raises no alarm, and a handler that hangs at its head does.
/// </remarks>
internal sealed class OverdueJobs(ILoomLocalStore store, JobKeys keys, IReadOnlyList<JobWorkerInfo> workers)
{
    /// <summary>How many jobs of each state are read. Generated ids sort by age, so these are the oldest.</summary>
    private const int Sample = 500;

    /// <summary>How many schedules are read. Each contains its payload, which may be large.</summary>
    private const int SampleOfSchedules = 20;

    private readonly DateTimeOffset now = store.Time.GetUtcNow();

    private List<StoredJob> Running => field ??= Read(keys.Running);

    private QueueControl Control =>
        field ??= store
            .Range(keys.Control.All)
            .KeyValues.Aggregate(new QueueControl(), (all, pair) => all.With(keys.Control.IdOf(pair.Key), pair));

    /// <summary>Returns the job or schedule that has been due for longest, or null if none is due.</summary>
    public OverdueJob? FindOldest()
    {
        OverdueJob?[] candidates = [OldestReady(), FirstOfTimers(), FirstSchedule()];
        return candidates.Where(one => one?.Age > TimeSpan.Zero).MaxBy(one => one!.Age);
    }

    private OverdueJob? OldestReady()
    {
        List<StoredJob> ready = Read(keys.Ready);
        if (ready.Count == 0)
        {
            return null;
        }

        Dictionary<string, StoredJob> firstOfOrder = Running
            .Concat(ready.Concat(Read(keys.Parked)).Order(OpenJobs.ByAge))
            .Where(job => job.Record.OrderKey is not null)
            .DistinctBy(job => job.Record.OrderKey)
            .ToDictionary(job => job.Record.OrderKey!);
        ILookup<string?, StoredJob> runningByKey = Running.ToLookup(job => job.Record.ConcurrencyKey);
        Hold? ofQueue = HoldOfQueue();
        (StoredJob Job, Hold Hold) oldest = ready
            .Select(job =>
            {
                Hold due = new(job.Record.DueSince ?? job.Record.CreatedAt, Cause: null);
                Hold?[] holds = [HoldOfOrder(job, firstOfOrder), HoldOfKey(job.Record, runningByKey), ofQueue];
                return (Job: job, Hold: holds.OfType<Hold>().Aggregate(due, Hold.Both));
            })
            .MinBy(one => one.Hold.Since);
        string cause = LackOfWorker(oldest.Job.Record.Kind) ?? oldest.Hold.Cause ?? CauseInWorkers(oldest.Job.Record);
        return new($"The job {Printable(oldest.Job.Id)}", now - oldest.Hold.Since, cause);
    }

    private Hold? HoldOfOrder(StoredJob job, Dictionary<string, StoredJob> firstOfOrder)
    {
        if (job.Record.OrderKey is not { } key)
        {
            return null;
        }

        // If the first job waits too, it either stands for the whole order, or is not due yet.
        StoredJob first = firstOfOrder[key];
        if (first.State == JobState.Running)
        {
            return Behind([first], "It waits for its order key");
        }

        bool isFirst = first == job && store.Get(keys.Order[key]) is null;
        return isFirst ? null : new(now, Cause: null);
    }

    private Hold? HoldOfKey(JobRecord job, ILookup<string?, StoredJob> runningByKey) =>
        job.ConcurrencyKey is { } key && runningByKey[key].Count() >= Math.Max(1, job.ConcurrencyLimit)
            ? Behind(runningByKey[key], "Its concurrency key is at its limit")
            : null;

    private Hold? HoldOfQueue()
    {
        Hold? ofLimit =
            Running.Count >= Control.MostAtOnce ? Behind(Running, "The queue is at its concurrency limit") : null;
        if (Control.MostInPeriod is null)
        {
            return ofLimit;
        }

        Hold ofRate = new(new(Math.Min(Control.Reached, now.UtcTicks), TimeSpan.Zero), Cause: null);
        return ofLimit is null ? ofRate : Hold.Both(ofRate, ofLimit);
    }

    private Hold Behind(IEnumerable<StoredJob> running, string why)
    {
        StoredJob newest = running.MaxBy(job => job.Record.ClaimedAt)!;
        return new(newest.Record.ClaimedAt ?? now, $"{why}, and the job {Printable(newest.Id)} has not ended.");
    }

    /// <summary>
    /// Without a worker no timer fires, so a job that is due, or past its deadline, stays among the later ones.
    /// </summary>
    private OverdueJob? FirstOfTimers()
    {
        RangeQuery due = new(keys.Timer.All with { End = keys.TimerAt(now, "") }) { Limit = Sample, KeysOnly = true };
        foreach (KeyValue pair in store.Range(due).KeyValues)
        {
            if (keys.TimerOf(pair.Key) is { } timer && store.Get(keys.Later[timer.Id]) is { } later)
            {
                JobRecord job = JobRecord.Read(later.Value);
                DateTimeOffset since = ((DateTimeOffset?[])[job.DueAt, job.DeadlineAt, now]).Min()!.Value;
                if (since < now)
                {
                    return new($"The job {Printable(timer.Id)}", now - since, CauseOfTimers());
                }
            }
        }

        return null;
    }

    private OverdueJob? FirstSchedule()
    {
        JobSchedule? first = store
            .Range(new(keys.Schedule.All) { Limit = SampleOfSchedules })
            .KeyValues.Select(pair => Timetable.Read(keys.Schedule.IdOf(pair.Key), pair.Value))
            .Where(schedule => schedule is { IsPaused: false })
            .MinBy(schedule => schedule!.NextRunAt);
        return first is null
            ? null
            : new($"The schedule {Printable(first.Name)}", now - first.NextRunAt, CauseOfTimers());
    }

    private string CauseOfTimers() =>
        LackOfWorker(kind: null) ?? "The log of the workers says why they do not act on it.";

    private string? LackOfWorker(string? kind)
    {
        if (workers.Count == 0)
        {
            return "The queue has no worker.";
        }

        return kind is null || workers.Any(worker => worker.Takes(kind))
            ? null
            : $"No worker takes its kind {Printable(kind)}.";
    }

    private string CauseInWorkers(JobRecord job)
    {
        if (job.IsSuspect && Running.Find(other => other.Record.IsSuspect) is { } suspect)
        {
            return $"Its workers have died repeatedly, so it waits for the job {Printable(suspect.Id)}, whose workers have too.";
        }

        return Running.MinBy(other => other.Record.ClaimedAt) is { } longest
            ? $"Its workers may be full. The job {Printable(longest.Id)} has been running since {longest.Record.ClaimedAt:u}."
            : "No job is running. The log of the workers says why they claim none.";
    }

    private List<StoredJob> Read(JobKeys.Folder folder) =>
        [
            .. store
                .Range(new(folder.All) { Limit = Sample, SkipsCount = true })
                .KeyValues.Select(pair => StoredJob.Of(keys, folder, folder.IdOf(pair.Key) ?? "", pair)),
        ];

    /// <summary>Since when the wait of a job counts, and the order or limit that holds it up, if one does.</summary>
    private sealed record Hold(DateTimeOffset Since, string? Cause)
    {
        public static Hold Both(Hold one, Hold other) =>
            new(one.Since > other.Since ? one.Since : other.Since, one.Cause ?? other.Cause);
    }
}

/// <summary>A job or a schedule that is due, and has not started.</summary>
/// <param name="Subject">What is due, as the start of a sentence, such as <c>The job mail-7</c>.</param>
/// <param name="Age">For how long it has been due.</param>
/// <param name="Cause">The likely reason, in whole sentences.</param>
internal sealed record OverdueJob(string Subject, TimeSpan Age, string Cause);
