using System.Text.Json.Serialization;
using Loom.Jobs;
using Loom.Platform;
using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Data;

/// <summary>One job in the JSON output of <c>loom jobs</c>.</summary>
internal sealed record JobOutput(
    string Queue,
    string Id,
    string State,
    int Attempts,
    int MaxAttempts,
    int Takeovers,
    int Priority,
    string CreatedAt,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? DueAt,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? EndedAt,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? Worker,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? Error,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? Kind,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? OrderKey,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? ConcurrencyKey,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? Parent,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? WaitsFor,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? Deadline,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? EndsAs,
    bool IsUndone,
    bool IsHalfDone,
    bool IsOutcomeUnknown,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? RetryRefusal,
    IReadOnlyList<JobFailureOutput> Failures
) : IJsonOutput
{
    public static JobOutput Of(JobInfo job) =>
        new(
            job.Queue,
            job.Id,
            JobTable.Text(job.State),
            job.Attempts,
            job.MaxAttempts,
            job.Takeovers,
            job.Priority,
            JobTable.Text(job.CreatedAt),
            JobTable.Text(job.DueAt),
            JobTable.Text(job.EndedAt),
            job.Worker,
            job.Error,
            job.Kind,
            job.OrderKey,
            job.ConcurrencyKey,
            job.ParentId,
            job.WaitDescription,
            JobTable.Text(job.Deadline),
            job.EndsAs is { } end ? JobTable.Text(end) : null,
            job.IsUndone,
            job.IsHalfDone,
            job.IsOutcomeUnknown,
            job.RetryRefusal,
            [
                .. job.Failures.Select(one => new JobFailureOutput(
                    one.Attempt,
                    JobTable.Text(one.EndedAt),
                    one.Worker,
                    one.Error
                )),
            ]
        );
}

/// <summary>One failed attempt of a job, in JSON output.</summary>
internal sealed record JobFailureOutput(int Attempt, string EndedAt, string Worker, string Error);

/// <summary>
/// The payload, progress and result of a job, in JSON output. Each appears as text if it is UTF-8, and otherwise as
/// Base64.
/// </summary>
internal readonly struct JobBytesOutput(JobDetails job) : IJsonOutput
{
    public string? Payload => DataWriter.TryText(job.Payload);
    public byte[]? PayloadBase64 => DataWriter.TryBinary(job.Payload);
    public string? Progress => DataWriter.TryText(job.Progress);
    public byte[]? ProgressBase64 => DataWriter.TryBinary(job.Progress);
    public string? Result => DataWriter.TryText(job.Result);
    public byte[]? ResultBase64 => DataWriter.TryBinary(job.Result);
}

/// <summary>
/// The part of the JSON output of <c>loom jobs list</c> that says whether more jobs match than are listed.
/// </summary>
internal sealed record JobListOutput(bool More) : IJsonOutput;

/// <summary>
/// The JSON output of a command that changes jobs or a queue. It has a count if the jobs were selected by a filter.
/// </summary>
internal sealed record JobChangeOutput(bool Changed, long? Count = null) : IJsonOutput;

/// <summary>The steps of a job, in the JSON output of <c>loom jobs show</c>.</summary>
internal sealed record JobStepsOutput(IEnumerable<JobStepOutput> Steps) : IJsonOutput;

/// <summary>One step of a job, in JSON output.</summary>
internal readonly struct JobStepOutput(JobStep step)
{
    public string Name => step.Name;
    public string Kind => JobTable.Text(step.Kind);
    public string State => JobTable.Text(step.State);
    public int Attempts => step.Attempts;
    public string StartedAt => JobTable.Text(step.StartedAt);
    public double? Seconds => (step.EndedAt - step.StartedAt)?.TotalSeconds;
    public string? DueAt => JobTable.Text(step.DueAt);
    public string Undo => JobTable.Text(step.UndoState);
    public string? UndoneAt => JobTable.Text(step.UndoneAt);
    public string? Worker => step.Worker;
    public string? Queue => step.ChildQueue;
    public string? Error => step.Error;
    public string? Result => DataWriter.TryText(step.Result);
    public byte[]? ResultBase64 => DataWriter.TryBinary(step.Result);
}

/// <summary>One worker in the JSON output of <c>loom jobs status --workers</c>.</summary>
internal readonly struct WorkerOutput(string queue, JobWorkerInfo worker) : IJsonOutput
{
    public string Queue => queue;
    public string Name => worker.Name;
    public string? Process => worker.Process;
    public string? Datacenter => worker.Datacenter;
    public string? Version => worker.Version;
    public IReadOnlyList<string>? Kinds => worker.Kinds;
}

/// <summary>The JSON output of <c>loom jobs purge</c>.</summary>
internal sealed record JobPurgeOutput(long Removed) : IJsonOutput;

/// <summary>The JSON output of <c>loom jobs trigger</c>.</summary>
internal sealed record JobTriggerOutput(string Id) : IJsonOutput;

/// <summary>One queue in the output of <c>loom jobs status</c>.</summary>
internal readonly struct QueueOutput(string queue, JobQueueStatus status, UnservedJobs unserved) : IJsonOutput
{
    public string Queue => queue;
    public long Waiting => status.Waiting;
    public long Running => status.Running;
    public long Parked => status.Parked;
    public long Done => status.Done;
    public long Dead => status.Dead;
    public long Cancelled => status.Cancelled;
    public long WithoutWorker => unserved.Count;
    public string? KindsWithoutWorker => unserved.Kinds;
    public bool Paused => status.IsPaused;

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool PausedAfterRestore { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.Never)]
    public int? Limit => status.ConcurrencyLimit;

    [JsonIgnore(Condition = JsonIgnoreCondition.Never)]
    public string? Rate => status.RateLimit is { } rate ? $"{rate.Count}/{GoDuration.Write(rate.Period)}" : null;
}

/// <summary>One schedule in the output of <c>loom jobs schedules</c>.</summary>
internal readonly struct ScheduleOutput(string queue, JobSchedule schedule) : IJsonOutput
{
    public string Queue => queue;
    public string Name => schedule.Name;
    public string Cron => schedule.Cron;
    public string TimeZone => schedule.Options.TimeZone;
    public string Next => JobTable.Text(schedule.NextRunAt);
    public bool Paused => schedule.IsPaused;
}
