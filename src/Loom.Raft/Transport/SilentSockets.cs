using System.Net.Sockets;
using Loom.Platform;

namespace Loom.Raft.Transport;

/// <summary>
/// Ends a connection whose packets are not acknowledged any more. A network that drops them says nothing, and TCP waits
/// twice as long before each new try: a cut of a minute would go on for up to another one after its end. So the system
/// closes the connection after the channel's silence limit, and the channel is dialled anew.
/// </summary>
internal static class SilentSockets
{
    /// <summary>
    /// The first probe of an idle connection, and the pause between two, in seconds: the shortest that there are.
    /// </summary>
    private const int ProbeSeconds = 1;

    /// <summary>
    /// From now on the connection ends when the other side's system has acknowledged nothing for so long (ns), or has
    /// had no room for what is sent.
    /// </summary>
    public static void EndAfter(Socket socket, long silence)
    {
        // A side that only receives has nothing that could stay unacknowledged: it probes.
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, ProbeSeconds);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, ProbeSeconds);
        socket.SetSocketOption(
            SocketOptionLevel.Tcp,
            SocketOptionName.TcpKeepAliveRetryCount,
            (int)Math.Clamp(silence / 1_000_000_000, 1, 100)
        );
        // Other systems have no such option, or count otherwise: there the pauses of TCP remain.
        if (NativeCalls.IsLinux)
        {
            (int level, int name) = NativeCalls.TcpUserTimeout;
            socket.SetRawSocketOption(level, name, BitConverter.GetBytes((int)(silence / 1_000_000)));
        }
    }
}
