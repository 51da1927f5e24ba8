namespace Loom.Bench.Jobs;

/// <summary>The calls of the loads that an older build makes in another way (bench/results/jobs-before.patch).</summary>
internal static class JobShapes
{
    public const int Steps = 7;

    public static readonly JobOptions Options = new() { Kind = "bench" };

    private static readonly byte[] Payload = new byte[JobLoad.PayloadBytes];
    private static readonly string[] Names = [.. Enumerable.Range(1, Steps).Select(step => $"step{step}")];

    public static ValueTask<EnqueueResult> EnqueueAsync(LoomJobs jobs) => jobs.EnqueueAsync(Payload, Options);

    public static async Task EnqueueManyAsync(LoomJobs jobs, int count) =>
        await jobs.EnqueueManyAsync(Enumerable.Repeat(Payload, count), _ => Options);

    public static ValueTask<EnqueueResult> EnqueueWithStepsAsync(LoomJobs jobs) => EnqueueAsync(jobs);

    /// <summary>Returns whether the job's last step has run.</summary>
    public static async Task<bool> RunStepsAsync(JobClaim job)
    {
        foreach (string name in Names)
        {
            await job.StepAsync(name, static _ => Task.CompletedTask);
        }

        return true;
    }
}
