using System.Net;
using System.Net.Sockets;

namespace Loom.TestSupport;

/// <summary>
/// Free loopback ports, none given twice by this process. They lie below the range from which the kernel takes ports
/// for outgoing connections (32768 on, unless an operator moved it), which would otherwise take one between the look
/// and the use, or while a process that is killed and started again leaves it for a moment.
/// </summary>
/// <remarks>
/// Several test processes run at a time, and each leaves its ports now and then. So each has a block of its own, which
/// it holds by listening at its first port.
/// </remarks>
internal static class FreePorts
{
    private const int Lowest = 10_000;
    private const int Blocks = 22;
    private const int BlockSize = 1_000;

    // The only "bad port" of the Fetch standard in these blocks. A browser does not connect to it.
    private const int RefusedByBrowsers = 10_080;

    private static readonly Lock Gate = new();
    private static readonly List<TcpListener> Held = [];
    private static int last;

    public static int Take() => Take(1)[0];

    public static int[] Take(int count)
    {
        lock (Gate)
        {
            return [.. Enumerable.Range(0, count).Select(_ => Next())];
        }
    }

    private static int Next()
    {
        for (int tries = 0; tries < Blocks * BlockSize; tries++)
        {
            if (last % BlockSize is 0 or BlockSize - 1)
            {
                TakeBlock();
            }

            last++;
            if (last != RefusedByBrowsers && TryListen(last) is { } free)
            {
                free.Dispose();
                return last;
            }
        }

        throw new InvalidOperationException($"no free port from {Lowest} on");
    }

    private static void TakeBlock()
    {
        int first = Random.Shared.Next(Blocks);
        for (int i = 0; i < Blocks; i++)
        {
            if (TryListen(Lowest + ((first + i) % Blocks * BlockSize)) is { } mine)
            {
                Held.Add(mine);
                last = ((IPEndPoint)mine.LocalEndpoint).Port;
                return;
            }
        }

        throw new InvalidOperationException($"all ports from {Lowest} on belong to other test processes");
    }

    private static TcpListener? TryListen(int port)
    {
        TcpListener listener = new(IPAddress.Loopback, port);
        try
        {
            listener.Start();
            return listener;
        }
        catch (SocketException)
        {
            listener.Dispose();
            return null;
        }
    }
}
