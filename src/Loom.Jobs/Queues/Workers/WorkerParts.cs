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

    public SharedEntries Shared { get; } = new(JobReads.RunnerOf(Store, null));

    /// <summary>
    /// Returns a job's record after the changes that need no handler, such as a stop at its deadline
    /// (<see cref="JobRecord.Settled"/>). If the job is then dead or cancelled, the record also gets the time at which
    /// it expires.
    /// </summary>
    /// <remarks>
    /// A job that still needs an undo does not expire, because it is the only record of that need. A child does expire,
    /// because its parent's journal has that record.
    /// </remarks>
    public JobRecord Kept(JobRecord job, DateTimeOffset now)
    {
        JobRecord settled = job.Settled(now);
        bool needsExpiry = settled is { State: JobState.Dead or JobState.Cancelled, ExpiresAt: null };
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
    /// Returns when the next attempt of a job, a step or an undo may start, or null if it has failed for good.
    /// </summary>
    public DateTimeOffset? RetryAt(JobInfo job, Exception? failure)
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
