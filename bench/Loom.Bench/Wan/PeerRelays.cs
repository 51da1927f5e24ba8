using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Threading.Channels;

namespace Loom.Bench.Wan;

/// <summary>
/// The network before the peer ports of three members. etcd and Loom both name the caller's peer URL in the first bytes
/// of each connection. So the relay knows the link, and can delay it, count its traffic, or cut it.
/// </summary>
/// <param name="links">Each direction is delayed by half of its round trip; null: the members hold their own frames.</param>
internal sealed class PeerRelays(Links? links = null) : IDisposable
{
    private const int None = -1;

    private readonly TcpListener[] listeners = [Listen(), Listen(), Listen()];
    private readonly TaskCompletionSource disposed = new();
    private readonly (long Packets, long Bytes)[] traffic = new (long, long)[3];
    private volatile int cutOff = None;
    private volatile bool hasUnknownCaller;

    /// <summary>Where the other members reach each member.</summary>
    public int[] Ports => [.. listeners.Select(listener => ((IPEndPoint)listener.LocalEndpoint).Port)];

    public void Forward(int member, int port) => _ = AcceptAsync(member, port);

    /// <summary>From now on nothing reaches this member or comes from it, not even the end of a connection.</summary>
    public void CutOff(int member) => cutOff = member;

    /// <summary>What a member has sent and received so far. A packet is what one read of the relay's socket returned.</summary>
    public (long Packets, long Bytes) TrafficOf(int member)
    {
        lock (traffic)
        {
            return traffic[member];
        }
    }

    /// <summary>A connection whose caller is unknown would escape a cut and a count.</summary>
    public void RequireKnownCallers()
    {
        if (hasUnknownCaller)
        {
            throw new InvalidOperationException("A connection did not name its caller, so the figures would be wrong.");
        }
    }

    public void Dispose()
    {
        Array.ForEach(listeners, listener => listener.Dispose());
        disposed.TrySetResult();
    }

    private static TcpListener Listen()
    {
        TcpListener listener = new(IPAddress.Loopback, 0);
        listener.Start();
        return listener;
    }

    private async Task AcceptAsync(int member, int port)
    {
        while (true)
        {
            _ = RelayAsync(await listeners[member].AcceptSocketAsync(), member, port);
        }
    }

    private async Task RelayAsync(Socket accepted, int member, int port)
    {
        using Socket caller = accepted;
        using Socket callee = new(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        caller.NoDelay = true;
        byte[] first = new byte[4096];
        int from = CallerIn(Encoding.ASCII.GetString(first, 0, await caller.ReceiveAsync(first, SocketFlags.Peek)));
        int[] ends = from == None ? [member] : [from, member];
        TimeSpan delay = TimeSpan.FromMilliseconds(from == None ? 0 : (links?.Between(from, member) ?? 0) / 2.0);
        await callee.ConnectAsync(IPAddress.Loopback, port);
        _ = await Task.WhenAny(CopyAsync(caller, callee, ends, delay), CopyAsync(callee, caller, ends, delay));
        if (ends.Contains(cutOff))
        {
            await disposed.Task;
        }
    }

    /// <summary>The caller names its own URL before those of other members.</summary>
    private int CallerIn(string request)
    {
        int[] places = [.. Ports.Select(port => request.IndexOf($"http://127.0.0.1:{port}", StringComparison.Ordinal))];
        int caller = Enumerable.Range(0, 3).Where(i => places[i] >= 0).OrderBy(i => places[i]).FirstOrDefault(None);
        if (caller == None && request.Length > 0)
        {
            hasUnknownCaller = true;
        }

        return caller;
    }

    private void Count(int[] ends, int bytes)
    {
        lock (traffic)
        {
            foreach (int member in ends)
            {
                traffic[member] = (traffic[member].Packets + 1, traffic[member].Bytes + bytes);
            }
        }
    }

    private async Task CopyAsync(Socket from, Socket to, int[] ends, TimeSpan delay)
    {
        Channel<(long At, byte[] Bytes)> held = Channel.CreateBounded<(long, byte[])>(4096);
        Task sending = Task.Factory.StartNew(
            () => Send(held.Reader, to, delay),
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );
        try
        {
            byte[] buffer = new byte[64 << 10];
            while (await from.ReceiveAsync(buffer) is > 0 and int count)
            {
                Count(ends, count);
                if (!ends.Contains(cutOff))
                {
                    await held.Writer.WriteAsync((Stopwatch.GetTimestamp(), buffer[..count]));
                }
            }
        }
        finally
        {
            held.Writer.Complete();
        }

        await sending;
    }

    /// <summary>On a thread of its own: the timers of tasks are several ms late, which would count against etcd.</summary>
    private static void Send(ChannelReader<(long At, byte[] Bytes)> held, Socket to, TimeSpan delay)
    {
        foreach ((long at, byte[] bytes) in held.ReadAllAsync().ToBlockingEnumerable())
        {
            Thread.Sleep(Math.Max(0, (int)Math.Round((delay - Stopwatch.GetElapsedTime(at)).TotalMilliseconds)));
            to.Send(bytes);
        }
    }
}
