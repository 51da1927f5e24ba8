using DotNext.Threading;

namespace Loom.Store.Jobs;

/// <summary>Enqueues the jobs of schedules that are due. Every worker runs one, so none has to be started or elected.</summary>
internal sealed class Scheduler(WorkerParts worker)
{
    private static readonly TimeSpan AfterRefusal = TimeSpan.FromSeconds(10);

    // When to try again for a version of a schedule that was refused. The other schedules go on meanwhile.
    private readonly Dictionary<(string Name, long ModRevision), DateTimeOffset> notBefore = [];
    private readonly TimeProvider time = worker.Store.Time;

    /// <summary>Ends when it is stopped, or when the view has failed. Never throws.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        try
        {
            while (true)
            {
                AsyncStateTracker.Token seen = worker.View.SchedulesChanged.CurrentState;
                DateTimeOffset? next = await FireDueAsync(stop).ConfigureAwait(false);
                await worker.View.SchedulesChanged.WaitUntilAsync(seen, next, time, stop).ConfigureAwait(false);
            }
        }
        catch (Exception exception)
            when (exception is OperationCanceledException or LoomException or ObjectDisposedException)
        {
            // The callers of ClaimAsync learn why.
        }
    }

    /// <summary>Returns when to look again, unless a schedule changes before.</summary>
    private async Task<DateTimeOffset?> FireDueAsync(CancellationToken stop)
    {
        DateTimeOffset now = time.GetUtcNow();
        foreach (((string, long) version, _) in notBefore.Where(pause => pause.Value <= now).ToList())
        {
            notBefore.Remove(version);
        }

        DateTimeOffset? earliest = null;
        foreach ((JobSchedule schedule, long revision) in worker.View.Schedules())
        {
            DateTimeOffset? next = notBefore.GetValueOrDefault((schedule.Name, revision), schedule.Next);
            if (next <= now)
            {
                next = await FireAsync(schedule, revision, now, stop).ConfigureAwait(false);
            }

            earliest = earliest is null || next < earliest ? next : earliest;
        }

        return earliest;
    }

    /// <summary>Null: this worker or another has moved the schedule on, and the view will tell.</summary>
    private async Task<DateTimeOffset?> FireAsync(
        JobSchedule schedule,
        long revision,
        DateTimeOffset now,
        CancellationToken stop
    )
    {
        try
        {
            Transaction fire = Timetable.Fire(worker.Keys, schedule, revision, now);
            await worker.Store.TransactAsync(fire, null, stop).ConfigureAwait(false);
            return null;
        }
        catch (LoomException exception) when (exception.MayRetryIfIdempotent)
        {
            await Task.Delay(IdempotentRetry.Pause, stop).ConfigureAwait(false);
            return now;
        }
        catch (Exception exception) when (exception is LoomException or ArgumentException)
        {
            worker.Log.ScheduleRefused(schedule.Name, worker.Keys.Queue, exception.Message);
            return notBefore[(schedule.Name, revision)] = now + AfterRefusal;
        }
    }
}
