using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Runtime.CompilerServices;

namespace Loom.Client.Connections;

/// <summary>
/// A socket stream that reports each completed read. The response to a ping may wait behind a large response, so any
/// bytes that arrive count as proof that the server is alive.
/// </summary>
internal sealed class HeardStream(Socket socket, Action heard) : NetworkStream(socket, ownsSocket: true)
{
    /// <summary>Returns a handler of HTTP whose connections come from <paramref name="connect"/>.</summary>
    public static SocketsHttpHandler Handler(
        SslClientAuthenticationOptions tls,
        Func<CancellationToken, ValueTask<Stream>> connect
    ) =>
        new()
        {
            // The traffic of a database must not go through the machine's HTTP proxy.
            UseProxy = false,
            UseCookies = false,
            AllowAutoRedirect = false,
            SslOptions = tls,
            ConnectCallback = (_, token) => connect(token),
        };

    public static async ValueTask<Stream> ConnectAsync(EndPoint address, Action heard, CancellationToken token)
    {
        Socket socket =
            address is IPEndPoint
                ? new(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true }
                : new(address.AddressFamily, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            await socket.ConnectAsync(address, token).ConfigureAwait(false);
            return new HeardStream(socket, heard);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        int count = await base.ReadAsync(buffer, cancellationToken).ConfigureAwait(false);
        heard();
        return count;
    }
}
