using Microsoft.Extensions.Logging;

namespace Loom.Jobs;

/// <summary>
/// The objects that the loops and the claims of one worker share, and the decisions that depend on the worker's
/// options: retention and backoff.
/// </summary>
internal sealed record WorkerParts(
    ILoomStore Store,
    JobQueue Queue,
    JobWorkerOptions Options,
    QueueView View,
    WorkerLease Lease,
    RunningHooks Hooks,
    ILogger Log
)
{
    public JobKeys Keys => Queue.Keys;

    public long Id => Lease.WorkerId;

    /// <summary>
    /// Whether the store has refused the last new journal entry of this worker for lack of space (see
    /// <see cref="Journal.IsShortOfSpace"/>).
    /// </summary>
    public bool IsShortOfSpace { get; set; }

    public ReplayCache Replays { get; } = new();

    public RememberedIds Ids => LazyInitializer.EnsureInitialized(ref field, () => new(this));

    public SharedEntries Shared { get; } = new(JobReads.RunnerOf(Store, null));

    /// <summary>
    /// Returns a job's record after the changes that need no handler, such as a stop at its deadline
    /// (<see cref="JobRecord.Settled"/>). If the job is then dead or cancelled, the record also gets the time at which
    /// it expires.
    /// </summary>
    /// <remarks>
    /// A job that still needs an undo does not expire, because it is the only record of that need. A child does expire,
    /// because its parent's journal has that record. A done job with an unfinished step is kept as long as a dead one,
    /// so that a person can see its report.
    /// </remarks>
    public JobRecord Kept(JobRecord job, DateTimeOffset now)
    {
        JobRecord settled = job.Settled(now);
        bool needsExpiry = settled is { State: JobState.Dead or JobState.Cancelled, ExpiresAt: null };
        needsExpiry |=
            job is { State: JobState.Done, Report: not null, ParentData: null }
            && !(job.ExpiresAt >= job.EndedAt + Options.DeadRetention);
        bool mustStay = settled is { AwaitsUndo: true, ParentData: null };
        if (!needsExpiry || mustStay)
        {
            return settled;
        }

        return settled with
        {
            ExpiresAt = (settled.EndedAt ?? now) + Options.DeadRetention,
        };
    }

    /// <summary>Returns a job as this worker may change it, after a check of the parent that it names (rule J15).</summary>
    public ValueTask<StoredJob?> CheckedAsync(StoredJob? job, CancellationToken token)
    {
        // An ended child outlives its parent, and a worker only deletes its record.
        if (job is not { Record.IsOpen: true } || !ParentLink.LeavesQueue(Keys, job.Record))
        {
            return new(job);
        }

        TransactionRunner run = JobReads.RunnerOf(Store, ReadConsistency.AtLeast(new(job.ModRevision)));
        return ParentLink.CheckedAsync(run, Keys, job, token);
    }

    /// <summary>
    /// Logs that this worker has marked a job as dead, and calls the <c>OnDead</c> hook. It never throws.
    /// </summary>
    public async Task DiedAsync(string id, JobRecord record, CancellationToken token)
    {
        JobInfo job = record.ToInfo(Keys.Queue, id);
        Log.JobIsDead(id, Keys.Queue, job.Attempts, job.Error);
        try
        {
            await (Options.OnDead?.Invoke(job, token) ?? Task.CompletedTask).ConfigureAwait(false);
        }
        // Whatever the user's code throws must not end the worker.
        catch (Exception exception)
        {
            Log.JobHookFailed(exception, nameof(Options.OnDead), id, Keys.Queue);
        }
    }

    /// <summary>
    /// Logs that a job needs a person since this worker has changed it from the record <paramref name="before"/>.
    /// </summary>
    public void LogIfInNeed(string id, JobRecord job, JobRecord before)
    {
        if (job.IsInDoubt)
        {
            Log.JobParked(id, Keys.Queue, job.Unread!);
        }

        if (job.Report is { } report && report != before.Report)
        {
            Log.StepUnfinished(id, Keys.Queue, report);
        }
    }

    /// <summary>
    /// Returns when the next attempt of a job, a step or an undo may start, or null if it has failed for good.
    /// </summary>
    /// <remarks>
    /// A schedule with <c>SkipIfRunning</c> enqueues nothing while its job waits, so its next time ends the backoff, also
    /// in a descendant of that job. An undo keeps its backoff, because it would otherwise use up its attempts within a
    /// short outage.
    /// </remarks>
    public DateTimeOffset? RetryAt(JobInfo job, JobRecord record, Exception? failure)
    {
        DateTimeOffset? retryAt = EndOfBackoff(job, failure);
        DateTimeOffset? scheduled =
            job.EndsAs is null && TopmostWaitingFor(job.Id, record) is { } id ? NextTimeOfSchedule(id) : null;
        return scheduled < retryAt ? scheduled : retryAt;
    }

    /// <summary>
    /// Returns the id of a job's topmost ancestor, or its own if it is no child. Returns null if that ancestor is in
    /// another queue, whose schedules this worker does not know, or if the job belongs to a clean-up.
    /// </summary>
    private string? TopmostWaitingFor(string id, JobRecord job)
    {
        string[] path = id.Split(JobKeys.ChildSeparator);
        if (path.Length == 1)
        {
            return id;
        }

        // A job has the stop key of each ancestor, the topmost first, unless one of them has called it in a clean-up.
        string[] stopKeys = job.StopKeys?.Split('\n') ?? [];
        return
            stopKeys.Length == path.Length - 1
            && stopKeys[0].StartsWith($"{JobKeys.Root}{Keys.Queue}/", StringComparison.Ordinal)
            ? path[0]
            : null;
    }

    /// <summary>Returns the next time of the schedule that this job holds up, or null if it holds up none.</summary>
    private DateTimeOffset? NextTimeOfSchedule(string id)
    {
        JobSchedule? schedule = Array
            .Find(View.Schedules(), one => one.Schedule.Options.SkipIfRunning && one.Schedule.LastJobId == id)
            .Schedule;
        try
        {
            return schedule is null
                ? null
                : Timetable.Next(schedule.Cron, schedule.Options.TimeZone, Store.Time.GetUtcNow());
        }
        catch (ArgumentException)
        {
            // This machine does not know the time zone, which the scheduler logs.
            return null;
        }
    }

    private DateTimeOffset? EndOfBackoff(JobInfo job, Exception? failure)
    {
        if (job.Attempts >= job.MaxAttempts || failure is JobFailedException)
        {
            return null;
        }

        try
        {
            if (Options.RetryPolicy is { } policy)
            {
                return policy(job, failure) is { } wait
                    ? Store.Time.GetUtcNow().AddTicks(Math.Clamp(wait.Ticks, 0, JobRecord.LongestWait.Ticks))
                    : null;
            }
        }
        // If the application's policy throws, the default backoff applies.
        catch (Exception exception)
        {
            Log.JobHookFailed(exception, nameof(Options.RetryPolicy), job.Id, Keys.Queue);
        }

        return Store.Time.GetUtcNow() + Options.DelayAfter(job.Attempts);
    }
}
