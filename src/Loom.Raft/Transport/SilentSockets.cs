using System.Net.Sockets;
using Loom.Platform;

namespace Loom.Raft.Transport;

/// <summary>Makes the system close a connection whose packets are no longer acknowledged.</summary>
/// <remarks>
/// A network that drops packets reports no error, and TCP doubles its pause before each retry. So an outage of a minute
/// could last up to another minute after the network is back. Closing the connection after the channel's silence limit
/// avoids that, because the channel then dials again.
/// </remarks>
internal static class SilentSockets
{
    /// <summary>
    /// The idle time before the first keep-alive probe, and between two probes, in seconds. It is the smallest possible
    /// value.
    /// </summary>
    private const int ProbeSeconds = 1;

    /// <summary>
    /// Sets the socket to end when the other side has acknowledged nothing, or has had no room for what is sent, for
    /// this many nanoseconds.
    /// </summary>
    public static void EndAfter(Socket socket, long silence)
    {
        // A side that only receives sends nothing that could stay unacknowledged, so it needs keep-alive probes.
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, ProbeSeconds);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, ProbeSeconds);
        socket.SetSocketOption(
            SocketOptionLevel.Tcp,
            SocketOptionName.TcpKeepAliveRetryCount,
            (int)Math.Clamp(silence / 1_000_000_000, 1, 100)
        );
        // Other systems lack this option, or count differently. On them, the long pauses of TCP remain.
        if (NativeCalls.IsLinux)
        {
            (int level, int name) = NativeCalls.TcpUserTimeout;
            socket.SetRawSocketOption(level, name, BitConverter.GetBytes((int)(silence / 1_000_000)));
        }
    }
}
