namespace Loom.Jobs;

/// <summary>
/// The jobs of a queue that are ready or run, and the order in which the ready ones should begin. It mirrors keys of the
/// store, so the store's quota bounds it. Not safe from several threads.
/// </summary>
/// <param name="isForWorker">Whether this worker may claim a job now. If not, its caller offers the job again later.</param>
internal sealed class OpenJobs(Func<StoredJob, bool> isForWorker)
{
    public static readonly Comparer<StoredJob> ByAge = Comparer<StoredJob>.Create(CompareAge);
    public static readonly Comparer<StoredJob> ByTurn = Comparer<StoredJob>.Create(CompareTurn);

    // A busy worker takes no other job for so long in each period, to become idle for a job that must run alone.
    // Without an end, one long job would stop the whole queue.
    private static readonly TimeSpan HoldBack = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan HoldBackPeriod = TimeSpan.FromMinutes(10);

    private readonly Dictionary<string, StoredJob> jobs = [];
    private readonly SortedSet<StoredJob> due = new(ByTurn);
    private readonly SortedSet<StoredJob> dueAlone = new(ByTurn);
    private readonly SortedSet<StoredJob> later = new(Comparer<StoredJob>.Create(CompareTime));

    public KeyLimits Limits { get; } = new();

    public int Running { get; private set; }

    public IEnumerable<StoredJob> All => jobs.Values;

    public StoredJob? Find(string id) => jobs.GetValueOrDefault(id);

    /// <summary>Null: the job is neither ready nor running any more.</summary>
    public void Set(string id, StoredJob? job)
    {
        if (jobs.Remove(id, out StoredJob? old))
        {
            Running -= old.State == JobState.Running ? 1 : 0;
            Withdraw(old);
            Limits.Remove(old);
        }

        if (job is not null)
        {
            jobs[id] = job;
            Running += job.State == JobState.Running ? 1 : 0;
            Limits.Add(job);
            Offer(job);
        }
    }

    /// <summary>Takes jobs out of the line until they change, or are offered again.</summary>
    /// <param name="now">The wall clock.</param>
    /// <param name="most">At least 1.</param>
    /// <param name="skip">Passes over so many jobs, but never to a lower priority.</param>
    /// <param name="isIdle">The worker may take a job that must run alone.</param>
    /// <param name="next">When the result may change although no job does.</param>
    public List<TakenJob> Take(DateTimeOffset now, int most, int skip, bool isIdle, out DateTimeOffset? next)
    {
        Limits.Reconsider(Offer);
        while (later.Min is { } first && first.Record.DueAt <= now)
        {
            later.Remove(first);
            DueOf(first).Add(first);
        }

        next = later.Min?.Record.DueAt;
        List<TakenJob> taken = [];
        while (isIdle && taken.Count == 0 && dueAlone.Min is { } alone)
        {
            TryTake(alone, taken);
        }

        if (taken.Count == 0 && HeldBackUntil(now) is { } until)
        {
            next = next < until ? next : until;
        }
        else if (taken.Count == 0)
        {
            for (; taken.Count < most && due.Min is { Record.Priority: var priority }; skip = 0)
            {
                int wanted = most - taken.Count;
                int equal = skip == 0 ? 0 : due.Take(skip + wanted).Count(job => job.Record.Priority == priority);
                Array.ForEach([.. due.Skip(equal - wanted).Take(wanted)], job => TryTake(job, taken));
            }
        }

        return taken;
    }

    /// <summary>Puts a job into the line, if it is ready and for this worker.</summary>
    public void Offer(StoredJob? job)
    {
        if (job is { State: JobState.Waiting } && isForWorker(job))
        {
            Withdraw(job);
            (job.Record.DueAt is null ? DueOf(job) : later).Add(job);
        }
    }

    private static int CompareAge(StoredJob x, StoredJob y) =>
        x.Record.Turn != y.Record.Turn ? x.Record.Turn.CompareTo(y.Record.Turn)
        : x.Record.Sequence != y.Record.Sequence ? x.Record.Sequence.CompareTo(y.Record.Sequence)
        : string.CompareOrdinal(x.Id, y.Id);

    /// <summary>A job that has begun goes first. So a backlog ends job by job, and does not fill the quota half done (J5).</summary>
    private static int CompareTurn(StoredJob x, StoredJob y) =>
        x.Record.Priority != y.Record.Priority ? y.Record.Priority.CompareTo(x.Record.Priority)
        : IsChild(x) != IsChild(y) ? IsChild(y).CompareTo(IsChild(x))
        : CompareAge(x, y);

    private static bool IsChild(StoredJob job) => job.Record.ParentData is not null;

    private static int CompareTime(StoredJob x, StoredJob y) =>
        x.Record.DueAt != y.Record.DueAt
            ? Nullable.Compare(x.Record.DueAt, y.Record.DueAt)
            : string.CompareOrdinal(x.Id, y.Id);

    private DateTimeOffset? HeldBackUntil(DateTimeOffset now)
    {
        if (dueAlone.Min?.Record is not { } alone)
        {
            return null;
        }

        long waited = Math.Abs((now - (alone.DueAt ?? alone.CreatedAt)).Ticks) % HoldBackPeriod.Ticks;
        return waited < HoldBack.Ticks ? now + HoldBack - TimeSpan.FromTicks(waited) : null;
    }

    private void TryTake(StoredJob job, List<TakenJob> taken)
    {
        DueOf(job).Remove(job);
        if (Limits.TryEnter(job) is { } slot)
        {
            taken.Add(new TakenJob(job, slot));
        }
    }

    private SortedSet<StoredJob> DueOf(StoredJob job) => job.Record.RunsAlone ? dueAlone : due;

    private void Withdraw(StoredJob job)
    {
        if (job.State == JobState.Waiting && !DueOf(job).Remove(job) && job.Record.DueAt is not null)
        {
            later.Remove(job);
        }
    }
}

/// <summary>A job that a worker is about to claim, with a free slot of its concurrency key.</summary>
internal readonly record struct TakenJob(StoredJob Job, int Slot);
