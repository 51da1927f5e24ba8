using Loom.Store;

namespace Loom.Samples;

/// <summary>The state of a service that builds clusters. Every datacenter has all of it: records and queues.</summary>
internal sealed class Provisioning(ILoomStore store)
{
    /// <summary>A request is one transaction, which takes 128 operations.</summary>
    private const int MostNodes = 50;

    public LoomMap<string, Cluster> Clusters { get; } = new(store, "clusters");

    public LoomMap<(string Cluster, int Node, int Step), NodeTask> Tasks { get; } = new(store, "tasks");

    public LoomJobs Nodes { get; } = new(store, "nodes");

    public LoomJobs Expiries { get; } = new(store, "expiries");

    /// <summary>Writes a cluster and its jobs together, if the name is new. So a user can repeat the request anywhere.</summary>
    public async Task<IResult> CreateAsync(string name, ClusterRequest request, CancellationToken ct)
    {
        if (request.Nodes is < 1 or > MostNodes || request.Lifetime?.TotalDays is < 0 or > 365)
        {
            return Results.BadRequest($"A cluster has 1 to {MostNodes} nodes, and a lifetime of at most 365 days.");
        }

        TransactionResult result = await store.CommitAsync(
            t =>
            {
                t.PutIfUnchanged(Clusters, name, new Cluster(request), expected: default);
                for (int number = 1; number <= request.Nodes; number++)
                {
                    Nodes.Enqueue(t, new Node(name, number));
                }
            },
            ct
        );
        return result.Succeeded || Clusters.Get(name)?.Request == request
            ? Results.Accepted()
            : Results.Conflict("Another cluster has this name. Nothing was changed.");
    }

    /// <summary>Counts a node as ready. With the last node, the lifetime of the cluster begins.</summary>
    public async Task AddReadyNodeAsync(TransactionBuilder t, string name)
    {
        Cluster old = (await t.GetAsync(Clusters, name))!;
        Cluster cluster = old with { ReadyNodes = old.ReadyNodes + 1 };
        t.Put(Clusters, name, cluster);
        if (cluster is { IsReady: true, Request.Lifetime: { } lifetime })
        {
            Expiries.Enqueue(t, name, new JobOptions { Delay = lifetime });
        }
    }
}
