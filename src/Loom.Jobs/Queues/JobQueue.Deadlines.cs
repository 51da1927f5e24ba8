using Loom.Core.Runtime;

namespace Loom.Jobs;

// How a caller learns that a job has passed its deadline, although its queue has no worker that would store that.
public sealed partial class JobQueue
{
    /// <summary>How long after a deadline a caller stops waiting for a worker to store it.</summary>
    private static readonly TimeSpan DeadlineMargin = TimeSpan.FromSeconds(10);

    /// <summary>A timer cannot be set for more than 49 days.</summary>
    private static readonly TimeSpan LongestTimer = TimeSpan.FromDays(40);

    /// <summary>
    /// Returns a job as the next worker will store it, if its deadline has passed. No claim can start it any more. A
    /// reader does not store this itself: it may lack the permission, and the workers' hook for dead jobs would miss it.
    /// </summary>
    private JobRecord WithDeadline(JobRecord job) =>
        time.GetUtcNow() - job.DeadlineAt >= DeadlineMargin && StoreTime.IsAgreed(time)
            ? job.Settled(job.DeadlineAt!.Value)
            : job;

    /// <summary>Waits until a job changes after a revision, or its deadline shows. It may return earlier.</summary>
    private async Task WaitForChangeAsync(StoredJob job, Revision after, CancellationToken token)
    {
        using CancellationTokenSource deadline = new(TimeUntilDeadline(job.Record), time);
        using CancellationTokenSource either = CancellationTokenSource.CreateLinkedTokenSource(token, deadline.Token);
        try
        {
            await Store
                .WatchAsync(KeyRange.Single(job.Key), after.Next, either.Token)
                .AnyAsync(batch => batch.Events.Count > 0, either.Token)
                .ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (either.IsCancellationRequested)
        {
            token.ThrowIfCancellationRequested();
        }
    }

    private TimeSpan TimeUntilDeadline(JobRecord job)
    {
        // A job that is running, or has steps to undo, needs a worker to end. One in doubt needs a person.
        if (job is not { State: JobState.Waiting, HasSteps: false, InDoubt: null, DeadlineAt: { } deadline })
        {
            return Timeout.InfiniteTimeSpan;
        }

        TimeSpan left = deadline - time.GetUtcNow() + DeadlineMargin;
        return TimeSpan.FromTicks(Math.Clamp(left.Ticks, IdempotentRetry.Pause.Ticks, LongestTimer.Ticks));
    }
}
