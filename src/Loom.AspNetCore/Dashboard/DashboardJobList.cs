using System.Text.Json.Nodes;
using Loom.Jobs;

namespace Loom.AspNetCore.Dashboard;

/// <summary>Lists the jobs of a queue that match a filter, from this replica.</summary>
internal static class DashboardJobList
{
    public const int Rows = 100;

    // A search that has read this many jobs stops, and returns what it has found.
    private const int MostRead = 10_000;

    /// <summary>
    /// Returns one page of jobs, the newest first. To get the following page, pass the fields of <c>next</c>. The field
    /// <c>total</c> counts the jobs that match the state and the id prefix, and ignores the other filters.
    /// </summary>
    public static async Task<JsonObject> ReadAsync(DashboardCall call)
    {
        JobFilter filter = FilterOf(call);
        JobKeys keys = DashboardJobs.Queue(call, QueueSurvey.Local(call.Store)).Keys;
        long total = keys.FoldersOf(filter.State)
            .Sum(folder =>
                call.Store.Range(new(KeyRange.Prefix(folder[filter.IdPrefix!])) { CountOnly = true }).TotalCount
            );
        ListPosition after = new(call.Number("afterRevision"), call.Bytes("afterKey"));
        (List<StoredJob> jobs, bool isCut) = await SearchAsync(call, after, Rows + 1);
        return new JsonObject
        {
            ["rows"] = DashboardCall.List(
                jobs.Take(Rows).Select(job => DashboardJobs.Row(job.Record.ToInfo(keys.Queue, job.Id)))
            ),
            ["total"] = total,
            ["next"] = jobs.Count > Rows ? PositionOf(jobs[Rows - 1]) : null,
            ["isCut"] = isCut,
        };
    }

    /// <summary>Returns the number of matching jobs as text for a sentence, such as "12" or "at least 900".</summary>
    public static async Task<string> CountAsync(DashboardCall call)
    {
        (List<StoredJob> jobs, bool isCut) = await SearchAsync(call, after: null, int.MaxValue);
        return $"{(isCut ? "at least " : "")}{jobs.Count}";
    }

    public static JobFilter FilterOf(DashboardCall call)
    {
        string? Given(string name) => call.Text(name) is { Length: > 0 } text ? text : null;
        return new JobFilter
        {
            State = Enum.GetValues<JobState>()
                .Cast<JobState?>()
                .FirstOrDefault(one => DashboardJobs.Text(one) == Given("state"))
                ?? throw DashboardRefusal.Wrong("The state must be running, waiting, parked, dead, cancelled or done."),
            IdPrefix = call.Text("prefix"),
            Kind = Given("jobKind"),
            OrderOrConcurrencyKey = Given("key"),
            ErrorContains = Given("error"),
        };
    }

    private static JsonObject PositionOf(StoredJob job) =>
        new() { ["afterRevision"] = job.ModRevision, ["afterKey"] = DashboardCall.Base64(job.Key) };

    private static async Task<(List<StoredJob>, bool IsCut)> SearchAsync(
        DashboardCall call,
        ListPosition? after,
        int most
    )
    {
        JobQueue queue = DashboardJobs.Queue(call, DashboardJobs.Bounded(call, MostRead));
        JobFilter filter = FilterOf(call);
        JobKeys.Folder[] folders = queue.Keys.FoldersOf(filter.State);
        List<StoredJob> jobs = [];
        try
        {
            await foreach (StoredJob job in queue.Reads.JobsAsync(folders, filter, after, call.Token).Take(most))
            {
                jobs.Add(job);
            }

            return (jobs, false);
        }
        catch (OperationCanceledException) when (!call.Token.IsCancellationRequested)
        {
            return (jobs, true);
        }
    }
}
