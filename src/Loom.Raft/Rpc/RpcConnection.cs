using System.Net.Sockets;
using Loom.Platform;
using Loom.Raft.Transport;

namespace Loom.Raft.Rpc;

/// <summary>
/// One RPC connection to one peer, which is opened on first use. It carries one request at a time, and blocks the
/// calling thread.
/// </summary>
internal sealed class RpcConnection(MemberId peer, BulkDialler dialler) : IDisposable
{
    private BulkConnection? connection;

    /// <summary>
    /// Sends a request, and returns the response or the reason why there is none. It never throws. Cancelling the token
    /// closes the connection, so that a late response cannot be mistaken for that of the next request.
    /// </summary>
    public RpcResponse Call(RpcRequest request, CancellationToken cancellationToken)
    {
        using CancellationTokenRegistration hangUp = cancellationToken.Register(dialler.HangUp);
        bool wasKept = connection is not null;
        RpcResponse reply = TryOnce(request, cancellationToken);

        // Retry once if a reused connection has failed, because the peer may have restarted since the last request.
        return connection is null && wasKept ? TryOnce(request, cancellationToken) : reply;
    }

    /// <summary>Sends a request, and waits for its response.</summary>
    public static RpcResponse Exchange(BulkConnection connection, RpcRequest request)
    {
        long sent = MonotonicClock.Nanoseconds;
        request.Encode(connection.Begin());
        connection.Send(FrameKind.RpcRequest);
        (FrameKind kind, ReadOnlyMemory<byte> body) = connection.Receive(RpcResponse.MaxWireBytes);
        return kind == FrameKind.RpcResponse
            ? RpcResponse.Decode(body.Span) with
            {
                RoundTrip = TimeSpan.FromTicks((MonotonicClock.Nanoseconds - sent) / 100),
            }
            : throw new WireException($"{kind} where a reply belongs");
    }

    public void Dispose()
    {
        connection?.Dispose();
        connection = null;
    }

    private RpcResponse TryOnce(RpcRequest request, CancellationToken cancellationToken)
    {
        try
        {
            cancellationToken.ThrowIfCancellationRequested();
            connection ??= dialler.Dial(peer);
            cancellationToken.ThrowIfCancellationRequested();
            return Exchange(connection, request);
        }
        catch (Exception e)
        {
            Dispose();
            return cancellationToken.IsCancellationRequested ? RpcResponse.Late : RpcResponse.None(Describe(e));
        }
    }

    private static string Describe(Exception e) =>
        e switch
        {
            SocketException => $"cannot be reached: {e.Message}",
            _ => $"did not answer: {e.Message}",
        };
}
