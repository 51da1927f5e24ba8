using System.Net;
using System.Net.Sockets;

namespace Loom.Raft.Transport;

/// <summary>Lets one thread wait for many connections, without the thread pool (rule N1).</summary>
internal sealed class SocketPoller : IDisposable
{
    private const int Awake = 0;
    private const int IsSet = 1;
    private const int Sleeping = 2;

    // Only a socket can interrupt a wait for sockets on every system. This one is connected to itself, so it receives
    // from no other.
    private readonly Socket waker = new(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
    private readonly Dictionary<Socket, PolledConnection> reading = [];
    private readonly List<Socket> readable = [];
    private readonly List<Socket> writable = [];
    private int state;

    /// <summary>Creates a poller, which uses one socket of its own.</summary>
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

    /// <summary>Ends the current wait, or else the next one. Any thread may call it.</summary>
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

    /// <summary>
    /// Adds a connection to the next wait. The wait then ends when the connection can send what it holds back, or, if
    /// <paramref name="receives"/> is true, when it has bytes to read.
    /// </summary>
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

    /// <summary>
    /// Waits for the watched connections, and sets <see cref="PolledConnection.IsReadable"/> on those that have bytes.
    /// The timeout is rounded up to milliseconds.
    /// </summary>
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
