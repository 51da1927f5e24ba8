using System.Globalization;
using System.Text.Json;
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
            Json(data, "jobs", jobs, Fill, json => json.WriteBoolean("more", more));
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
        if (data.IsJson)
        {
            data.Json(json =>
            {
                Fill(json, info);
                DataWriter.Bytes(json, "payload", ByteString.CopyFrom(job.Payload.Span));
                DataWriter.Bytes(json, "progress", ByteString.CopyFrom(job.Progress.Span));
            });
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
            ("payload", DataWriter.Printable(ByteString.CopyFrom(job.Payload.Span))),
            ("progress", DataWriter.Printable(ByteString.CopyFrom(job.Progress.Span))),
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
            Json(data, "schedules", schedules, Fill, _ => { });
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

    private static void Json<T>(
        DataWriter data,
        string name,
        IReadOnlyList<T> items,
        Action<Utf8JsonWriter, T> fill,
        Action<Utf8JsonWriter> head
    )
    {
        if (data.Mode == OutputMode.JsonLines)
        {
            foreach (T item in items)
            {
                data.Json(json => fill(json, item));
            }

            return;
        }

        data.Json(json =>
        {
            head(json);
            json.WriteStartArray(name);
            foreach (T item in items)
            {
                json.WriteStartObject();
                fill(json, item);
                json.WriteEndObject();
            }

            json.WriteEndArray();
        });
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

    private static void Fill(Utf8JsonWriter json, JobInfo job)
    {
        json.WriteString("queue", job.Queue);
        json.WriteString("id", job.Id);
        json.WriteString("state", Text(job.State));
        json.WriteNumber("attempts", job.Attempts);
        json.WriteNumber("max_attempts", job.MaxAttempts);
        json.WriteNumber("takeovers", job.Takeovers);
        json.WriteNumber("priority", job.Priority);
        json.WriteString("created_at", Text(job.CreatedAt));
        json.WriteString("due_at", job.DueAt is null ? null : Text(job.DueAt));
        json.WriteString("ended_at", job.EndedAt is null ? null : Text(job.EndedAt));
        json.WriteString("worker", job.Worker);
        json.WriteString("error", job.Error);
    }

    private static void Fill(Utf8JsonWriter json, (string Queue, JobSchedule Schedule) each)
    {
        json.WriteString("queue", each.Queue);
        json.WriteString("name", each.Schedule.Name);
        json.WriteString("cron", each.Schedule.Cron);
        json.WriteString("time_zone", each.Schedule.Options.TimeZone);
        json.WriteString("next", Text(each.Schedule.Next));
    }

    private static string[] Lines(string? text) =>
        text?.Split(['\r', '\n'], StringSplitOptions.RemoveEmptyEntries) ?? [];

    private static string Attempts(JobInfo job) =>
        string.Create(CultureInfo.InvariantCulture, $"{job.Attempts}/{job.MaxAttempts}");

    private static string Text(DateTimeOffset? time) =>
        time?.UtcDateTime.ToString("yyyy-MM-ddTHH:mm:ssZ", CultureInfo.InvariantCulture) ?? "";

    private static string Printable(string? text) => DataWriter.Printable(ByteString.CopyFromUtf8(text ?? ""));
}
