using System.Text.Json.Nodes;
using Loom.Jobs;

namespace Loom.AspNetCore.Dashboard;

/// <summary>Lists the jobs of a queue that match a filter, from this replica.</summary>
internal static class DashboardJobList
{
    public const int Rows = 100;

    // A search that has read this many jobs stops, and returns what it has found.
    private const int MostRead = 10_000;

    // The max length of a list that is sorted newest first. The store sorts all its keys for each read, so a longer
    // list comes in the order of its ids.
    private const int MostSorted = 100_000;

    /// <summary>
    /// Returns one page of jobs, after skipping <c>skip</c> of them. The field <c>total</c> counts the jobs that match
    /// the state and the id prefix, and ignores the other filters.
    /// </summary>
    public static async Task<JsonObject> ReadAsync(DashboardCall call)
    {
        JobFilter filter = FilterOf(call);
        JobKeys keys = DashboardJobs.Queue(call, QueueSurvey.Local(call.Store)).Keys;
        long total = keys.FoldersOf(filter.State)
            .Sum(folder =>
                call.Store.Range(new(KeyRange.Prefix(folder[filter.IdPrefix!])) { CountOnly = true }).TotalCount
            );
        int skip = (int)Math.Clamp(call.Number("skip"), 0, MostRead);
        (List<JobInfo> jobs, bool isCut) = await SearchAsync(call, total <= MostSorted, skip + Rows + 1);
        return new JsonObject
        {
            ["rows"] = DashboardCall.List(jobs.Skip(skip).Take(Rows).Select(DashboardJobs.Row)),
            ["total"] = total,
            ["isNewestFirst"] = total <= MostSorted,
            ["next"] = jobs.Count > skip + Rows && skip + Rows <= MostRead ? skip + Rows : null,
            ["isCut"] = isCut || (jobs.Count > skip + Rows && skip + Rows > MostRead),
        };
    }

    /// <summary>Returns the number of matching jobs as text for a sentence, such as "12" or "at least 900".</summary>
    public static async Task<string> CountAsync(DashboardCall call)
    {
        (List<JobInfo> jobs, bool isCut) = await SearchAsync(call, newestFirst: false, int.MaxValue);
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

    private static async Task<(List<JobInfo>, bool IsCut)> SearchAsync(DashboardCall call, bool newestFirst, int most)
    {
        JobQueue queue = DashboardJobs.Queue(call, DashboardJobs.Bounded(call, MostRead));
        List<JobInfo> jobs = [];
        try
        {
            await foreach (StoredJob job in queue.Reads.JobsAsync(FilterOf(call), newestFirst, call.Token).Take(most))
            {
                jobs.Add(job.Record.ToInfo(queue.Name, job.Id));
            }

            return (jobs, false);
        }
        catch (OperationCanceledException) when (!call.Token.IsCancellationRequested)
        {
            return (jobs, true);
        }
    }
}
