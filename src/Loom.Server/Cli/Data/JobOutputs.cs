using System.Text.Json.Serialization;
using Loom.Platform;
using Loom.Server.Cli.Shell;
using Loom.Store;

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
            job.Parent,
            job.WaitsFor,
            JobTable.Text(job.Deadline),
            job.EndsAs is { } end ? JobTable.Text(end) : null,
            job.IsUndone,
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

internal sealed record JobBytesOutput(
    string? Payload,
    byte[]? PayloadBase64,
    string? Progress,
    byte[]? ProgressBase64,
    string? Result,
    byte[]? ResultBase64
) : IJsonOutput
{
    public static JobBytesOutput Of(
        ReadOnlyMemory<byte> payload,
        ReadOnlyMemory<byte> progress,
        ReadOnlyMemory<byte> result
    ) =>
        new(
            DataWriter.TryText(payload),
            DataWriter.TryBinary(payload),
            DataWriter.TryText(progress),
            DataWriter.TryBinary(progress),
            DataWriter.TryText(result),
            DataWriter.TryBinary(result)
        );
}

internal sealed record JobListOutput(bool More, IEnumerable<JobOutput> Jobs) : IJsonOutput;

internal sealed record JobChangeOutput(bool Changed, long? Count = null) : IJsonOutput;

internal sealed record JobStepsOutput(IEnumerable<JobStepOutput> Steps) : IJsonOutput;

internal sealed record JobStepOutput(
    string Name,
    string Kind,
    string State,
    int Attempts,
    string StartedAt,
    double? Seconds,
    string? DueAt,
    string Undo,
    string? UndoneAt,
    string? Worker,
    string? Queue,
    string? Error,
    string? Result,
    byte[]? ResultBase64
)
{
    public static JobStepOutput Of(JobStep step) =>
        new(
            step.Name,
            JobTable.Text(step.Kind),
            JobTable.Text(step.State),
            step.Attempts,
            JobTable.Text(step.StartedAt),
            (step.EndedAt - step.StartedAt)?.TotalSeconds,
            JobTable.Text(step.DueAt),
            JobTable.Text(step.Undo),
            JobTable.Text(step.UndoneAt),
            step.Worker,
            step.Queue,
            step.Error,
            DataWriter.TryText(step.Result),
            DataWriter.TryBinary(step.Result)
        );
}

internal sealed record WorkerOutput(
    string Queue,
    string Name,
    string? Process,
    string? Datacenter,
    string? Version,
    IReadOnlyList<string>? Kinds
) : IJsonOutput
{
    public static WorkerOutput Of(string queue, JobWorkerInfo worker) =>
        new(queue, worker.Name, worker.Process, worker.Datacenter, worker.Version, worker.Kinds);
}

internal sealed record WorkerListOutput(IEnumerable<WorkerOutput> Workers) : IJsonOutput;

internal sealed record JobPurgeOutput(long Removed) : IJsonOutput;

internal sealed record QueueOutput(
    string Queue,
    long Waiting,
    long Running,
    long Done,
    long Dead,
    long Cancelled,
    bool Paused,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] int? Limit,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? Rate
) : IJsonOutput
{
    public static QueueOutput Of(string queue, JobQueueStatus status) =>
        new(
            queue,
            status.Waiting,
            status.Running,
            status.Done,
            status.Dead,
            status.Cancelled,
            status.IsPaused,
            status.Limit,
            status.Rate is { } rate ? $"{rate.Count}/{GoDuration.Write(rate.Period)}" : null
        );
}

internal sealed record QueueListOutput(IEnumerable<QueueOutput> Queues) : IJsonOutput;

internal sealed record ScheduleOutput(string Queue, string Name, string Cron, string TimeZone, string Next, bool Paused)
    : IJsonOutput
{
    public static ScheduleOutput Of(string queue, JobSchedule schedule) =>
        new(
            queue,
            schedule.Name,
            schedule.Cron,
            schedule.Options.TimeZone,
            JobTable.Text(schedule.Next),
            schedule.IsPaused
        );
}

internal sealed record ScheduleListOutput(IEnumerable<ScheduleOutput> Schedules) : IJsonOutput;
