using Loom.Raft.Log;
using Loom.Raft.Rpc;
using Loom.Raft.Transport;

namespace Loom.Raft.Host;

/// <summary>Fetches entries that are damaged here from the logs of other members (rule L11).</summary>
internal static class LogSources
{
    /// <summary>Asks one member for entries, and blocks until it responds. Returns null if it does not.</summary>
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
