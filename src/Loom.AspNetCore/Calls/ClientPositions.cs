using System.Globalization;
using Grpc.Core;
using Loom.Client.Translation;
using Loom.Core.Model;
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
    /// <returns>The history in which the call starts, or null if the caller has named no cluster.</returns>
    /// <exception cref="LoomException">MemberFailed, if the caller expects another cluster. Another code, if this
    /// replica cannot tell now.</exception>
    /// <exception cref="RpcException">The cluster has lost what the caller has seen. The trailers have the cluster's
    /// own position.</exception>
    public ValueTask<StoreHistory?> EnterAsync(ServerCallContext context)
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
    /// <exception cref="LoomException">NewEpoch, if this observer has left the history meanwhile.</exception>
    public string? After(StoreHistory history)
    {
        Lineage? own = store.Lineage();
        return history.HasEnded
                ? throw new OutcomeUnknownException(
                    LoomErrorCode.NewEpoch,
                    $"{history.Reason}. That happened during this call. Read the keys again."
                )
            : own is { Cluster: not 0 } ? own.Position.ToString()
            : null;
    }

    private async ValueTask<StoreHistory?> CheckAsync(string cluster, string position)
    {
        StoreHistory history = store.History;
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
            return history;
        }

        // This replica may only be behind the client's last server, so catch up with the cluster and look again.
        await store.ConfirmAsync(CancellationToken.None);
        own = Require(cluster);
        if (own.Contains(seen))
        {
            return history;
        }

        RpcException lost = GrpcErrors.From(new(LoomErrorCode.NewEpoch, HistoryEnd.Why(own.Cluster, own.Cluster)));
        lost.Trailers.Add(CallMetadata.Position, own.Position.ToString());
        throw lost;
    }

    private Lineage Require(string cluster)
    {
        Lineage own = store.Lineage() ?? throw Refusals.ToException(LoomErrorCode.NotInitialized);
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
