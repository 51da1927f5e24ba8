using Loom.Jobs;

namespace Loom.Bench.Jobs;

/// <summary>The calls of the loads that an older build makes in another way (bench/results/jobs-before.patch).</summary>
internal static class JobShapes
{
    public const int Steps = 7;

    public static readonly JobOptions Options = new() { Kind = "bench" };

    private static readonly byte[] Payload = new byte[JobLoad.PayloadBytes];
    private static readonly string[] Names = [.. Enumerable.Range(1, Steps).Select(step => $"step{step}")];

    public static Task<string> EnqueueAsync(JobQueue jobs) => jobs.EnqueueAsync(Payload, Options);

    public static async Task EnqueueManyAsync(JobQueue jobs, int count) =>
        await jobs.EnqueueManyAsync(Enumerable.Repeat(Payload, count), _ => Options);

    public static Task<string> EnqueueWithStepsAsync(JobQueue jobs) => EnqueueAsync(jobs);

    /// <summary>Returns whether the job's last step has run.</summary>
    public static async Task<bool> RunStepsAsync(JobContext job)
    {
        await job.RunWorkflowAsync(static async workflow =>
        {
            foreach (string name in Names)
            {
                await workflow.StepAsync(name, static _ => Task.CompletedTask);
            }
        });
        return true;
    }
}
