using System.Globalization;
using System.Security.Cryptography;
using System.Text.Json;
using static Loom.LowLevel.Conditions;

namespace Loom.Jobs;

/// <summary>When a schedule falls due, and what is written then.</summary>
internal static class Timetable
{
    /// <summary>The dates of two workers differ by less. So none pulls back a time that another has just moved on.</summary>
    public static readonly TimeSpan Slack = TimeSpan.FromMinutes(1);

    /// <summary>Null: no queue wrote these bytes under this name.</summary>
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

    /// <summary>A new schedule with its first time.</summary>
    /// <exception cref="ArgumentException">The name, the expression or the zone is wrong, or it never falls due.</exception>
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

    /// <summary>A server that sets its schedules at its start must not wipe out a time that was missed.</summary>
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
    /// The schedule with its next time from now on, if the stored one lies too far ahead: the date was wrong when that was
    /// written. Null: the stored time is right.
    /// </summary>
    /// <exception cref="ArgumentException">This machine does not know the time zone.</exception>
    public static JobSchedule? PulledBack(JobSchedule schedule, DateTimeOffset now) =>
        schedule.NextRunAt > now + Slack
        && schedule.NextRunAt > Next(schedule.Cron, schedule.Options.TimeZone, now + Slack)
            ? schedule with
            {
                NextRunAt = Next(schedule.Cron, schedule.Options.TimeZone, now)!.Value,
            }
            : null;

    /// <summary>Equal for schedules that differ only in how far they have come.</summary>
    public static string HashOf(JobSchedule schedule) =>
        Convert.ToHexStringLower(
            SHA256.HashData(ToBytes(schedule with { NextRunAt = default, LastJobId = null, IsPaused = false })),
            0,
            8
        );

    /// <summary>Enqueues the due job and moves the schedule on. Of all workers that try this, one succeeds.</summary>
    /// <exception cref="ArgumentException">This machine does not know the time zone.</exception>
    public static Transaction Fire(JobKeys keys, JobSchedule schedule, long modRevision, DateTimeOffset now)
    {
        DateTimeOffset after = schedule.Options.CatchUp == JobCatchUp.Each ? schedule.NextRunAt : now;
        byte[] key = keys.Schedule[schedule.Name];
        DateTimeOffset? next = Next(schedule.Cron, schedule.Options.TimeZone, after);
        Operation Onward(string? last) =>
            next is { } time
                ? new PutOperation(key, ToBytes(schedule with { NextRunAt = time, LastJobId = last }))
                : keys.Schedule.Delete(schedule.Name);
        string id = string.Create(
            CultureInfo.InvariantCulture,
            $"{schedule.Name}@{schedule.NextRunAt.UtcDateTime:yyyy-MM-ddTHH:mm:ss}Z"
        );
        JobRecord job = schedule.Options.ForJobs().ToRecord(schedule.NextRunAt) with { Trace = null };
        Operation[] fire = [Onward(id), Enqueue(keys, id, job, schedule)];
        if (schedule is { Options.SkipIfRunning: true, LastJobId: { } last })
        {
            fire = [new NestedOperation(new(keys.IsNotOpen(last), fire, [Onward(last)]))];
        }

        return new Transaction([ModRevision(key) == modRevision, Missing(keys.Control[QueueControl.Paused])], fire, []);
    }

    /// <summary>
    /// Enqueues one more job, and keeps the next time. It fails if the schedule has changed, or skips while its last job is open.
    /// </summary>
    public static Transaction Trigger(JobKeys keys, JobSchedule schedule, long modRevision, DateTimeOffset now)
    {
        // With the milliseconds, the id cannot take the place of a job that falls due.
        string id = string.Create(
            CultureInfo.InvariantCulture,
            $"{schedule.Name}@{now.UtcDateTime:yyyy-MM-ddTHH:mm:ss.fff}Z"
        );
        Compare[] lastHasEnded = schedule is { Options.SkipIfRunning: true, LastJobId: { } last }
            ? keys.IsNotOpen(last)
            : [];
        JobRecord job = schedule.Options.ForJobs().ToRecord(now);
        return new Transaction(
            [ModRevision(keys.Schedule[schedule.Name]) == modRevision, .. lastHasEnded],
            [
                keys.Schedule.Put(schedule.Name, ToBytes(schedule with { LastJobId = id })),
                Enqueue(keys, id, job, schedule),
            ],
            []
        );
    }

    /// <summary>The times that pass during a pause are left out.</summary>
    public static JobSchedule Paused(JobSchedule stored, bool isPaused, DateTimeOffset now) =>
        stored with
        {
            IsPaused = isPaused,
            NextRunAt =
                stored.IsPaused && !isPaused
                    ? Next(stored.Cron, stored.Options.TimeZone, now) ?? stored.NextRunAt
                    : stored.NextRunAt,
        };

    private static NestedOperation Enqueue(JobKeys keys, string id, JobRecord job, JobSchedule schedule) =>
        new(JobWrites.AddIfFree(keys, NewJob.Of(id, job, schedule.Payload)));

    /// <summary>Cronos wants both days to match, and crontab either. A schedule that is stored already goes on.</summary>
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

    private static DateTimeOffset? Next(string cron, string zone, DateTimeOffset after)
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
