using System.Globalization;
using System.Security.Cryptography;
using System.Text.Json;
using static Loom.LowLevel.Conditions;

namespace Loom.Jobs;

/// <summary>
/// Computes when a schedule is due, and builds the transactions that enqueue its jobs. It reads and writes nothing
/// itself.
/// </summary>
/// <remarks>
/// Every worker runs every schedule, yet each due time must get only one job. So one transaction enqueues the job and
/// stores the schedule's next time, under the condition that the schedule is unchanged. Only the first worker's
/// transaction succeeds.
/// </remarks>
internal static class Timetable
{
    /// <summary>
    /// How far the dates of two workers may differ. A schedule's stored next time counts as too far ahead only beyond
    /// this margin, so that no worker moves back a time that another has just advanced.
    /// </summary>
    public static readonly TimeSpan Slack = TimeSpan.FromMinutes(1);

    /// <summary>Deserializes a schedule. Returns null if the bytes are not a valid schedule with this name.</summary>
    public static JobSchedule? Read(string? name, ReadOnlyMemory<byte> bytes)
    {
        try
        {
            return
                JsonSerializer.Deserialize(bytes.Span, JobJson.Default.JobSchedule)
                    is { Name: not null, Cron: not null, Options: { TimeZone: not null, Kind: not null } } schedule
                && schedule.Name == name
                ? schedule
                : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    public static byte[] ToBytes(JobSchedule schedule) =>
        JsonSerializer.SerializeToUtf8Bytes(schedule, JobJson.Default.JobSchedule);

    /// <summary>Validates a new schedule, and returns it with its first due time.</summary>
    /// <exception cref="ArgumentException">
    /// The name, the expression or the time zone is invalid, or the expression is never due.
    /// </exception>
    public static JobSchedule Checked(
        string name,
        string cron,
        ReadOnlyMemory<byte> payload,
        JobScheduleOptions options,
        DateTimeOffset now
    )
    {
        JobKeys.CheckName(name, "schedule");
        ArgumentNullException.ThrowIfNull(cron);
        options.ForJobs().Check();
        DateTimeOffset? next = Next(cron, options.TimeZone, now);
        RequireOneKindOfDay(cron);
        return next is { } first
            ? new JobSchedule
            {
                Name = name,
                Cron = cron,
                NextRunAt = first,
                Payload = payload,
                Options = options,
            }
            : throw new ArgumentException(
                $"The cron expression '{cron}' never falls due. Nothing was written.",
                nameof(cron)
            );
    }

    /// <summary>
    /// Returns the schedule to store when <paramref name="wanted"/> replaces <paramref name="stored"/>. It keeps the
    /// pause and the last job. It also keeps a time that is already due, so that a server which sets its schedules at
    /// its start does not erase a missed run.
    /// </summary>
    public static JobSchedule Replace(JobSchedule? stored, JobSchedule wanted, DateTimeOffset now) =>
        wanted with
        {
            LastJobId = stored?.LastJobId,
            IsPaused = stored?.IsPaused ?? false,
            NextRunAt =
                stored is not null
                && (
                    stored.NextRunAt <= now
                    || (stored.Cron, stored.Options.TimeZone) == (wanted.Cron, wanted.Options.TimeZone)
                )
                    ? stored.NextRunAt
                    : Next(wanted.Cron, wanted.Options.TimeZone, now) ?? wanted.NextRunAt,
        };

    /// <summary>
    /// Corrects a schedule whose next time lies too far ahead, because the date was wrong when it was stored
    /// (rule J10).
    /// </summary>
    /// <returns>The schedule with its first due time from now on, or null if the stored time is right.</returns>
    /// <exception cref="ArgumentException">This machine does not know the time zone.</exception>
    public static JobSchedule? PulledBack(JobSchedule schedule, DateTimeOffset now) =>
        schedule.NextRunAt > now + Slack
        && schedule.NextRunAt > Next(schedule.Cron, schedule.Options.TimeZone, now + Slack)
            ? schedule with
            {
                NextRunAt = Next(schedule.Cron, schedule.Options.TimeZone, now)!.Value,
            }
            : null;

    /// <summary>
    /// Returns a hash of a schedule's definition. It leaves out the next time, the last job and the pause, which change
    /// while the schedule runs.
    /// </summary>
    public static string HashOf(JobSchedule schedule) =>
        Convert.ToHexStringLower(
            SHA256.HashData(ToBytes(schedule with { NextRunAt = default, LastJobId = null, IsPaused = false })),
            0,
            8
        );

    /// <summary>
    /// Returns the transaction that enqueues the due job of a schedule and stores its next time. If several workers
    /// send it, only one succeeds. It fails while the queue is paused.
    /// </summary>
    /// <remarks>With <paramref name="standIn"/>, the job gets the kind and the payload of that other definition.</remarks>
    /// <exception cref="ArgumentException">This machine does not know the time zone.</exception>
    public static Transaction Fire(
        JobKeys keys,
        JobSchedule schedule,
        long modRevision,
        DateTimeOffset now,
        JobSchedule? standIn = null
    )
    {
        DateTimeOffset after = schedule.Options.CatchUp == JobCatchUp.Each ? schedule.NextRunAt : now;
        byte[] key = keys.Schedule[schedule.Name];
        DateTimeOffset? next = Next(schedule.Cron, schedule.Options.TimeZone, after);
        Operation Advance(string? last) =>
            next is { } time
                ? new PutOperation(key, ToBytes(schedule with { NextRunAt = time, LastJobId = last }))
                : keys.Schedule.Delete(schedule.Name);
        string id = string.Create(
            CultureInfo.InvariantCulture,
            $"{schedule.Name}@{schedule.NextRunAt.UtcDateTime:yyyy-MM-ddTHH:mm:ss}Z"
        );
        JobSchedule source = standIn ?? schedule;
        JobRecord job = schedule.Options.ForJobs().ToRecord(schedule.NextRunAt) with
        {
            Trace = null,
            Kind = source.Options.Kind,
        };
        Operation[] fire = [Advance(id), new NestedOperation(Enqueue(keys, id, job, source))];
        if (schedule is { Options.SkipIfRunning: true, LastJobId: { } last })
        {
            fire = [new NestedOperation(new(keys.IsNotOpen(last), fire, [Advance(last)]))];
        }

        return new Transaction([ModRevision(key) == modRevision, Missing(keys.Control[QueueControl.Paused])], fire, []);
    }

    /// <summary>
    /// Returns the transaction that enqueues an extra job of a schedule now, and keeps its next time. The transaction
    /// fails if the schedule has changed, if the id is taken, or if it has <c>SkipIfRunning</c> and its last job has not
    /// ended.
    /// </summary>
    public static Transaction Trigger(
        JobKeys keys,
        JobSchedule schedule,
        long modRevision,
        string id,
        DateTimeOffset now
    )
    {
        Compare[] lastHasEnded = schedule is { Options.SkipIfRunning: true, LastJobId: { } last }
            ? keys.IsNotOpen(last)
            : [];
        Transaction add = Enqueue(keys, id, schedule.Options.ForJobs().ToRecord(now), schedule);
        return add with
        {
            Compares = [ModRevision(keys.Schedule[schedule.Name]) == modRevision, .. lastHasEnded, .. add.Compares],
            Success = [keys.Schedule.Put(schedule.Name, ToBytes(schedule with { LastJobId = id })), .. add.Success],
        };
    }

    /// <summary>
    /// Returns the id of an extra job of a schedule. It has milliseconds, so it never collides with the id of a regular
    /// job. If the last job has this time or one shortly after it, as under a clock that stands still, the id follows it.
    /// </summary>
    public static string IdOfExtraJob(JobSchedule schedule, DateTimeOffset now)
    {
        DateTimeOffset? afterLast = TimeOfJob(schedule.Name, schedule.LastJobId)?.AddMilliseconds(1);
        DateTimeOffset time = afterLast > now && afterLast < now + Slack ? afterLast.Value : now;
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{schedule.Name}@{time.UtcDateTime:yyyy-MM-ddTHH:mm:ss.fff}Z"
        );
    }

    /// <summary>Returns the time in the id of a schedule's job, or null if this is no such id.</summary>
    public static DateTimeOffset? TimeOfJob(string schedule, string? id) =>
        id?.StartsWith(schedule + '@', StringComparison.Ordinal) == true
        && DateTimeOffset.TryParseExact(
            id.AsSpan(schedule.Length + 1),
            "yyyy-MM-ddTHH:mm:ss.FFF'Z'",
            CultureInfo.InvariantCulture,
            DateTimeStyles.AssumeUniversal,
            out DateTimeOffset time
        )
            ? time
            : null;

    /// <summary>
    /// Returns a schedule as paused or resumed. A resumed schedule continues from now, so the times during its pause
    /// get no jobs.
    /// </summary>
    public static JobSchedule Paused(JobSchedule stored, bool isPaused, DateTimeOffset now) =>
        stored with
        {
            IsPaused = isPaused,
            NextRunAt =
                stored.IsPaused && !isPaused
                    ? Next(stored.Cron, stored.Options.TimeZone, now) ?? stored.NextRunAt
                    : stored.NextRunAt,
        };

    private static Transaction Enqueue(JobKeys keys, string id, JobRecord job, JobSchedule schedule) =>
        JobWrites.AddIfFree(keys, NewJob.Of(id, job, schedule.Payload));

    /// <summary>
    /// Throws if an expression has both a day of the month and a day of the week. Cronos wants both to match and
    /// crontab either, so the expression is ambiguous. A schedule that is already stored is not checked, and keeps
    /// running.
    /// </summary>
    private static void RequireOneKindOfDay(string cron)
    {
        if (
            cron.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries)
            is [.., [not ('*' or '?'), ..], _, [not ('*' or '?'), ..]]
        )
        {
            throw new ArgumentException(
                $"The cron expression '{cron}' has a day of the month and a day of the week, which can mean both or either. Nothing was written. "
                    + "For either, add two schedules. For the first Monday of a month, write '0 9 * * MON#1'. Otherwise check one of the days in the handler.",
                nameof(cron)
            );
        }
    }

    public static DateTimeOffset? Next(string cron, string zone, DateTimeOffset after)
    {
        ArgumentNullException.ThrowIfNull(zone);
        TimeZoneInfo? found = TimeZoneInfo.Utc;
        if (zone != "UTC" && !TimeZoneInfo.TryFindSystemTimeZoneById(zone, out found))
        {
            throw new ArgumentException(
                $"This machine does not know the time zone '{zone}'. Nothing was written. Use a name such as Europe/Berlin, and install tzdata.",
                nameof(zone)
            );
        }

        return new ZonedCron(cron, found).After(after);
    }
}
