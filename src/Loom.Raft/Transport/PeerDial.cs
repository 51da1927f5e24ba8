using System.Net;
using System.Net.Sockets;
using Loom.Platform;

namespace Loom.Raft.Transport;

/// <summary>Dials a peer and hangs up.</summary>
internal static class PeerDial
{
    /// <summary>
    /// Tries the peer's URLs, resolved anew, one after the other: the first connection that works. "Refused" is thrown
    /// only if every address refuses. A name may also stand for an address without a listener, and that does not prove
    /// a death (E2).
    /// </summary>
    /// <exception cref="SocketException">No address could be reached.</exception>
    public static (Socket Socket, PeerAddress At) Connect(IReadOnlyList<string> urls, long limit, Action<Socket> adopt)
    {
        SocketException? failure = null;
        foreach (string url in urls)
        {
            PeerAddress address = PeerAddress.Parse(url);
            foreach (IPEndPoint endPoint in address.Resolve())
            {
                Socket socket = new(endPoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp)
                {
                    NoDelay = true,
                    // On Linux the send timeout bounds connect too, which has none of its own.
                    SendTimeout = (int)(limit / 1_000_000),
                };
                try
                {
                    adopt(socket);
                    Connect(socket, endPoint, limit);
                    return (socket, address);
                }
                catch (SocketException e)
                {
                    if (failure is null || failure.SocketErrorCode == SocketError.ConnectionRefused)
                    {
                        failure = e;
                    }
                    socket.Dispose();
                }
                catch
                {
                    socket.Dispose();
                    throw;
                }
            }
        }
        throw failure ?? new SocketException((int)SocketError.HostNotFound);
    }

    /// <summary>
    /// Ends a connection at once: a thread that is blocked in it wakes up. Null and ended connections are allowed.
    /// </summary>
    public static void HangUp(Socket? socket)
    {
        if (socket is null)
        {
            return;
        }
        try
        {
            socket.Shutdown(SocketShutdown.Both);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // It was not connected any more, or never.
        }
        socket.Dispose();
    }

    private static void Connect(Socket socket, IPEndPoint endPoint, long limit)
    {
        if (NativeCalls.IsLinux)
        {
            socket.Connect(endPoint);
            return;
        }

        // Other systems would wait up to 75 s for an address that does not respond.
        socket.Blocking = false;
        try
        {
            socket.Connect(endPoint);
        }
        catch (SocketException e) when (e.SocketErrorCode is SocketError.WouldBlock or SocketError.InProgress)
        {
            // Windows reports a refusal only in the list of errors.
            List<Socket> connected = [socket],
                failed = [socket];
            Socket.Select(null, connected, failed, TimeSpan.FromTicks(limit / 100));
            int error =
                connected.Count + failed.Count == 0
                    ? (int)SocketError.TimedOut
                    : (int)socket.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.Error)!;
            if (error != 0 || !socket.Connected)
            {
                throw new SocketException(error != 0 ? error : (int)SocketError.NotConnected);
            }
        }
        socket.Blocking = true;
    }
}
