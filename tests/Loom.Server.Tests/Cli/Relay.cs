using System.Net;
using System.Net.Sockets;

namespace Loom.Server.Tests.Cli;

/// <summary>A second endpoint of a node, which a test can break or freeze while the node goes on.</summary>
internal sealed class Relay : IDisposable
{
    private readonly TcpListener listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource ended = new();
    private readonly IPEndPoint target;
    private long budget = long.MaxValue;
    private volatile bool isFrozen;

    public Relay(string endpoint)
    {
        target = IPEndPoint.Parse(endpoint);
        listener.Start();
        Endpoint = listener.LocalEndpoint.ToString()!;
        _ = AcceptAsync();
    }

    public string Endpoint { get; }

    /// <summary>Closes its connections, and each later one. It keeps its port, so no other test gets it.</summary>
    public void Break() => ended.Cancel();

    /// <summary>Breaks when the node has sent this many more bytes.</summary>
    public void BreakAfter(long bytes) => Interlocked.Exchange(ref budget, bytes);

    /// <summary>Connections stay open, and no byte arrives.</summary>
    public void Freeze() => isFrozen = true;

    public void Dispose()
    {
        Break();
        listener.Dispose();
    }

    private async Task AcceptAsync()
    {
        while (true)
        {
            _ = ServeAsync(await listener.AcceptTcpClientAsync());
        }
    }

    private async Task ServeAsync(TcpClient client)
    {
        using TcpClient near = client,
            far = new() { NoDelay = true };
        near.NoDelay = true;
        await far.ConnectAsync(target, ended.Token);
        await Task.WhenAny(CopyAsync(near, far, counts: false), CopyAsync(far, near, counts: true));
    }

    private async Task CopyAsync(TcpClient from, TcpClient to, bool counts)
    {
        byte[] buffer = new byte[16 * 1024];
        while (await from.GetStream().ReadAsync(buffer, ended.Token) is > 0 and int count)
        {
            if (counts && Interlocked.Add(ref budget, -count) < 0)
            {
                Break();
            }

            if (!isFrozen)
            {
                await to.GetStream().WriteAsync(buffer.AsMemory(0, count), ended.Token);
            }
        }
    }
}
