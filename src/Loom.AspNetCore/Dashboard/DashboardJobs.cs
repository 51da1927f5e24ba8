using System.Text.Json.Nodes;
using Loom.Jobs;

namespace Loom.AspNetCore.Dashboard;

/// <summary>Lists the job queues, their schedules and their workers for the dashboard, from this replica.</summary>
internal static class DashboardJobs
{
    public const int LongestId = 512;

    private const int MostSchedules = 100;
    private const int MostWorkers = 200;
    private const int LongestKinds = 1000;
    private const int MostClaims = 2000;
    private const int LongestText = 200;
    private const int MostBytes = 32 << 20;

    /// <summary>
    /// Returns the counts and limits of all queues, or only of the one named in <c>queue</c>, because a user may have
    /// the right to read only that one.
    /// </summary>
    public static async Task<JsonObject> QueuesAsync(DashboardCall call)
    {
        (List<string> names, bool more) = call.Text("queue") is { Length: > 0 } one
            ? ([one], false)
            : QueueSurvey.NamesOf(call.Store);
        List<JsonNode> rows = [];
        foreach (JobQueue queue in names.Select(name => Queue(name, QueueSurvey.Local(call.Store), call.Store.Time)))
        {
            JobRateLimit? rate = new QueueControl()
                .With(QueueControl.Rate, call.Store.Get(queue.Keys.Control[QueueControl.Rate]))
                .MostInPeriod;
            QueueReport status = await QueueSurvey.OfAsync(call.Store, queue, call.Token);
            rows.Add(
                new JsonObject
                {
                    ["name"] = queue.Name,
                    ["waiting"] = status.Waiting,
                    ["running"] = status.Running,
                    ["parked"] = status.Parked,
                    ["withoutWorker"] = status.WithoutWorker,
                    ["kindsWithoutWorker"] = status.KindsWithoutWorker,
                    ["done"] = status.Done,
                    ["dead"] = status.Dead,
                    ["cancelled"] = status.Cancelled,
                    ["paused"] = status.IsPaused,
                    ["limit"] = status.Limit,
                    ["rate"] = rate?.Count,
                    ["period"] = rate?.Period.TotalMilliseconds,
                    ["overdue"] = status.OldestDueSeconds >= QueueReport.DueTooLong,
                    ["schedules"] = call.Store.Range(new(queue.Keys.Schedule.All) { CountOnly = true }).TotalCount,
                }
            );
        }

        return new JsonObject { ["rows"] = DashboardCall.List(rows), ["more"] = more };
    }

    /// <summary>Returns the first 100 schedules of <c>queue</c>, ordered by name.</summary>
    public static JsonObject Schedules(DashboardCall call)
    {
        JobKeys.Folder folder = Queue(call, QueueSurvey.Local(call.Store)).Keys.Schedule;
        RangeResult page = call.Store.Range(new(folder.All) { Limit = MostSchedules });
        IEnumerable<JsonObject> rows = page
            .KeyValues.Select(pair => Timetable.Read(folder.IdOf(pair.Key), pair.Value))
            .OfType<JobSchedule>()
            .Select(schedule => new JsonObject
            {
                ["name"] = Cut(schedule.Name),
                ["cron"] = Cut(schedule.Cron),
                ["zone"] = Cut(schedule.Options.TimeZone),
                ["kind"] = Cut(schedule.Options.Kind),
                ["next"] = schedule.NextRunAt.ToUnixTimeMilliseconds(),
                ["paused"] = schedule.IsPaused,
                ["last"] = Cut(schedule.LastJobId, LongestId),
            });
        return new JsonObject { ["rows"] = DashboardCall.List(rows), ["more"] = page.HasMore };
    }

    /// <summary>
    /// Returns the workers of <c>queue</c>. Processes may share a name, so their running jobs are counted by the
    /// worker's id.
    /// </summary>
    public static async Task<JsonObject> WorkersAsync(DashboardCall call)
    {
        JobQueue queue = Queue(call, QueueSurvey.Local(call.Store));
        List<long> claims = await queue
            .Reads.PairsAsync(queue.Keys.Running.All, call.Token)
            .Take(MostClaims + 1)
            .Select(pair => JobRecord.Read(pair.Value).WorkerId)
            .ToListAsync(call.Token);
        RangeResult page = call.Store.Range(new(queue.Keys.Worker.All) { Limit = MostWorkers });
        IEnumerable<JsonObject> rows =
            from pair in page.KeyValues
            let worker = JobWorkerInfo.Read(pair)
            let id = JobKeys.WorkerOf(queue.Keys.Worker.IdOf(pair.Key))
            orderby worker.Name, worker.Process
            select new JsonObject
            {
                ["name"] = Cut(worker.Name),
                ["process"] = Cut(worker.Process),
                ["datacenter"] = Cut(worker.Datacenter),
                ["version"] = Cut(worker.Version),
                ["kinds"] = worker.Kinds is { } kinds ? Cut(string.Join(", ", kinds), LongestKinds) : null,
                ["running"] = claims.Count > MostClaims ? null : claims.Count(claim => claim == id),
            };
        return new JsonObject { ["rows"] = DashboardCall.List(rows), ["more"] = page.HasMore };
    }

    /// <summary>
    /// Returns how many jobs the workers of each name are running, for the dashboard's map. Returns null if there is no
    /// queue.
    /// </summary>
    public static JsonObject? Workers(ILoomReplica store)
    {
        List<string> queues = QueueSurvey.NamesOf(store).Names;
        JsonObject workers = [];
        int left = MostClaims;
        foreach (string name in queues.TakeWhile(_ => left > 0))
        {
            RangeQuery claims = new(new JobKeys(name).Running.All) { Limit = left, MaxBytes = 4 << 20 };
            foreach (KeyValue claim in store.Range(claims).KeyValues)
            {
                string worker = Cut(JobRecord.Read(claim.Value).Worker, 100) ?? "";
                workers[worker] = ((int?)workers[worker] ?? 0) + 1;
                left--;
            }
        }

        return queues.Count > 0 ? workers : null;
    }

    /// <summary>
    /// Returns a function that runs read-only transactions on the local replica, and so bounds the work of one
    /// dashboard request. It throws <see cref="OperationCanceledException"/> once its reads have returned more than
    /// <paramref name="mostKeys"/> keys or 32 MiB.
    /// </summary>
    public static TransactionRunner Bounded(DashboardCall call, int mostKeys)
    {
        long keys = 0;
        long bytes = 0;
        TransactionRunner local = QueueSurvey.Local(call.Store);
        return async (read, token) =>
        {
            TransactionResult result =
                keys <= mostKeys && bytes <= MostBytes
                    ? await local(read, token)
                    : throw new OperationCanceledException();
            foreach (KeyValue pair in result.Results.OfType<RangeResult>().SelectMany(range => range.KeyValues))
            {
                keys++;
                bytes += pair.Value.Length;
            }

            return result;
        };
    }

    public static JobQueue Queue(DashboardCall call, TransactionRunner run) =>
        Queue(call.Text("queue"), run, call.Store.Time);

    /// <summary>
    /// Shortens a text for display. Any client may have written a job's record, so its texts can have any length.
    /// </summary>
    public static string? Cut(string? text, int most = LongestText) => text?.Length > most ? text[..most] + "…" : text;

    public static string? FirstLine(string? text) => Cut(text)?.Split('\r', '\n')[0];

    public static string? Text(Enum? value) => value?.ToString().ToLowerInvariant();

    public static JsonObject Row(JobInfo job) =>
        new()
        {
            ["id"] = job.Id,
            ["state"] = Text(job.State),
            ["kind"] = Cut(job.Kind),
            ["orderKey"] = Cut(job.OrderKey, LongestId),
            ["concurrencyKey"] = Cut(job.ConcurrencyKey, LongestId),
            ["waitsFor"] = Cut(job.WaitDescription),
            ["endsAs"] = Text(job.EndsAs),
            ["isUndone"] = job.IsUndone,
            ["isHalfDone"] = job.IsHalfDone,
            ["isOutcomeUnknown"] = job.IsOutcomeUnknown,
            ["worker"] = Cut(job.Worker),
            ["attempts"] = job.Attempts,
            ["maxAttempts"] = job.MaxAttempts,
            ["takeovers"] = job.Takeovers,
            ["created"] = job.CreatedAt.ToUnixTimeMilliseconds(),
            ["due"] = job.DueAt?.ToUnixTimeMilliseconds(),
            ["ended"] = job.EndedAt?.ToUnixTimeMilliseconds(),
            ["error"] = FirstLine(job.Error),
        };

    public static JobQueue Queue(string name, TransactionRunner run, TimeProvider time)
    {
        try
        {
            return new JobQueue(run, name, time);
        }
        catch (ArgumentException)
        {
            throw DashboardRefusal.Wrong("The name of a queue has 1 to 200 characters, and no '/'.");
        }
    }
}
