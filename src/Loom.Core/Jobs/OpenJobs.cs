namespace Loom.Store.Jobs;

/// <summary>One open job as a worker's replica knew it.</summary>
internal sealed record OpenJob(string Id, JobRecord Record, long CreateRevision, long ModRevision)
{
    /// <summary>Its concurrency key, if it has one, lets it run.</summary>
    public bool IsAdmitted { get; set; } = Record.ConcurrencyKey is null;

    /// <summary>A job whose worker has just died is not begun yet, so any worker may note that death.</summary>
    public bool NeedsIdleWorker => Record.RunsAlone && Record.State != JobState.Running;

    /// <summary>A step is as old as its graph.</summary>
    public long Turn => Record.Turn > 0 ? Record.Turn : CreateRevision;

    public static int ByAge(OpenJob x, OpenJob y) =>
        x.CreateRevision != y.CreateRevision ? x.CreateRevision.CompareTo(y.CreateRevision)
        : x.Record.Sequence != y.Record.Sequence ? x.Record.Sequence.CompareTo(y.Record.Sequence)
        : string.CompareOrdinal(x.Id, y.Id);
}

/// <summary>
/// A queue's open jobs and their claims, in the order in which they should run. It mirrors keys of the store, so the
/// store's quota bounds it. Not safe from several threads.
/// </summary>
/// <param name="kinds">The kinds that the worker claims; null: all.</param>
internal sealed class OpenJobs(IReadOnlyCollection<string>? kinds)
{
    // A busy worker takes no other job for so long in each period, to become idle for a job that must run alone.
    // Without an end, one long job would stop the whole queue.
    private static readonly TimeSpan HoldBack = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan HoldBackPeriod = TimeSpan.FromMinutes(10);

    private readonly Dictionary<string, OpenJob> jobs = [];
    private readonly Dictionary<string, long> claims = [];
    private readonly SortedSet<OpenJob> due = new(Comparer<OpenJob>.Create(ByTurn));
    private readonly SortedSet<OpenJob> dueAlone = new(Comparer<OpenJob>.Create(ByTurn));
    private readonly SortedSet<OpenJob> later = new(Comparer<OpenJob>.Create(ByTime));
    private readonly ConcurrencyKeys concurrency = new();

    public int Count => jobs.Count;

    public int Claims => claims.Count;

    /// <summary>The create revision of a job's claim; 0: it has none.</summary>
    public long ClaimOf(string id) => claims.GetValueOrDefault(id);

    /// <summary>Null: the job is not open any more.</summary>
    public void SetJob(string id, OpenJob? job)
    {
        if (jobs.Remove(id, out OpenJob? old))
        {
            Withdraw(old);
            concurrency.Remove(old);
        }

        if (job is not null)
        {
            jobs[id] = job;
            concurrency.Add(job);
            Offer(job);
        }
    }

    /// <summary>0: the claim has ended. If the job is still open then, it is free to be taken over.</summary>
    public void SetClaim(string id, long createRevision)
    {
        jobs.TryGetValue(id, out OpenJob? job);
        if (createRevision == 0)
        {
            claims.Remove(id);
            Offer(job);
        }
        else
        {
            claims[id] = createRevision;
            Withdraw(job);
        }
    }

    /// <summary>Takes jobs out of the line until they change, or are offered again.</summary>
    /// <param name="now">The wall clock.</param>
    /// <param name="most">At least 1.</param>
    /// <param name="skip">Passes over so many jobs, but never to a lower priority.</param>
    /// <param name="isIdle">The worker may take a job that must run alone.</param>
    /// <param name="next">When the result may change although no job does.</param>
    public OpenJob[] Take(DateTimeOffset now, int most, int skip, bool isIdle, out DateTimeOffset? next)
    {
        concurrency.Admit(Offer);
        while (later.Min is { } first && first.Record.DueAt <= now)
        {
            later.Remove(first);
            DueOf(first).Add(first);
        }

        next = later.Min?.Record.DueAt;
        if (dueAlone.Min is { } alone)
        {
            if (isIdle)
            {
                dueAlone.Remove(alone);
                return [alone];
            }

            long waited = Math.Abs((now - (alone.Record.DueAt ?? alone.Record.CreatedAt)).Ticks);
            DateTimeOffset until = now + HoldBack - TimeSpan.FromTicks(waited % HoldBackPeriod.Ticks);
            if (until > now)
            {
                next = next < until ? next : until;
                return [];
            }
        }

        int priority = due.Min?.Record.Priority ?? 0;
        int passed =
            skip == 0 ? 0 : due.Take(skip + most).TakeWhile(job => job.Record.Priority == priority).Count() - most;
        OpenJob[] chosen = [.. due.Skip(passed).Take(most)];
        Array.ForEach(chosen, job => due.Remove(job));
        return chosen;
    }

    /// <summary>Puts a job into the line, unless it has changed, is claimed, or is not for this worker.</summary>
    public void Offer(OpenJob? job)
    {
        if (
            job is { IsAdmitted: true }
            && ReferenceEquals(jobs.GetValueOrDefault(job.Id), job)
            && !claims.ContainsKey(job.Id)
            && kinds?.Contains(job.Record.Kind ?? "") != false
        )
        {
            Withdraw(job);
            (job.Record.DueAt is null ? DueOf(job) : later).Add(job);
        }
    }

    private static int ByTurn(OpenJob x, OpenJob y) =>
        x.Record.Priority != y.Record.Priority ? y.Record.Priority.CompareTo(x.Record.Priority)
        : x.Turn != y.Turn ? x.Turn.CompareTo(y.Turn)
        : OpenJob.ByAge(x, y);

    private static int ByTime(OpenJob x, OpenJob y) =>
        x.Record.DueAt != y.Record.DueAt
            ? Nullable.Compare(x.Record.DueAt, y.Record.DueAt)
            : string.CompareOrdinal(x.Id, y.Id);

    private SortedSet<OpenJob> DueOf(OpenJob job) => job.NeedsIdleWorker ? dueAlone : due;

    private void Withdraw(OpenJob? job)
    {
        if (job is not null && !DueOf(job).Remove(job) && job.Record.DueAt is not null)
        {
            later.Remove(job);
        }
    }
}
