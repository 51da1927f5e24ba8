using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Threading.Channels;

namespace Loom.Bench.Wan;

/// <summary>
/// The WAN before the peer ports of etcd, which cannot hold its own frames. A member names its peer URL in the first
/// request of each connection. So the relay knows the link, and delays each direction by half of its round trip.
/// </summary>
internal sealed class EtcdLinks(Links links) : IDisposable
{
    private readonly TcpListener[] listeners = [Listen(), Listen(), Listen()];

    /// <summary>Where the other members reach each member.</summary>
    public int[] Ports => [.. listeners.Select(listener => ((IPEndPoint)listener.LocalEndpoint).Port)];

    public void Forward(int member, int port) => _ = AcceptAsync(member, port);

    public void Dispose() => Array.ForEach(listeners, listener => listener.Dispose());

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
        string request = Encoding.ASCII.GetString(first, 0, await caller.ReceiveAsync(first, SocketFlags.Peek));
        int from = Array.FindIndex(Ports, peer =>
            request.Contains($"X-Peerurls: http://127.0.0.1:{peer}", StringComparison.OrdinalIgnoreCase)
        );
        TimeSpan delay = TimeSpan.FromMilliseconds(from < 0 ? 0 : links.Between(from, member) / 2.0);
        await callee.ConnectAsync(IPAddress.Loopback, port);
        _ = await Task.WhenAny(CopyAsync(caller, callee, delay), CopyAsync(callee, caller, delay));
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
