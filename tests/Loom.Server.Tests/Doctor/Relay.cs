using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;

namespace Loom.Server.Tests.Doctor;

/// <summary>The network before one member's peer port. It delays what arrives, or drops the connections of one member.</summary>
internal sealed class Relay : IDisposable
{
    private readonly TcpListener listener;
    private readonly CancellationTokenSource closing = new();
    private readonly int target;
    private volatile byte[]? blocked;
    private volatile int delayMilliseconds;

    public Relay(int port, int target)
    {
        this.target = target;
        listener = new TcpListener(IPAddress.Loopback, port);
        listener.Start();
        _ = AcceptAsync(closing.Token);
    }

    public void Delay(int milliseconds) => delayMilliseconds = milliseconds;

    /// <summary>A member's first frame has its own id, and then that of the member it dials.</summary>
    public void Block(ulong from, ulong to)
    {
        byte[] ids = new byte[2 * sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(ids, from);
        BinaryPrimitives.WriteUInt64LittleEndian(ids.AsSpan(sizeof(ulong)), to);
        blocked = ids;
    }

    public void Unblock() => blocked = null;

    public void Dispose()
    {
        closing.Cancel();
        listener.Dispose();
        closing.Dispose();
    }

    private async Task AcceptAsync(CancellationToken stop)
    {
        while (true)
        {
            _ = ServeAsync(await listener.AcceptSocketAsync(stop), stop);
        }
    }

    private async Task ServeAsync(Socket caller, CancellationToken stop)
    {
        using Socket near = caller;
        using Socket far = new(SocketType.Stream, ProtocolType.Tcp);
        near.NoDelay = far.NoDelay = true;
        await far.ConnectAsync(IPAddress.Loopback, target, stop);
        await using NetworkStream from = new(near);
        await using NetworkStream to = new(far);
        await Task.WhenAny(CarryAsync(from, to, stop), to.CopyToAsync(from, stop));
    }

    private async Task CarryAsync(Stream from, Stream to, CancellationToken stop)
    {
        byte[] buffer = new byte[64 * 1024];
        List<byte> greeting = [];
        while (await from.ReadAsync(buffer, stop) is > 0 and int count)
        {
            greeting.AddRange(buffer.Take(Math.Min(count, 128 - greeting.Count)));
            if (blocked is { } ids && greeting.ToArray().AsSpan().IndexOf(ids) >= 0)
            {
                return;
            }

            await Task.Delay(delayMilliseconds, stop);
            await to.WriteAsync(buffer.AsMemory(0, count), stop);
        }
    }
}
