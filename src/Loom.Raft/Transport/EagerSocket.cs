using System.Net.Sockets;
using Loom.Platform;

namespace Loom.Raft.Transport;

/// <summary>
/// Gives a blocking socket as much as it takes at once. .NET has no such call for a socket that others use blocking.
/// </summary>
internal static class EagerSocket
{
    private const int DoNotWait = 0x40;
    private const int NoSignal = 0x4000;

    public static bool IsSupported => NativeCalls.IsLinux;

    /// <summary>
    /// Returns how many bytes it took. 0: none now, or the connection is broken. An ordinary write tells which.
    /// </summary>
    public static int Send(Socket socket, ReadOnlySpan<byte> bytes)
    {
        try
        {
            return (int)Math.Max(0, NativeCalls.Send(socket.SafeHandle, bytes, DoNotWait | NoSignal));
        }
        catch (ObjectDisposedException)
        {
            return 0;
        }
    }
}
