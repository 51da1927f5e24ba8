using System.Net;
using System.Net.Sockets;

namespace Loom.Raft.Transport;

/// <summary>Lets one thread wait for many connections, without the thread pool (N1).</summary>
internal sealed class SocketPoller : IDisposable
{
    private const int Awake = 0;
    private const int IsSet = 1;
    private const int Sleeping = 2;

    // Only a socket can end a wait for sockets on every system. This one is connected to itself, and hears no other.
    private readonly Socket waker = new(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
    private readonly Dictionary<Socket, PolledConnection> reading = [];
    private readonly List<Socket> readable = [];
    private readonly List<Socket> writable = [];
    private int state;

    /// <exception cref="SocketException">The process has no descriptor left.</exception>
    public SocketPoller()
    {
        try
        {
            waker.Bind(new IPEndPoint(IPAddress.Loopback, 0));
            waker.Connect(waker.LocalEndPoint!);
            waker.Blocking = false;
        }
        catch
        {
            waker.Dispose();
            throw;
        }
    }

    /// <summary>Any thread. Ends the wait, now or the next one.</summary>
    public void Wake()
    {
        try
        {
            if (Interlocked.Exchange(ref state, IsSet) == Sleeping)
            {
                _ = waker.Send([0], SocketFlags.None, out _);
            }
        }
        catch (ObjectDisposedException)
        {
            // The waiting thread has ended.
        }
    }

    /// <summary>The next wait also ends when the connection has bytes, or has space for those that it holds back.</summary>
    public void Watch(PolledConnection connection, bool receives)
    {
        if (receives)
        {
            reading.Add(connection.Socket, connection);
            readable.Add(connection.Socket);
        }

        if (!connection.IsIdle)
        {
            writable.Add(connection.Socket);
        }
    }

    /// <summary>Sets <see cref="PolledConnection.IsReadable"/>. The system rounds the time up to milliseconds.</summary>
    public void Wait(long nanoseconds)
    {
        bool sleeps = nanoseconds > 0 && Interlocked.CompareExchange(ref state, Sleeping, Awake) == Awake;
        try
        {
            Span<byte> unused = stackalloc byte[1];
            readable.Add(waker);
            Socket.Select(readable, writable, null, sleeps ? (int)((nanoseconds + 999_999) / 1_000_000) * 1000 : 0);
            foreach (Socket socket in readable)
            {
                if (socket == waker)
                {
                    _ = waker.Receive(unused, SocketFlags.None, out _);
                }
                else
                {
                    reading[socket].IsReadable = true;
                }
            }
        }
        finally
        {
            _ = Interlocked.Exchange(ref state, Awake);
            reading.Clear();
            readable.Clear();
            writable.Clear();
        }
    }

    public void Dispose() => waker.Dispose();
}
