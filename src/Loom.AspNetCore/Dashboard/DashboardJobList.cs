using System.Text.Json.Nodes;
using Loom.Jobs;

namespace Loom.AspNetCore.Dashboard;

/// <summary>The jobs of a queue that match a filter, read from this replica.</summary>
internal static class DashboardJobList
{
    public const int Rows = 100;

    // A search that has read so many jobs returns what it has found.
    private const int MostRead = 10_000;

    // The store sorts all keys of a list for each read. So a longer list comes in the order of its ids.
    private const int MostSorted = 100_000;

    /// <summary>One page, after <c>skip</c> jobs. <c>total</c> counts the state and the prefix, and no other filter.</summary>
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

    /// <summary>How many jobs match, for a sentence.</summary>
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
                ?? throw DashboardRefusal.Wrong("The state must be running, waiting, dead, cancelled or done."),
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
