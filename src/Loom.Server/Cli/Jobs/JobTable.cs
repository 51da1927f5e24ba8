using System.Globalization;
using Google.Protobuf;
using Loom.Server.Cli.Output;
using Loom.Store;

namespace Loom.Server.Cli.Jobs;

/// <summary>Writes jobs and schedules in each form of output.</summary>
internal static class JobTable
{
    private const int ErrorColumn = 60;

    public static string Text(JobState state) => state.ToString().ToLowerInvariant();

    public static void Write(DataWriter data, IReadOnlyList<JobInfo> jobs, bool more)
    {
        if (data.IsJson)
        {
            data.JsonList(jobs.Select(JobOutput.Of), items => new JobListOutput(more, items));
        }
        else
        {
            data.Table(
                ["QUEUE", "ID", "STATE", "ATTEMPTS", "PRIORITY", "DUE", "WORKER", "ERROR"],
                [.. jobs.Select(Row)],
                isWide: true
            );
        }
    }

    public static void Write(DataWriter data, JobDetails job)
    {
        JobInfo info = job.Info;
        ByteString payload = ByteString.CopyFrom(job.Payload.Span);
        ByteString progress = ByteString.CopyFrom(job.Progress.Span);
        if (data.IsJson)
        {
            data.Json(JobOutput.Of(info), JobBytesOutput.Of(payload, progress));
            return;
        }

        (string Name, string Text)[] facts =
        [
            ("queue", Printable(info.Queue)),
            ("id", Printable(info.Id)),
            ("state", Text(info.State)),
            ("attempts", Attempts(info)),
            ("takeovers", info.Takeovers.ToString(CultureInfo.InvariantCulture)),
            ("priority", info.Priority.ToString(CultureInfo.InvariantCulture)),
            ("created", Text(info.CreatedAt)),
            ("due", Text(info.DueAt)),
            ("ended", Text(info.EndedAt)),
            ("worker", Printable(info.Worker)),
            ("payload", DataWriter.Printable(payload)),
            ("progress", DataWriter.Printable(progress)),
            .. Lines(info.Error).Select(line => ("error", Printable(line))),
        ];
        foreach ((string name, string text) in facts.Where(fact => fact.Text.Length > 0))
        {
            data.Fact(name, text);
        }
    }

    public static void Write(DataWriter data, IReadOnlyList<(string Queue, JobSchedule Schedule)> schedules)
    {
        if (data.IsJson)
        {
            data.JsonList(
                schedules.Select(each => ScheduleOutput.Of(each.Queue, each.Schedule)),
                items => new ScheduleListOutput(items)
            );
            return;
        }

        data.Table(
            ["QUEUE", "NAME", "CRON", "TIME ZONE", "NEXT"],
            [
                .. schedules.Select(each =>
                    (IReadOnlyList<string>)
                        [
                            Printable(each.Queue),
                            Printable(each.Schedule.Name),
                            Printable(each.Schedule.Cron),
                            Printable(each.Schedule.Options.TimeZone),
                            Text(each.Schedule.Next),
                        ]
                ),
            ]
        );
    }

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
            Text(job.DueAt),
            Printable(job.Worker),
            Printable(error.Length > ErrorColumn ? error[..ErrorColumn] + "…" : error),
        ];
    }

    private static string[] Lines(string? text) =>
        text?.Split(['\r', '\n'], StringSplitOptions.RemoveEmptyEntries) ?? [];

    private static string Attempts(JobInfo job) => $"{job.Attempts}/{job.MaxAttempts}";

    public static string Text(DateTimeOffset? time) =>
        time?.UtcDateTime.ToString("yyyy-MM-ddTHH:mm:ssZ", CultureInfo.InvariantCulture) ?? "";

    private static string Printable(string? text) => DataWriter.Printable(ByteString.CopyFromUtf8(text ?? ""));
}
