using Loom.Store;

namespace Loom.Samples;

/// <summary>Builds one node, step by step. It runs in every datacenter, and has no code for the death of another one.</summary>
internal sealed class NodeWorker(Provisioning provisioning, HttpClient cloud, IConfiguration configuration)
    : IJobHandler
{
    public static readonly string[] Steps = ["create", "bootstrap", "install", "start"];

    public async Task RunAsync(JobClaim job, CancellationToken cancellationToken)
    {
        Node node = job.GetPayload<Node>();
        string datacenter = configuration["Loom:Name"]!;

        // The progress is the number of finished steps: 0 for a new job, more for one that was taken over.
        for (int step = job.GetProgress<int>(); step < Steps.Length; step++)
        {
            // The step that a dead worker was in is done again, so the cloud must take a call twice.
            // The token stops the call when this worker has lost the job.
            NodeTask task = new(node, Steps[step], datacenter);
            using HttpResponseMessage response = await cloud.PostAsJsonAsync("/tasks", task, cancellationToken);
            response.EnsureSuccessStatusCode();

            // The progress and the task are one write. The store refuses it if another worker has the job by now.
            await job.HeartbeatAsync(
                step + 1,
                t => t.Put(provisioning.Tasks, (node.Cluster, node.Number, step), task),
                cancellationToken
            );
        }

        // The job ends in the transaction that counts its node. So each node is counted exactly once.
        await job.CompleteAsync(t => provisioning.AddReadyNodeAsync(t, node.Cluster), cancellationToken);
    }
}
