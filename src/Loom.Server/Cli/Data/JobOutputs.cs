using System.Text.Json.Serialization;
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
    bool IsGraph,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? Graph,
    IReadOnlyList<string> After,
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
            job.DueAt is null ? null : JobTable.Text(job.DueAt),
            job.EndedAt is null ? null : JobTable.Text(job.EndedAt),
            job.Worker,
            job.Error,
            job.Kind,
            job.IsGraph,
            job.Graph,
            job.After,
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

internal sealed record JobChangeOutput(bool Changed) : IJsonOutput;

internal sealed record JobStepsOutput(IEnumerable<JobOutput> Steps) : IJsonOutput;

internal sealed record JobPurgeOutput(long Removed) : IJsonOutput;

internal sealed record QueueOutput(
    string Queue,
    long Waiting,
    long Running,
    long Done,
    long Dead,
    long Cancelled,
    bool Paused,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] int? Limit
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
            status.Limit
        );
}

internal sealed record QueueListOutput(IEnumerable<QueueOutput> Queues) : IJsonOutput;

internal sealed record ScheduleOutput(string Queue, string Name, string Cron, string TimeZone, string Next)
    : IJsonOutput
{
    public static ScheduleOutput Of(string queue, JobSchedule schedule) =>
        new(queue, schedule.Name, schedule.Cron, schedule.Options.TimeZone, JobTable.Text(schedule.Next));
}

internal sealed record ScheduleListOutput(IEnumerable<ScheduleOutput> Schedules) : IJsonOutput;
