using System.Net;
using System.Net.Sockets;
using Loom.Platform;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;

namespace Loom.Server.Hosting;

/// <summary>Configures TCP to close the connections of clients that have vanished or stopped reading.</summary>
/// <remarks>
/// <para>The keepalive probes use Go's times, as in etcd, so a client whose machine has vanished is found within three
/// minutes. HTTP/2 has its own pings (<c>--grpc-keepalive-interval</c>), but a quiet watch through the JSON gateway has
/// nothing else.</para>
/// <para>A client that is alive but reads nothing also loses its connection, because its unsent responses take up
/// memory of this node.</para>
/// </remarks>
internal static class TcpKeepAlive
{
    private const int IdleSeconds = 15;
    private const int IntervalSeconds = 15;
    private const int Probes = 9;

    /// <summary>Creates a bound socket with these options. The sockets that it accepts inherit them.</summary>
    /// <param name="endpoint">Where to listen.</param>
    /// <param name="timeout">How long a client may read nothing of what is sent to it.</param>
    public static Socket Listen(EndPoint endpoint, TimeSpan timeout)
    {
        Socket socket = SocketTransportOptions.CreateDefaultBoundListenSocket(endpoint);
        if (endpoint is UnixDomainSocketEndPoint)
        {
            // A Unix socket needs no probes, because the kernel closes its connections when their process ends.
            return socket;
        }

        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, IdleSeconds);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, IntervalSeconds);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, Probes);
        if (NativeCalls.IsLinux)
        {
            // How long data may wait for an acknowledgement, or for room in the client's window.
            (int level, int name) = NativeCalls.TcpUserTimeout;
            socket.SetRawSocketOption(level, name, BitConverter.GetBytes((int)timeout.TotalMilliseconds));
        }

        return socket;
    }
}
