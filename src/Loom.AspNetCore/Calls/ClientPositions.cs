using System.Globalization;
using Grpc.Core;
using Loom.Client.Translation;
using Loom.Raft.Model;
using Microsoft.Extensions.Primitives;

namespace Loom.AspNetCore.Calls;

/// <summary>
/// Makes sure that a call of Loom.Client is served only by a replica that has all that the client has seen (rule H1).
/// </summary>
/// <remarks>Another cluster may have taken the address, or stand behind the same load balancer, and a restored cluster
/// may lack writes that the client has seen. So each call names its cluster and the newest log position that the client
/// has seen, and each response tells the position that it covers. etcd's clients name no cluster, and are not
/// checked.</remarks>
internal sealed class ClientPositions(ILoomReplica store)
{
    /// <summary>
    /// Checks, before a call runs, that this replica belongs to the cluster that the call's headers name, and has the
    /// newest log position that the client has seen.
    /// </summary>
    /// <returns>False if the caller has named no cluster, so that it needs no position.</returns>
    /// <exception cref="LoomException">MemberFailed, if the caller expects another cluster. Another code, if this
    /// replica cannot tell now.</exception>
    /// <exception cref="RpcException">The cluster has lost what the caller has seen. The trailers have the cluster's
    /// own position.</exception>
    public ValueTask<bool> EnterAsync(ServerCallContext context)
    {
        IHeaderDictionary headers = context.GetHttpContext().Request.Headers;
        return headers.TryGetValue(CallMetadata.Cluster, out StringValues cluster)
            ? CheckAsync(cluster.ToString(), headers[CallMetadata.Position].ToString())
            : default;
    }

    /// <summary>
    /// Returns this replica's log position after a read or a write has completed, which the client sends with its later
    /// calls so that lost writes are noticed. Returns null if there is none to send.
    /// </summary>
    public string? After() => store.Lineage() is { Cluster: not 0 } own ? own.Position.ToString() : null;

    private async ValueTask<bool> CheckAsync(string cluster, string position)
    {
        Lineage own = Require(cluster);
        HistoryPosition seen =
            position.Length == 0
                ? default
                : HistoryPosition.Parse(position)
                    ?? throw new LoomException(
                        LoomErrorCode.InvalidRequest,
                        $"The metadata {CallMetadata.Position} holds no position. Nothing was applied."
                    );
        if (own.Contains(seen))
        {
            return true;
        }

        // This replica may only be behind the client's last server, so catch up with the cluster and look again.
        await store.ConfirmAsync(CancellationToken.None);
        own = Require(cluster);
        if (own.Contains(seen))
        {
            return true;
        }

        string why =
            $"The cluster {own.Cluster:x} has lost entries that it had committed: its members run on older copies of their disks";
        RpcException lost = GrpcErrors.From(new(LoomErrorCode.NewEpoch, why));
        lost.Trailers.Add(CallMetadata.Position, own.Position.ToString());
        throw lost;
    }

    private Lineage Require(string cluster)
    {
        Lineage own = store.Lineage();
        return
            ulong.TryParse(cluster, NumberStyles.HexNumber, CultureInfo.InvariantCulture, out ulong id)
            && id == (own.Cluster == 0 ? store.Status.Raft.ClusterId : own.Cluster)
            ? own
            : throw new LoomException(
                LoomErrorCode.MemberFailed,
                "This server is not in the cluster that the client means. Nothing was applied. Check the client's endpoints."
            );
    }
}
