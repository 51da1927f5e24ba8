using System.Net;
using System.Net.Sockets;
using Loom.Platform;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;

namespace Loom.Server.Hosting;

/// <summary>
/// TCP's own probes on connections of clients, with Go's times, as etcd has them: a client whose machine has gone
/// without a word is found within three minutes. HTTP/2 has pings of its own (<c>--grpc-keepalive-interval</c>); a
/// quiet watch through the JSON gateway has nothing else. A client that is there but takes nothing of what is sent
/// loses its connection, too: its responses are memory of this node.
/// </summary>
internal static class TcpKeepAlive
{
    private const int IdleSeconds = 15;
    private const int IntervalSeconds = 15;
    private const int Probes = 9;

    /// <summary>Accepted sockets take the options of the one that listens.</summary>
    /// <param name="endpoint">Where to listen.</param>
    /// <param name="timeout">How long a client may take nothing of what is sent.</param>
    public static Socket Listen(EndPoint endpoint, TimeSpan timeout)
    {
        Socket socket = SocketTransportOptions.CreateDefaultBoundListenSocket(endpoint);
        if (endpoint is UnixDomainSocketEndPoint)
        {
            // The kernel closes its connections with their processes.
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
