using System.Net.Sockets;
using Loom.Platform;

namespace Loom.Raft.Transport;

/// <summary>
/// Sends on a blocking socket without blocking. .NET has no such call for a socket that other threads use in blocking
/// mode.
/// </summary>
internal static class EagerSocket
{
    private const int DoNotWait = 0x40;
    private const int NoSignal = 0x4000;

    public static bool IsSupported => NativeCalls.IsLinux;

    /// <summary>
    /// Sends as many bytes as the socket accepts at once, and returns their number. It returns 0 both if the socket is
    /// full and if the connection is broken. An ordinary write tells the two apart.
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
