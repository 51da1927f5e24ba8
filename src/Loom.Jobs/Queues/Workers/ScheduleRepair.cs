using static Loom.LowLevel.Conditions;

namespace Loom.Jobs;

/// <summary>Pulls back the next time of a schedule that lies too far ahead, because a date was wrong (J10).</summary>
internal sealed class ScheduleRepair(WorkerParts worker)
{
    /// <summary>
    /// After a pause of its machine, a worker's date is behind until its server next responds. It must not pull a right
    /// time back meanwhile, because that time would fall due twice.
    /// </summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(15);

    // Each version of a schedule up to this revision had a right next time at this date, the latest so far.
    private (long Revision, DateTimeOffset Date) checkedUpTo;
    private long? suspectSince;

    /// <summary>When to ask again. Null: not before a schedule changes.</summary>
    public DateTimeOffset? DueAt { get; private set; }

    public List<(Transaction Write, (JobSchedule, long) Version)> WritesFor(
        (JobSchedule Schedule, long Revision)[] all,
        DateTimeOffset now
    )
    {
        long known = now + Timetable.Slack < checkedUpTo.Date ? 0 : checkedUpTo.Revision;
        (JobSchedule Schedule, long Revision, JobSchedule Right)[] wrong =
        [
            .. from one in all
            where one.Revision > known
            let right = PulledBack(one.Schedule, now)
            where right is not null
            select (one.Schedule, one.Revision, right),
        ];
        if (wrong.Length == 0)
        {
            long newest = all.Select(one => one.Revision).DefaultIfEmpty().Max();
            checkedUpTo = (newest, known == 0 || now > checkedUpTo.Date ? now : checkedUpTo.Date);
            (suspectSince, DueAt) = (null, null);
            return [];
        }

        TimeProvider time = worker.Store.Time;
        TimeSpan left = Patience - time.GetElapsedTime(suspectSince ??= time.GetTimestamp());
        if (left > TimeSpan.Zero)
        {
            DueAt = now + left;
            return [];
        }

        // A write may be refused. The next try then comes after the same wait.
        (suspectSince, DueAt) = (time.GetTimestamp(), now + Patience);
        return [.. wrong.Select(one => (Write(one.Schedule, one.Revision, one.Right), (one.Schedule, one.Revision)))];
    }

    private static JobSchedule? PulledBack(JobSchedule schedule, DateTimeOffset now)
    {
        try
        {
            return Timetable.PulledBack(schedule, now);
        }
        catch (ArgumentException)
        {
            // A worker that knows the time zone checks it. This one says so when the schedule is due.
            return null;
        }
    }

    private Transaction Write(JobSchedule stored, long revision, JobSchedule right)
    {
        worker.Log.SchedulePulledBack(stored.Name, worker.Keys.Queue, stored.NextRunAt, right.NextRunAt);
        return new(
            [ModRevision(worker.Keys.Schedule[stored.Name]) == revision],
            [worker.Keys.Schedule.Put(stored.Name, Timetable.ToBytes(right))],
            []
        );
    }
}
