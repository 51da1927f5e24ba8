using Loom;
using Loom.Jobs;

namespace LoomSamples;

/// <summary>The state of a service that builds clusters. Every datacenter has all of it: records and jobs.</summary>
internal sealed class Provisioning(ILoomStore store, JobQueue jobs)
{
    public LoomMap<string, Cluster> Clusters { get; } = new(store, "clusters");

    public LoomMap<string, NodeTask> Tasks { get; } = new(store, "tasks");

    /// <summary>Writes a cluster and its job together, if the name is new. So a user can repeat the request anywhere.</summary>
    public async Task<IResult> CreateAsync(string name, ClusterRequest request, CancellationToken ct)
    {
        if (request.Nodes is < 1 or > 500 || request.Lifetime?.TotalDays is < 0 or > 365)
        {
            return Results.BadRequest("A cluster has 1 to 500 nodes, and a lifetime of at most 365 days.");
        }

        Cluster? existing = null;
        await store.CommitAsync(
            async t =>
            {
                existing = await t.GetAsync(Clusters, name);
                if (existing is null)
                {
                    t.Put(Clusters, name, new Cluster(request));
                    t.Enqueue(jobs, new CreateCluster(name, request));
                }
            },
            ct
        );
        return existing is null || existing.Request == request
            ? Results.Accepted()
            : Results.Conflict("Another cluster has this name. Nothing was changed.");
    }
}
