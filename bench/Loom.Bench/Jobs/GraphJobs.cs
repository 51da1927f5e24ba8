using Loom.Store;

namespace Loom.Bench.Jobs;

/// <summary>One member's part in the run of graphs. Each step writes a key with its completion, so a second one would show.</summary>
internal sealed class GraphJobs(ILoomReplica store)
{
    public const int Graphs = 1000;
    public const int Steps = 7 * Graphs;

    private readonly LoomJobs jobs = new(store, "graphs");

    /// <summary>One step, a fork into four, their join, and a last one.</summary>
    public Task EnqueueAsync()
    {
        JobGraph graph = new();
        string[] first = [graph.Add("network", default)];
        graph.Add("join", default, [.. "abcd".Select(vm => graph.Add($"vm-{vm}", default, first))]);
        graph.Add("dns", default, ["join"]);
        return Parallel.ForAsync(0, Graphs, new ParallelOptions { MaxDegreeOfParallelism = 16 }, async (_, token) =>
            await jobs.EnqueueAsync(graph, token)
        );
    }

    public void StartWorker() => _ = jobs.RunAsync(RunAsync);

    /// <summary>Local reads, since the cluster has no leader for a while.</summary>
    public GraphAudit Audit()
    {
        long graphs = store.Range(new RangeQuery(jobs.Keys.DoneGraph.All) { CountOnly = true }).Count;
        RangeResult steps = store.Range(new RangeQuery(KeyRange.Prefix("steps/")) { CountOnly = graphs < Graphs });
        return new GraphAudit(
            graphs,
            steps.Count,
            steps.Pairs.Count(step => step.Version > 1),
            steps.Pairs.Count(step => step.Value.Span[0] > 0)
        );
    }

    private async Task RunAsync(JobClaim job, CancellationToken token)
    {
        if (job.Info.After.Any(before => store.Get($"steps/{job.Info.Graph}/:{before}") is null))
        {
            await job.FailAsync("It began before a step that it waits for was done.", retry: false, token);
            return;
        }

        byte[] takeovers = [(byte)job.Info.Takeovers];
        await job.CompleteAsync(t => t.Put($"steps/{job.Id}", takeovers), token);
    }
}

/// <summary>How many graphs and steps are done. The last two are counted only when all graphs are.</summary>
internal sealed record GraphAudit(long Graphs, long Steps, int Twice, int Takeovers);
