using System.Net;
using System.Net.Sockets;
using Loom.Platform;

namespace Loom.Raft.Transport;

/// <summary>Opens and closes TCP connections to peers.</summary>
internal static class PeerDial
{
    /// <summary>
    /// Resolves the peer's URLs, tries each address in turn, and returns the first connection that succeeds.
    /// </summary>
    /// <remarks>
    /// The error is "connection refused" only if every address refuses. A name may also resolve to an address without a
    /// listener, and a refusal there does not prove that the peer is dead (rule E2).
    /// </remarks>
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
                    // On Linux the send timeout also limits connect, which has no timeout of its own.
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
    /// Closes a connection at once, which wakes a thread that is blocked on it. The socket may be null or already
    /// closed.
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
            // The socket was not connected.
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
