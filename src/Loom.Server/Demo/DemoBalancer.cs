using Grpc.Core;
using Loom.Client.Translation;
using Loom.Raft;
using Loom.Store;

namespace Loom.Server.Demo;

/// <summary>
/// Sends a datacenter's application to its local node, and to another datacenter while the local ones are dead: what a
/// load balancer does with /readyz.
/// Order: the local voter, the local standby, then the other datacenters.
/// </summary>
internal sealed class DemoBalancer
{
    private readonly IReadOnlyList<DemoNode> order;
    private readonly DemoCluster cluster;
    private volatile DemoNode current;

    public DemoBalancer(DemoCluster cluster, string datacenter)
    {
        this.cluster = cluster;
        Datacenter = datacenter;
        order = [.. cluster.Nodes.OrderBy(n => n.Datacenter == datacenter ? 0 : 1).ThenBy(n => n.IsStandby)];
        current = order[0];
    }

    public string Datacenter { get; }

    /// <summary>Where this datacenter's application is sent now.</summary>
    public DemoNode Current => current;

    public DemoClients Clients => cluster.Endpoints.Of(current);

    /// <summary>
    /// Looks for the first node in order that is up, has a leader and has caught up; every quarter second until
    /// cancelled.
    /// </summary>
    public async Task RunAsync(CancellationToken token)
    {
        while (!token.IsCancellationRequested)
        {
            await CheckAsync(token);
            await Task.Delay(250, token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>A transaction that only reads. It is tried for 30 s, on whichever node is ready.</summary>
    public async ValueTask<TransactionResult> ReadAsync(Transaction transaction, CancellationToken token)
    {
        DateTime until = DateTime.UtcNow.AddSeconds(30);
        while (true)
        {
            try
            {
                return ClientTranslation.Result(
                    await Clients.Kv.TxnAsync(
                        ClientTranslation.Request(transaction),
                        deadline: DateTime.UtcNow.AddSeconds(5),
                        cancellationToken: token
                    )
                );
            }
            catch (RpcException exception)
            {
                await Task.Delay(100, token);
                if (DateTime.UtcNow > until)
                {
                    throw new DemoException($"no node served a read for 30 s: {exception.Status.Detail}");
                }

                await CheckAsync(token);
            }
        }
    }

    /// <summary>A call failed here: look again at once instead of at the next check.</summary>
    public async Task CheckAsync(CancellationToken token)
    {
        foreach (DemoNode node in order)
        {
            if (await IsReadyAsync(node, token))
            {
                current = node;
                return;
            }
        }
    }

    private async Task<bool> IsReadyAsync(DemoNode node, CancellationToken token) =>
        await cluster.StatusAsync(node, TimeSpan.FromMilliseconds(800), token)
            is { Failure: "", Revision: > 0, NoQuorum: false } status
        && status.Role != NodeRoleText.Of(NodeRole.Forming)
        && status.AppliedIndex + 1000 >= status.CommitIndex;
}
