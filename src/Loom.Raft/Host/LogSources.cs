using Loom.Raft.Log;
using Loom.Raft.Rpc;
using Loom.Raft.Transport;

namespace Loom.Raft.Host;

/// <summary>The logs of the other members, as sources of entries that are damaged here (L11). A call blocks its thread.</summary>
internal static class LogSources
{
    /// <summary>Null: the member did not respond.</summary>
    public static LogCopies? Call(
        PeerTransport transport,
        MemberId member,
        WantedEntries wanted,
        CancellationToken cancellationToken
    )
    {
        if (!transport.IsUp(member, ChannelKind.Control))
        {
            return null;
        }

        using CancellationTokenSource timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(RpcRequest.MaxTimeout);
        using RpcConnection connection = new(member, transport.NewRpcDialler());
        RpcResponse response = connection.Call(
            new(LogCopies.Topic, wanted.Encode(), RpcRequest.MaxTimeout),
            timeout.Token
        );
        return response.Problem is null ? LogCopies.Decode(response.Bytes.Span) : null;
    }
}
