namespace Loom.Jobs;

/// <summary>Enqueues the jobs of schedules that are due, all in few entries.</summary>
internal sealed class Scheduler(WorkerParts worker)
{
    // When to try again for a version of a schedule that was refused. The other schedules go on meanwhile.
    private readonly Dictionary<(string Name, long ModRevision), DateTimeOffset> notBefore = [];
    private readonly ScheduleRepair repair = new(worker);

    /// <summary>Returns when to look again, unless a schedule changes before. One that was fired changes.</summary>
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
                due.Add(Timetable.Fire(worker.Keys, one.Schedule, one.Revision, now), one);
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
