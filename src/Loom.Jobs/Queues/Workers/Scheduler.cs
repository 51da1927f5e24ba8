namespace Loom.Jobs;

/// <summary>
/// Enqueues the jobs of the schedules that are due, batched into few entries of the log. Every worker does this, and
/// <see cref="Timetable.Fire"/> lets only one of them succeed.
/// </summary>
internal sealed class Scheduler(WorkerParts worker)
{
    // When to retry each version of a schedule that could not be fired. The other schedules keep running meanwhile.
    private readonly Dictionary<(string Name, long ModRevision), DateTimeOffset> notBefore = [];
    private readonly ScheduleRepair repair = new(worker);
    private readonly ScheduleRollback rollback = new(worker);

    // The schedules for which this worker enqueues its own payload, so that it logs that once and not for each job.
    private readonly HashSet<string> rolledBack = [];

    /// <summary>
    /// Fires the schedules that are due. Returns when to call this again unless a schedule changes first, or null if
    /// there is no such time. Firing a schedule changes it, and so causes the next call.
    /// </summary>
    public async Task<DateTimeOffset?> FireDueAsync(DateTimeOffset now, CancellationToken stop)
    {
        foreach (((string, long) version, _) in notBefore.Where(pause => pause.Value <= now).ToList())
        {
            notBefore.Remove(version);
        }

        (JobSchedule Schedule, long Revision)[] all = worker.View.Schedules();
        Dictionary<Transaction, (JobSchedule Schedule, long Revision)> due = new(ReferenceEqualityComparer.Instance);
        foreach ((JobSchedule Schedule, long Revision) one in all.Where(one => NextOf(one) <= now))
        {
            try
            {
                due.Add(await PlanAsync(one.Schedule, one.Revision, now, stop).ConfigureAwait(false), one);
            }
            catch (ArgumentException exception)
            {
                Refuse(one, exception, now);
            }
        }

        foreach ((Transaction write, (JobSchedule, long) one) in repair.WritesFor(all, now))
        {
            due.Add(write, one);
        }

        LoomException?[] refusals = await worker
            .Shared.AtOnce(() => Task.WhenAll(due.Keys.Select(SendAsync)))
            .WaitAsync(stop)
            .ConfigureAwait(false);
        foreach (
            ((JobSchedule, long) one, LoomException? refusal) in due
                .Values.Zip(refusals)
                .Where(one => one.Second is not null)
        )
        {
            Refuse(one, refusal!, now);
        }

        return all.Select(NextOf)
            .Where(next => next > now)
            .Select(next => (DateTimeOffset?)next)
            .Append(repair.DueAt)
            .Min();
    }

    private async ValueTask<Transaction> PlanAsync(
        JobSchedule stored,
        long revision,
        DateTimeOffset now,
        CancellationToken stop
    )
    {
        JobSchedule? standIn = await rollback.FindStandInAsync(stored, stop).ConfigureAwait(false);
        if (standIn is null)
        {
            rolledBack.Remove(stored.Name);
            return Timetable.Fire(worker.Keys, stored, revision, now);
        }

        if (rolledBack.Add(stored.Name))
        {
            worker.Log.ScheduleRolledBack(stored.Name, worker.Keys.Queue, stored.Options.Kind!);
        }

        JobSchedule schedule = await rollback.WithoutStuckJobAsync(stored, stop).ConfigureAwait(false);
        return Timetable.Fire(worker.Keys, schedule, revision, now, standIn);
    }

    private async Task<LoomException?> SendAsync(Transaction write)
    {
        try
        {
            await worker.Shared.RunAsync(write).ConfigureAwait(false);
            return null;
        }
        catch (LoomException refusal) when (!refusal.MayRetryIfIdempotent)
        {
            return refusal;
        }
    }

    private DateTimeOffset NextOf((JobSchedule Schedule, long Revision) one) =>
        notBefore.GetValueOrDefault((one.Schedule.Name, one.Revision), one.Schedule.NextRunAt);

    private void Refuse((JobSchedule Schedule, long Revision) one, Exception why, DateTimeOffset now)
    {
        worker.Log.ScheduleRefused(one.Schedule.Name, worker.Keys.Queue, why.Message);
        notBefore[(one.Schedule.Name, one.Revision)] = now + QueueUpkeep.AfterRefusal;
    }
}
