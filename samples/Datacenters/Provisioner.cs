using Loom.Store;

namespace Loom.Samples;

/// <summary>Runs the steps of all clusters. It runs in every datacenter, and has no code for the death of another one.</summary>
internal sealed class Provisioner(Provisioning provisioning, HttpClient cloud, IConfiguration configuration)
    : IJobHandler<NodeStep>,
        IJobHandler<SetState>
{
    public async Task RunAsync(NodeStep payload, JobClaim job, CancellationToken cancellationToken)
    {
        // The step that a dead worker was in is done again, so the cloud must take a call twice.
        NodeTask task = new(payload.Node, payload.Step, configuration["Loom:Name"]!);
        using HttpResponseMessage response = await cloud.PostAsJsonAsync("/tasks", task, cancellationToken);
        response.EnsureSuccessStatusCode();

        // The step ends in the transaction that records it. The store refuses it if another worker has the job by now.
        await job.CompleteAsync(t => t.Put(provisioning.Tasks, job.Id, task), cancellationToken);
    }

    public async Task RunAsync(SetState payload, JobClaim job, CancellationToken cancellationToken) =>
        await job.CompleteAsync(
            async t =>
                await t.UpdateAsync(provisioning.Clusters, payload.Cluster, old => old! with { State = payload.State }),
            cancellationToken
        );
}
