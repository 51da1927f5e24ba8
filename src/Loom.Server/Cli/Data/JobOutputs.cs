using System.Text.Json.Serialization;
using Loom.Jobs;
using Loom.Platform;
using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Data;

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
    bool IsParked,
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
            job.IsParked,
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

internal sealed record JobFailureOutput(int Attempt, string EndedAt, string Worker, string Error);

internal readonly struct JobBytesOutput(JobDetails job) : IJsonOutput
{
    public string? Payload => DataWriter.TryText(job.Payload);
    public byte[]? PayloadBase64 => DataWriter.TryBinary(job.Payload);
    public string? Progress => DataWriter.TryText(job.Progress);
    public byte[]? ProgressBase64 => DataWriter.TryBinary(job.Progress);
    public string? Result => DataWriter.TryText(job.Result);
    public byte[]? ResultBase64 => DataWriter.TryBinary(job.Result);
}

internal sealed record JobListOutput(bool More) : IJsonOutput;

internal sealed record JobChangeOutput(bool Changed, long? Count = null) : IJsonOutput;

internal sealed record JobStepsOutput(IEnumerable<JobStepOutput> Steps) : IJsonOutput;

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

internal readonly struct WorkerOutput(string queue, JobWorkerInfo worker) : IJsonOutput
{
    public string Queue => queue;
    public string Name => worker.Name;
    public string? Process => worker.Process;
    public string? Datacenter => worker.Datacenter;
    public string? Version => worker.Version;
    public IReadOnlyList<string>? Kinds => worker.Kinds;
}

internal sealed record JobPurgeOutput(long Removed) : IJsonOutput;

internal readonly struct QueueOutput(string queue, JobQueueStatus status) : IJsonOutput
{
    public string Queue => queue;
    public long Waiting => status.Waiting;
    public long Running => status.Running;
    public long Done => status.Done;
    public long Dead => status.Dead;
    public long Cancelled => status.Cancelled;
    public bool Paused => status.IsPaused;

    [JsonIgnore(Condition = JsonIgnoreCondition.Never)]
    public int? Limit => status.ConcurrencyLimit;

    [JsonIgnore(Condition = JsonIgnoreCondition.Never)]
    public string? Rate => status.RateLimit is { } rate ? $"{rate.Count}/{GoDuration.Write(rate.Period)}" : null;
}

internal readonly struct ScheduleOutput(string queue, JobSchedule schedule) : IJsonOutput
{
    public string Queue => queue;
    public string Name => schedule.Name;
    public string Cron => schedule.Cron;
    public string TimeZone => schedule.Options.TimeZone;
    public string Next => JobTable.Text(schedule.NextRunAt);
    public bool Paused => schedule.IsPaused;
}
