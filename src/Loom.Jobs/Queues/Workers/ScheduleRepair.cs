using static Loom.LowLevel.Conditions;

namespace Loom.Jobs;

/// <summary>Finds schedules whose next time lies too far ahead, and moves that time back (rule J10).</summary>
/// <remarks>
/// If the cluster's date was far ahead when a schedule last fired, its next time is far ahead too. Once the date is
/// corrected, the schedule would be silent until then.
/// </remarks>
internal sealed class ScheduleRepair(WorkerParts worker)
{
    /// <summary>
    /// How long a schedule's next time must look too far ahead before it is moved back. After a pause of its machine, a
    /// worker's date is behind until its server next responds. If the worker moved a correct time back meanwhile, that
    /// time would be due twice.
    /// </summary>
    public static readonly TimeSpan WaitBeforeRepair = TimeSpan.FromSeconds(15);

    // All schedules up to this revision had a correct next time at this date, which is the latest so far. They need no
    // new check unless the date goes back.
    private (long Revision, DateTimeOffset Date) checkedUpTo;
    private long? suspectSince;

    /// <summary>
    /// When <see cref="WritesFor"/> must check the schedules for a wrong next time again, or null if that is not needed
    /// before a schedule changes.
    /// </summary>
    public DateTimeOffset? DueAt { get; private set; }

    /// <summary>
    /// Returns a write for each schedule whose next time lies too far ahead, which moves that time back. It returns
    /// none until that has lasted for <c>WaitBeforeRepair</c>.
    /// </summary>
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
            suspectSince = null;
            DueAt = null;
            return [];
        }

        TimeProvider time = worker.Store.Time;
        suspectSince ??= time.GetTimestamp();
        TimeSpan left = WaitBeforeRepair - time.GetElapsedTime(suspectSince.Value);
        if (left > TimeSpan.Zero)
        {
            DueAt = now + left;
            return [];
        }

        // A write may be refused. The next try then comes after the same wait.
        suspectSince = time.GetTimestamp();
        DueAt = now + WaitBeforeRepair;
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
            // This machine does not know the time zone, so it leaves the check to a worker that does. It logs the error
            // when the schedule is due.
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
