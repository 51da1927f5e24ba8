using Loom.Store;

namespace Loom.Samples;

/// <summary>Marks a cluster whose lifetime is over. Any datacenter does this, wherever the cluster was asked for.</summary>
internal sealed class ExpiryWorker(Provisioning provisioning) : IJobHandler
{
    public async Task RunAsync(JobClaim job, CancellationToken cancellationToken) =>
        await job.CompleteAsync(
            t => t.Update(provisioning.Clusters, job.GetPayload<string>(), old => old! with { IsExpired = true }),
            cancellationToken
        );
}
