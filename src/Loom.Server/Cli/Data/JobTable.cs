using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text;
using Loom.Jobs;
using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Data;

/// <summary>Writes jobs and schedules in each form of output.</summary>
internal static class JobTable
{
    private const int ErrorColumn = 60;

    public static string Text(Enum value) => value.ToString().ToLowerInvariant();

    public static void Write(DataWriter data, IReadOnlyList<JobInfo> jobs, bool more) =>
        data.Records(
            jobs,
            JobOutput.Of,
            "jobs",
            ["QUEUE", "ID", "STATE", "ATTEMPTS", "PRIORITY", "DUE", "WORKER", "ERROR", "KIND", "WAITS FOR"],
            Row,
            isWide: true,
            showsEmptyTable: true,
            new JobListOutput(more)
        );

    public static void Write(DataWriter data, IReadOnlyList<QueueOutput> queues) =>
        data.Records(
            queues,
            queue => queue,
            "queues",
            ["QUEUE", "WAITING", "RUNNING", "PARKED", "DONE", "DEAD", "CANCELLED", "STATUS", "LIMIT", "RATE"],
            Row,
            showsEmptyTable: true
        );

    public static void Write(DataWriter data, IReadOnlyList<WorkerOutput> workers) =>
        data.Records(
            workers,
            worker => worker,
            "workers",
            ["QUEUE", "NAME", "PROCESS", "DATACENTER", "VERSION", "KINDS"],
            Row,
            isWide: true,
            showsEmptyTable: true
        );

    public static void Write(DataWriter data, JobDetails job, IReadOnlyList<JobStep> steps)
    {
        JobInfo info = job.Info;
        if (data.IsJson)
        {
            data.Json(
                JobOutput.Of(info),
                new JobBytesOutput(job),
                new JobStepsOutput(steps.Select(one => new JobStepOutput(one)))
            );
            return;
        }

        (string Name, string? Text)[] facts =
        [
            ("queue", Printable(info.Queue)),
            ("id", Printable(info.Id)),
            ("state", Text(info.State)),
            ("kind", Printable(info.Kind)),
            ("undo", Undo(info)),
            ("retry", info.RetryRefusal is { } reason ? $"refused. {Printable(reason)}" : null),
            ("waits for", WaitsFor(info)),
            ("parent", Printable(info.ParentId)),
            ("order key", Printable(info.OrderKey)),
            ("concurrency", Printable(info.ConcurrencyKey)),
            ("attempts", Attempts(info)),
            ("takeovers", info.Takeovers.ToString(CultureInfo.InvariantCulture)),
            ("priority", info.Priority.ToString(CultureInfo.InvariantCulture)),
            ("created", Text(info.CreatedAt)),
            ("due", Text(info.DueAt)),
            ("deadline", Text(info.Deadline)),
            ("ended", Text(info.EndedAt)),
            ("worker", Printable(info.Worker)),
            .. info.Failures.Select(one => ("failure", Failure(one))),
            ("payload", DataWriter.Printable(job.Payload)),
            ("progress", DataWriter.Printable(job.Progress)),
            ("result", DataWriter.Printable(job.Result)),
            .. Lines(info.Error).Select(line => ("error", Printable(line))),
            .. steps.Select(step => (Text(step.Kind), Step(step))),
        ];
        foreach ((string name, string? text) in facts.Where(fact => fact.Text?.Length > 0))
        {
            data.Fact(name, text);
        }
    }

    public static void Write(DataWriter data, IReadOnlyList<(string Queue, JobSchedule Schedule)> schedules) =>
        data.Records(
            [.. schedules.Select(each => new ScheduleOutput(each.Queue, each.Schedule))],
            schedule => schedule,
            "schedules",
            ["QUEUE", "NAME", "CRON", "TIME ZONE", "NEXT"],
            Row,
            showsEmptyTable: true
        );

    private static IReadOnlyList<string> Row(ScheduleOutput one) =>
        Array.ConvertAll<string, string>(
            [one.Queue, one.Name, one.Cron, one.TimeZone, one.Paused ? "paused" : one.Next],
            Printable
        );

    private static IReadOnlyList<string> Row(JobInfo job)
    {
        string error = Lines(job.Error).FirstOrDefault("");
        return
        [
            Printable(job.Queue),
            Printable(job.Id),
            Text(job.State),
            Attempts(job),
            job.Priority.ToString(CultureInfo.InvariantCulture),
            Text(job.DueAt) ?? "",
            Printable(job.Worker),
            Printable(error.Length > ErrorColumn ? error[..ErrorColumn] + "…" : error),
            Printable(job.Kind),
            WaitsFor(job),
        ];
    }

    private static IReadOnlyList<string> Row(QueueOutput queue) =>
        [
            Printable(queue.Queue),
            .. ((long[])[queue.Waiting, queue.Running, queue.Parked, queue.Done, queue.Dead, queue.Cancelled]).Select(
                count => count.ToString(CultureInfo.InvariantCulture)
            ),
            Status(queue),
            queue.Limit?.ToString(CultureInfo.InvariantCulture) ?? "none",
            queue.Rate ?? "none",
        ];

    private static IReadOnlyList<string> Row(WorkerOutput worker) =>
        Array.ConvertAll<string?, string>(
            [
                worker.Queue,
                worker.Name,
                worker.Process,
                worker.Datacenter,
                worker.Version,
                string.Join(',', worker.Kinds ?? ["all"]),
            ],
            Printable
        );

    private static string Status(QueueOutput queue) =>
        queue switch
        {
            { Paused: true } => "paused",
            { PausedAfterRestore: true } => "paused after restore",
            { KindsWithoutWorker: { } kinds } => $"no worker for {Printable(kinds)}",
            { WithoutWorker: > 0 } => "no worker",
            _ => "active",
        };

    private static string WaitsFor(JobInfo job) =>
        job switch
        {
            { IsOutcomeUnknown: true } => "a person: confirm, retry or cancel it",
            { State: JobState.Parked } => "a fixed version",
            _ => Printable(job.WaitDescription),
        };

    private static string? Undo(JobInfo job) =>
        job switch
        {
            { EndsAs: not null, State: JobState.Dead } => "FAILED; a retry repeats only the undo",
            { EndsAs: { } end } => $"under way; then the job is {Text(end)}",
            { IsUndone: true } => "done",
            _ => null,
        };

    private static string Step(JobStep step)
    {
        string?[] parts =
        [
            $"{Text(step.StartedAt)} {step.Name}: {Text(step.State)}",
            step.EndedAt - step.StartedAt is { } took
                ? FormattableString.Invariant($"{took.TotalSeconds:0.###} s")
                : null,
            step.Attempts > 1 ? $"{step.Attempts} attempts" : null,
            step.DueAt is null ? null : $"due {Text(step.DueAt)}",
            step.ChildQueue is null ? null : $"queue {step.ChildQueue}",
            step.UndoState is JobUndoState.None or JobUndoState.Possible
                ? null
                : $"undo {Text(step.UndoState)} {Text(step.UndoneAt)}".TrimEnd(),
            Lines(step.Error).FirstOrDefault(),
        ];
        return Printable(string.Join(", ", parts.OfType<string>()));
    }

    private static string Failure(JobFailure one) =>
        Printable($"attempt {one.Attempt} at {Text(one.EndedAt)} on {one.Worker}: {one.Error}");

    private static string[] Lines(string? text) =>
        text?.Split(['\r', '\n'], StringSplitOptions.RemoveEmptyEntries) ?? [];

    private static string Attempts(JobInfo job) => $"{job.Attempts}/{job.MaxAttempts}";

    [return: NotNullIfNotNull(nameof(time))]
    public static string? Text(DateTimeOffset? time) =>
        time?.UtcDateTime.ToString("yyyy-MM-ddTHH:mm:ssZ", CultureInfo.InvariantCulture);

    private static string Printable(string? text) => DataWriter.Printable(Encoding.UTF8.GetBytes(text ?? ""));
}
