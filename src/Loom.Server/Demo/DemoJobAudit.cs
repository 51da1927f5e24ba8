using Loom.Jobs;

namespace Loom.Server.Demo;

/// <summary>What became of the demo's jobs.</summary>
/// <param name="Finished">The number of jobs that are done.</param>
/// <param name="Unfinished">The number of tasks whose job is not done, or is gone.</param>
/// <param name="TakenOver">The number of jobs that a worker took over from one that had died or frozen.</param>
/// <param name="RefusedWrites">The number of writes that the store refused because their worker had lost the
/// job.</param>
/// <param name="WrongResults">The number of steps and results that were written twice, or never.</param>
internal sealed record JobAuditResult(
    long Finished,
    long Unfinished,
    long TakenOver,
    long RefusedWrites,
    long WrongResults
)
{
    public bool Passed => Finished > 0 && Unfinished == 0 && WrongResults == 0;
}

/// <summary>
/// Checks the demo's jobs. It waits until the workers have nothing left to do. Then each task must be done, and each of
/// its writes must have been made exactly once.
/// </summary>
internal sealed class DemoJobAudit(ILoomStore store)
{
    private const int PageSize = 2_000;

    // How long to wait for the open jobs, counted from the last job that ended.
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private readonly JobQueue queue = new(store, DemoWorker.Queue);

    public async Task<JobAuditResult> RunAsync(CancellationToken token)
    {
        JobInfo[] jobs = await DrainAsync(token);
        long finished = jobs.Count(job => job.State == JobState.Done);
        List<long> nodes = await VersionsAsync("nodes/", token);
        List<long> steps = await VersionsAsync("steps/", token);
        long tasks = (await VersionsAsync("tasks/", token)).Count;
        long missing =
            Math.Max(0, finished - nodes.Count) + Math.Max(0, finished * DemoWorker.Steps.Count - steps.Count);
        return new JobAuditResult(
            finished,
            Math.Max(tasks, jobs.Length) - finished,
            jobs.Count(job => job.Takeovers > 0),
            (await VersionsAsync("refused/", token)).Count,
            missing + nodes.Concat(steps).Count(version => version != 1)
        );
    }

    private async Task<JobInfo[]> DrainAsync(CancellationToken token)
    {
        int fewest = int.MaxValue;
        long until = 0;
        while (true)
        {
            JobInfo[] jobs = await queue.ListAsync(null, token).ToArrayAsync(token);
            int open = jobs.Count(job => job.State is JobState.Waiting or JobState.Running or JobState.Parked);
            if (open < fewest)
            {
                fewest = open;
                until = Environment.TickCount64 + (long)Timeout.TotalMilliseconds;
            }

            if (open == 0 || Environment.TickCount64 > until)
            {
                return jobs;
            }

            await Task.Delay(250, token);
        }
    }

    private async Task<List<long>> VersionsAsync(string prefix, CancellationToken token)
    {
        List<long> versions = [];
        KeyRange rest = KeyRange.Prefix(prefix);
        while (true)
        {
            RangeQuery read = new(rest) { KeysOnly = true, Limit = PageSize };
            RangeResult page = await store.RangeAsync(read, ReadConsistency.Linearizable, token);
            versions.AddRange(page.KeyValues.Select(pair => pair.Version));
            if (!page.HasMore)
            {
                return versions;
            }

            rest = rest with { Start = (byte[])[.. page.KeyValues[^1].Key.Span, 0] };
        }
    }
}
