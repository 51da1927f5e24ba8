using System.Text;
using System.Text.Json.Nodes;
using Loom.Store;
using Loom.Store.Jobs;
using Loom.Store.Model;

namespace Loom.AspNetCore.Dashboard;

/// <summary>Queues, their schedules and their workers, read from this replica.</summary>
internal static class DashboardJobs
{
    private const int MostSchedules = 100;
    private const int MostClaims = 2000;
    private const int LongestText = 200;
    private const int LongestId = 512;

    // Reads of 500 jobs each, after which the read of a graph gives up.
    private const int MostReads = 40;

    /// <summary>All queues, or the one named <c>queue</c>: a user may have the right to read only that.</summary>
    public static async Task<JsonObject> QueuesAsync(DashboardCall call)
    {
        (List<string> names, bool more) = call.Text("queue") is { Length: > 0 } one
            ? ([one], false)
            : QueueSurvey.NamesOf(call.Store);
        List<JsonNode> rows = [];
        foreach (LoomJobs queue in names.Select(name => Queue(name, QueueSurvey.Local(call.Store), call.Store.Time)))
        {
            QueueReport status = await QueueSurvey.OfAsync(call.Store, queue, call.Token);
            rows.Add(
                new JsonObject
                {
                    ["name"] = queue.Name,
                    ["waiting"] = status.Waiting,
                    ["running"] = status.Running,
                    ["done"] = status.Done,
                    ["dead"] = status.Dead,
                    ["cancelled"] = status.Cancelled,
                    ["paused"] = status.IsPaused,
                    ["limit"] = status.Limit,
                    ["stalled"] = status.StalledSeconds >= QueueReport.StalledTooLong,
                    ["schedules"] = call.Store.Range(new(queue.Keys.Schedule.All) { CountOnly = true }).Count,
                }
            );
        }

        return new JsonObject { ["rows"] = DashboardCall.List(rows), ["more"] = more };
    }

    /// <summary>The first schedules of <c>queue</c> by name.</summary>
    public static JsonObject Schedules(DashboardCall call)
    {
        JobKeys.Family family = Queue(call, QueueSurvey.Local(call.Store)).Keys.Schedule;
        RangeResult page = call.Store.Range(new(family.All) { Limit = MostSchedules });
        IEnumerable<JsonObject> rows = page
            .Pairs.Select(pair => Timetable.Read(family.IdOf(pair.Key), pair.Value))
            .OfType<JobSchedule>()
            .Select(schedule => new JsonObject
            {
                ["name"] = Cut(schedule.Name),
                ["cron"] = Cut(schedule.Cron),
                ["zone"] = Cut(schedule.Options.TimeZone),
                ["kind"] = Cut(schedule.Options.Kind),
                ["next"] = schedule.Next.ToUnixTimeMilliseconds(),
                ["last"] = Cut(schedule.LastJob, LongestId),
            });
        return new JsonObject { ["rows"] = DashboardCall.List(rows), ["more"] = page.More };
    }

    /// <summary>How many jobs each worker runs now. Null: there is no queue.</summary>
    public static JsonObject? Workers(ILoomReplica store)
    {
        List<string> queues = QueueSurvey.NamesOf(store).Names;
        JsonObject workers = [];
        int left = MostClaims;
        foreach (string name in queues.TakeWhile(_ => left > 0))
        {
            RangeQuery claims = new(new JobKeys(name).Claim.All) { Limit = left, MaxBytes = 4 << 20 };
            foreach (KeyValue claim in store.Range(claims).Pairs)
            {
                // The value of a claim is its worker's name, a space and a random number.
                ReadOnlySpan<byte> mark = claim.Value.Span;
                string worker = Encoding.UTF8.GetString(mark[..Math.Clamp(mark.LastIndexOf((byte)' '), 0, 100)]);
                workers[worker] = ((int?)workers[worker] ?? 0) + 1;
                left--;
            }
        }

        return queues.Count > 0 ? workers : null;
    }

    /// <summary>Local reads, which throw <see cref="OperationCanceledException"/> when there were too many.</summary>
    public static TransactionRunner Bounded(DashboardCall call)
    {
        int reads = 0;
        TransactionRunner local = QueueSurvey.Local(call.Store);
        return (read, token) => reads++ < MostReads ? local(read, token) : throw new OperationCanceledException();
    }

    public static LoomJobs Queue(DashboardCall call, TransactionRunner run) =>
        Queue(call.Text("queue"), run, call.Store.Time);

    /// <summary>Any client may have written a record, so its texts have no bound of their own.</summary>
    public static string? Cut(string? text, int most = LongestText) => text?.Length > most ? text[..most] + "…" : text;

    public static JsonObject Row(JobInfo job) =>
        new()
        {
            ["id"] = job.Id,
            ["state"] = job.State.ToString().ToLowerInvariant(),
            ["kind"] = Cut(job.Kind),
            ["isGraph"] = job.IsGraph,
            ["worker"] = Cut(job.Worker),
            ["attempts"] = job.Attempts,
            ["maxAttempts"] = job.MaxAttempts,
            ["takeovers"] = job.Takeovers,
            ["created"] = job.CreatedAt.ToUnixTimeMilliseconds(),
            ["due"] = job.DueAt?.ToUnixTimeMilliseconds(),
            ["ended"] = job.EndedAt?.ToUnixTimeMilliseconds(),
            ["error"] = Cut(job.Error)?.Split('\r', '\n')[0],
        };

    private static LoomJobs Queue(string name, TransactionRunner run, TimeProvider time)
    {
        try
        {
            return new LoomJobs(run, name, time);
        }
        catch (ArgumentException)
        {
            throw DashboardRefusal.Wrong("The name of a queue has 1 to 200 characters, and no '/'.");
        }
    }
}
