using Loom.Store;

namespace Loom.Bench.Jobs;

/// <summary>One member's part in the provisionings. Each step writes a key with its result, so a second one would show.</summary>
internal sealed class ProvisioningJobs(ILoomReplica store)
{
    public const int StepsOfJob = 7;

    private readonly LoomJobs jobs = new(store, "provisionings");

    public async Task EnqueueAsync(int count) =>
        await jobs.EnqueueManyAsync(Enumerable.Range(0, count), _ => JobShapes.Options);

    public void StartWorker() => _ = jobs.RunAsync(RunAsync);

    /// <summary>Local reads, since the cluster has no leader for a while.</summary>
    public ProvisioningAudit Audit(int count)
    {
        long done = store.Range(new RangeQuery(jobs.Keys.Done.All) { CountOnly = true }).Count;
        RangeResult steps = store.Range(new RangeQuery(KeyRange.Prefix("steps/")) { CountOnly = done < count });
        return new ProvisioningAudit(
            done,
            steps.Count,
            steps.Pairs.Count(step => step.Version > 1),
            steps.Pairs.Count(step => step.Value.Span[0] > 0)
        );
    }

    /// <summary>One step, four side by side, and two more.</summary>
    private static async Task RunAsync(JobClaim job, CancellationToken token)
    {
        byte[] takeovers = [(byte)job.Info.Takeovers];
        Task StepAsync(string name) => job.StepAsync(name, _ =>
            {
                job.CommitWithStep(t => t.Put($"steps/{job.Id}/{name}", takeovers));
                return Task.CompletedTask;
            });

        await StepAsync("network");
        await Task.WhenAll("abcd".Select(vm => StepAsync($"vm-{vm}")));
        await StepAsync("join");
        await StepAsync("dns");
    }
}

/// <summary>How many jobs and steps are done. The last two are counted only when all jobs are.</summary>
internal sealed record ProvisioningAudit(long Jobs, long Steps, int Twice, int Takeovers);
