using System.Text;

namespace Loom.Jobs;

/// <summary>Keeps a schedule running after the application was rolled back (rule J9).</summary>
/// <remarks>
/// The store keeps the definition of the newer version. If that version has moved or extended the payload's class, no
/// worker of the older one could run the schedule's jobs. So a worker enqueues the payload of its own definition while
/// no living worker can run the stored one. The stored definition stays, and counts again once the newer version is back.
/// </remarks>
internal sealed class ScheduleRollback(WorkerParts worker)
{
    private readonly JobQueue local = new(JobReads.RunnerOf(worker.Store, ReadConsistency.Local), worker.Keys.Queue);

    /// <summary>
    /// Returns this process's definition of a schedule if it must stand in for the stored one, or else null.
    /// </summary>
    public async ValueTask<JobSchedule?> FindStandInAsync(JobSchedule stored, CancellationToken token)
    {
        if (worker.Options.Schedules.LastOrDefault(one => one.Schedule.Name == stored.Name) is not { } own)
        {
            return null;
        }

        string kind = stored.Options.Kind!;
        bool isSameKind = own.Schedule.Options.Kind == kind;
        if (isSameKind ? own.CanRead(stored.Payload) : worker.Options.Kinds?.Contains(kind) != false)
        {
            return null;
        }

        string mark = HostSchedule.MarkOf(stored);
        IReadOnlyList<JobWorkerInfo> living = await local.ListWorkersAsync(token).ConfigureAwait(false);
        bool isServed = living.Any(other =>
            other.Takes(kind) && (!isSameKind || other.Schedules?.Contains(mark) == true)
        );
        return !isServed && await IsFromHostAsync(stored, token).ConfigureAwait(false) ? own.Schedule : null;
    }

    /// <summary>
    /// Returns a schedule without its last job if that job waits for the newer version, so that <c>SkipIfRunning</c>
    /// does not wait for it.
    /// </summary>
    public async ValueTask<JobSchedule> WithoutStuckJobAsync(JobSchedule stored, CancellationToken token)
    {
        if (stored.LastJobId is not { } id)
        {
            return stored;
        }

        (StoredJob? last, _, _) = await local.Reads.JobAsync(id, [], token).ConfigureAwait(false);
        bool isStuck =
            last?.Record is { State: JobState.Waiting } job
            && (job.IsParked || worker.Options.Kinds?.Contains(job.Kind) == false);
        return isStuck ? stored with { LastJobId = null } : stored;
    }

    /// <summary>Returns false for a definition from <c>ScheduleAsync</c>, which no rollback has left behind.</summary>
    private async ValueTask<bool> IsFromHostAsync(JobSchedule stored, CancellationToken token)
    {
        KeyValue? declared = await worker
            .Store.GetAsync(worker.Keys.Declared[stored.Name], ReadConsistency.Local, token)
            .ConfigureAwait(false);
        return declared is not null
            && Encoding.ASCII.GetString(declared.Value.Span).Split(' ').Contains(Timetable.HashOf(stored));
    }
}
