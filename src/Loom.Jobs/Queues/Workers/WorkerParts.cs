using Microsoft.Extensions.Logging;

namespace Loom.Jobs;

/// <summary>What a worker and its claims share.</summary>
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

    /// <inheritdoc cref="Journal.IsShortOfSpace"/>
    public bool IsShortOfSpace { get; set; }

    public ReplayCache Replays { get; } = new();

    public SharedEntries Shared { get; } = new(JobReads.RunnerOf(Store, null));

    /// <summary>The job as it stands now. If it is dead or cancelled, it has the time at which it is forgotten.</summary>
    /// <remarks>A job that still owes an undo is the only record of that, so it stays. The parent of a child has its own.</remarks>
    public JobRecord Kept(JobRecord job, DateTimeOffset now) =>
        (job = job.Settled(now))
            is { State: JobState.Dead or JobState.Cancelled, ExpiresAt: null }
                and not { AwaitsUndo: true, ParentData: null }
            ? job with
            {
                ExpiresAt = (job.EndedAt ?? now) + Options.DeadRetention,
            }
            : job;

    /// <summary>This worker has put a job aside. Never throws.</summary>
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

    /// <summary>The time of the next attempt of a job, a step or an undo. Null: it has failed for good.</summary>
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
        // As above.
        catch (Exception exception)
        {
            Log.JobHookFailed(exception, nameof(Options.RetryPolicy), job.Id, Keys.Queue);
        }

        return Store.Time.GetUtcNow() + Options.DelayAfter(job.Attempts);
    }
}
