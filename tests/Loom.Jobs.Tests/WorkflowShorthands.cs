namespace Loom.Jobs.Tests;

/// <summary>For tests whose one handler serves plain jobs and workflows.</summary>
internal static class WorkflowShorthands
{
    /// <summary>Runs the job as a workflow that only calls one child.</summary>
    public static Task RunChildAsync<T>(this JobContext job, string name, T payload, JobOptions options) =>
        job.RunWorkflowAsync(flow => flow.CallChildAsync(name, payload, options));
}
