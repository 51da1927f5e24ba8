namespace Loom.Jobs;

/// <summary>
/// Holds the ready and the running jobs of a queue in memory, and chooses which ready jobs should start next. It is not
/// thread-safe.
/// </summary>
/// <remarks>
/// <para>The store has no index by priority or by time, because that would cost each job more writes. So each worker
/// sorts the jobs itself. A job that this worker may claim is a candidate in one of three sets: due, due but suspected
/// of crashes, or due later.</para>
/// <para>This class needs no bound of its own. It mirrors keys of the store, so the store's quota bounds it.</para>
/// </remarks>
/// <param name="isForWorker">
/// Returns whether this worker may claim a job now. If that becomes true later, the caller must call
/// <see cref="Offer"/>.
/// </param>
internal sealed class OpenJobs(Func<StoredJob, bool> isForWorker)
{
    public static readonly Comparer<StoredJob> ByAge = Comparer<StoredJob>.Create(CompareAge);
    public static readonly Comparer<StoredJob> ByTurn = Comparer<StoredJob>.Create(CompareTurn);

    private readonly Dictionary<string, StoredJob> jobs = [];
    private readonly SortedSet<StoredJob> due = new(ByTurn);
    private readonly SortedSet<StoredJob> dueSuspects = new(ByTurn);
    private readonly SortedSet<StoredJob> later = new(Comparer<StoredJob>.Create(CompareTime));

    public KeyLimits Limits { get; } = new();

    public int Running { get; private set; }

    public IEnumerable<StoredJob> All => jobs.Values;

    public StoredJob? Find(string id) => jobs.GetValueOrDefault(id);

    /// <summary>
    /// Adds or replaces a job. If <paramref name="job"/> is null, it removes the job, which is neither ready nor
    /// running any more.
    /// </summary>
    public void Set(string id, StoredJob? job)
    {
        if (jobs.Remove(id, out StoredJob? old))
        {
            if (old.State == JobState.Running)
            {
                Running--;
            }

            Withdraw(old);
            Limits.Remove(old);
        }

        if (job is not null)
        {
            jobs[id] = job;
            if (job.State == JobState.Running)
            {
                Running++;
            }

            Limits.Add(job);
            Offer(job);
        }
    }

    /// <summary>
    /// Chooses the ready jobs that the worker should claim next. They are not chosen again until they change or are
    /// passed to <c>Offer</c>.
    /// </summary>
    /// <param name="now">The cluster's date.</param>
    /// <param name="maxCount">How many jobs to return at most. It must be at least 1.</param>
    /// <param name="skip">
    /// How many jobs to skip, so that competing workers choose different ones. It never skips to a lower priority.
    /// </param>
    /// <param name="takesSuspect">Whether one of the jobs may be a suspect of crashes (rule J4).</param>
    /// <param name="next">When the result may change although no job does, or null if there is no such time.</param>
    public List<TakenJob> Take(DateTimeOffset now, int maxCount, int skip, bool takesSuspect, out DateTimeOffset? next)
    {
        Limits.Reconsider(Offer);
        while (later.Min is { } first && first.Record.DueAt <= now)
        {
            later.Remove(first);
            DueOf(first).Add(first);
        }

        next = later.Min?.Record.DueAt;
        List<TakenJob> taken = [];
        while (takesSuspect && taken.Count == 0 && dueSuspects.Min is { } suspect)
        {
            TryTake(suspect, taken);
        }

        for (; taken.Count < maxCount && due.Min is { Record.Priority: var priority }; skip = 0)
        {
            int wanted = maxCount - taken.Count;
            int equal = skip == 0 ? 0 : due.Take(skip + wanted).Count(job => job.Record.Priority == priority);
            Array.ForEach([.. due.Skip(equal - wanted).Take(wanted)], job => TryTake(job, taken));
        }

        return taken;
    }

    /// <summary>Makes a job a candidate for a claim, if it is ready and this worker may claim it.</summary>
    public void Offer(StoredJob? job)
    {
        if (job is { State: JobState.Waiting } && isForWorker(job))
        {
            Withdraw(job);
            (job.Record.DueAt is null ? DueOf(job) : later).Add(job);
        }
    }

    private static int CompareAge(StoredJob x, StoredJob y)
    {
        if (x.Record.Turn != y.Record.Turn)
        {
            return x.Record.Turn.CompareTo(y.Record.Turn);
        }

        if (x.Record.Sequence != y.Record.Sequence)
        {
            return x.Record.Sequence.CompareTo(y.Record.Sequence);
        }

        return string.CompareOrdinal(x.Id, y.Id);
    }

    /// <summary>
    /// Orders due jobs by priority, then children and continuing workflows before other jobs, and then by age. A backlog
    /// then ends job by job, and does not fill the quota with half-done jobs (rule J5). A job keeps its age through its
    /// waits, so a parent comes before its queued children, which it may have to stop.
    /// </summary>
    private static int CompareTurn(StoredJob x, StoredJob y)
    {
        if (x.Record.Priority != y.Record.Priority)
        {
            return y.Record.Priority.CompareTo(x.Record.Priority);
        }

        if (IsStartedWork(x) != IsStartedWork(y))
        {
            return IsStartedWork(y).CompareTo(IsStartedWork(x));
        }

        return CompareAge(x, y);
    }

    private static bool IsStartedWork(StoredJob job) => job.Record is { ParentData: not null } or { HasSteps: true };

    private static int CompareTime(StoredJob x, StoredJob y) =>
        x.Record.DueAt != y.Record.DueAt
            ? Nullable.Compare(x.Record.DueAt, y.Record.DueAt)
            : string.CompareOrdinal(x.Id, y.Id);

    private void TryTake(StoredJob job, List<TakenJob> taken)
    {
        DueOf(job).Remove(job);
        if (Limits.TryEnter(job) is { } slot)
        {
            taken.Add(new TakenJob(job, slot));
        }
    }

    private SortedSet<StoredJob> DueOf(StoredJob job) => job.Record.IsSuspect ? dueSuspects : due;

    private void Withdraw(StoredJob job)
    {
        if (job.State == JobState.Waiting && !DueOf(job).Remove(job) && job.Record.DueAt is not null)
        {
            later.Remove(job);
        }
    }
}

/// <summary>
/// A job that a worker is about to claim. <c>Slot</c> is the free place that it will take among the jobs that may run
/// at once with its concurrency key.
/// </summary>
internal readonly record struct TakenJob(StoredJob Job, int Slot);
