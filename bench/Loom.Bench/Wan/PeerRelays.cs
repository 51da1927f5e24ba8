using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Threading.Channels;

namespace Loom.Bench.Wan;

/// <summary>
/// The network before the peer ports of three members of etcd, which cannot delay its own messages as Loom can. A member
/// names its peer URL in the first bytes of each connection. So the relay knows the link, and delays it.
/// </summary>
/// <param name="links">Each direction is delayed by half of its round trip.</param>
internal sealed class PeerRelays(Links links) : IDisposable
{
    private const int None = -1;

    private readonly TcpListener[] listeners = [Listen(), Listen(), Listen()];

    /// <summary>Where the other members reach each member.</summary>
    public int[] Ports => [.. listeners.Select(listener => ((IPEndPoint)listener.LocalEndpoint).Port)];

    /// <param name="member">The member whose port of <see cref="Ports"/> is forwarded.</param>
    /// <param name="port">The port on which it listens.</param>
    /// <param name="origin">The member in whose datacenter the callers are, if they do not name themselves as etcd does.</param>
    public void Forward(int member, int port, int? origin = null) => _ = AcceptAsync(member, port, origin);

    public void Dispose() => Array.ForEach(listeners, listener => listener.Dispose());

    private static TcpListener Listen()
    {
        TcpListener listener = new(IPAddress.Loopback, 0);
        listener.Start();
        return listener;
    }

    private async Task AcceptAsync(int member, int port, int? origin)
    {
        while (true)
        {
            _ = RelayAsync(await listeners[member].AcceptSocketAsync(), member, port, origin);
        }
    }

    private async Task RelayAsync(Socket accepted, int member, int port, int? origin)
    {
        using Socket caller = accepted;
        using Socket callee = new(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        caller.NoDelay = true;
        byte[] first = new byte[4096];
        int from = origin
            ?? CallerIn(Encoding.ASCII.GetString(first, 0, await caller.ReceiveAsync(first, SocketFlags.Peek)));
        TimeSpan delay = TimeSpan.FromMilliseconds(from == None ? 0 : links.Between(from, member) / 2.0);
        await callee.ConnectAsync(IPAddress.Loopback, port);
        _ = await Task.WhenAny(CopyAsync(caller, callee, delay), CopyAsync(callee, caller, delay));
    }

    /// <summary>The caller names its own URL before those of other members.</summary>
    private int CallerIn(string request)
    {
        int[] places = [.. Ports.Select(port => request.IndexOf($"http://127.0.0.1:{port}", StringComparison.Ordinal))];
        return Enumerable.Range(0, 3).Where(i => places[i] >= 0).OrderBy(i => places[i]).FirstOrDefault(None);
    }

    private static async Task CopyAsync(Socket from, Socket to, TimeSpan delay)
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
                await held.Writer.WriteAsync((Stopwatch.GetTimestamp(), buffer[..count]));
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
