using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;

namespace Loom.TestSupport;

/// <summary>The network before one port of a node. A test can break, freeze or delay it while the node goes on.</summary>
internal sealed class Relay : IDisposable
{
    private readonly TcpListener listener;
    private readonly CancellationTokenSource ended = new();
    private readonly IPEndPoint target;
    private long budget = long.MaxValue;
    private long untilFrozen = long.MaxValue;
    private long bytesPerConnection = long.MaxValue;
    private volatile bool isFrozen;
    private volatile byte[]? blocked;
    private volatile byte[]? unanswered;
    private volatile byte[]? narrow;
    private volatile int rate = int.MaxValue;
    private volatile TcpClient? muted;
    private volatile int delayMilliseconds;
    private volatile Func<byte[], bool>? held;
    private volatile bool isHolding;

    /// <param name="endpoint">Where the node listens.</param>
    /// <param name="port">Where the relay listens; 0: any free port.</param>
    public Relay(string endpoint, int port = 0)
    {
        listener = new TcpListener(IPAddress.Loopback, port);
        target = IPEndPoint.Parse(endpoint);
        listener.Start();
        Endpoint = listener.LocalEndpoint.ToString()!;
        _ = AcceptAsync();
    }

    public string Endpoint { get; }

    /// <summary>Closes its connections, and each later one. It keeps its port, so no other test gets it.</summary>
    public void Break() => ended.Cancel();

    public bool IsFrozen => isFrozen;

    /// <summary>Freezes when the node has received this many more bytes.</summary>
    public void FreezeAfter(long bytes) => Interlocked.Exchange(ref untilFrozen, bytes);

    /// <summary>The node gets the next request that holds these bytes. From then on, its connection carries no response.</summary>
    public void MuteBehind(byte[] part) => unanswered = part;

    public bool HasMuted => muted is not null;

    /// <summary>New connections work again. Those that were frozen have lost bytes.</summary>
    public void Thaw()
    {
        FreezeAfter(long.MaxValue);
        isFrozen = false;
    }

    /// <summary>Breaks when the node has sent this many more bytes.</summary>
    public void BreakAfter(long bytes) => Interlocked.Exchange(ref budget, bytes);

    /// <summary>Closes each connection on which the node has sent this many bytes. New connections work.</summary>
    public void DropEachAfter(long bytes) => Interlocked.Exchange(ref bytesPerConnection, bytes);

    /// <summary>Connections stay open, and no byte arrives.</summary>
    public void Freeze() => isFrozen = true;

    /// <summary>Acts like a partition: connections carry nothing for now, and lose no byte, because TCP would repeat it.</summary>
    /// <param name="chooses">Gets the first bytes that the node was sent on a connection. Null ends the partition.</param>
    public void Hold(Func<byte[], bool>? chooses)
    {
        isHolding = false;
        held = chooses;
    }

    /// <summary>Whether the last <see cref="Hold"/> has stopped any bytes.</summary>
    public bool IsHolding => isHolding;

    /// <summary>Delays what the node receives.</summary>
    public void Delay(int milliseconds) => delayMilliseconds = milliseconds;

    /// <summary>Drops the connections of one member. Its first frame has its own id, and then that of the member it dials.</summary>
    public void Block(ulong from, ulong to)
    {
        byte[] ids = new byte[2 * sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(ids, from);
        BinaryPrimitives.WriteUInt64LittleEndian(ids.AsSpan(sizeof(ulong)), to);
        blocked = ids;
    }

    /// <summary>
    /// Acts like a way with a wrong MTU for the connections of this member, or of none for 0. A connection carries nothing
    /// more to the node once it has tried to send over 1,300 bytes at once.
    /// </summary>
    public void DropLargePacketsOf(ulong member) => narrow = member == 0 ? null : BitConverter.GetBytes(member);

    /// <summary>Limits each connection to so many bytes a second, in both directions.</summary>
    public void Throttle(int bytesPerSecond) => rate = bytesPerSecond;

    public void Unblock() => blocked = null;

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
        Greeting greeting = new();
        await Task.WhenAny(
            CopyAsync(near, far, greeting, isFromNode: false),
            CopyAsync(far, near, greeting, isFromNode: true)
        );
    }

    private async Task CopyAsync(TcpClient from, TcpClient to, Greeting greeting, bool isFromNode)
    {
        byte[] buffer = new byte[16 * 1024];
        long carried = 0;
        while (await from.GetStream().ReadAsync(buffer, ended.Token) is > 0 and int count)
        {
            carried += count;
            if (isFromNode && carried > Interlocked.Read(ref bytesPerConnection))
            {
                return;
            }

            if (isFromNode && Interlocked.Add(ref budget, -count) < 0)
            {
                Break();
            }

            if (!isFromNode)
            {
                if (Interlocked.Add(ref untilFrozen, -count) < 0)
                {
                    Freeze();
                }

                greeting.Add(buffer.AsSpan(0, count));
                if (blocked is { } ids && greeting.Bytes.AsSpan().IndexOf(ids) >= 0)
                {
                    return;
                }

                if (count > 1300 && narrow is { } member && greeting.Bytes.AsSpan().IndexOf(member) >= 0)
                {
                    // TCP would repeat the packet until it passes, so the bytes behind it wait too.
                    while (narrow is not null)
                    {
                        await Task.Delay(50, ended.Token);
                    }
                }

                if (unanswered is { } part && buffer.AsSpan(0, count).IndexOf(part) >= 0)
                {
                    (unanswered, muted) = (null, from);
                }

                await Task.Delay(delayMilliseconds, ended.Token);
            }

            while (held?.Invoke(greeting.Bytes) == true)
            {
                isHolding = true;
                await Task.Delay(20, ended.Token);
            }

            await Task.Delay((int)(count * 1000L / rate), ended.Token);
            if (!isFrozen && to != muted)
            {
                await to.GetStream().WriteAsync(buffer.AsMemory(0, count), ended.Token);
            }
        }
    }

    /// <summary>The first bytes that the node was sent on a connection. They say who calls.</summary>
    private sealed class Greeting
    {
        private const int MaxBytes = 128;

        public byte[] Bytes { get; private set; } = [];

        public void Add(ReadOnlySpan<byte> sent)
        {
            if (Bytes.Length < MaxBytes)
            {
                Bytes = [.. Bytes, .. sent[..Math.Min(sent.Length, MaxBytes - Bytes.Length)]];
            }
        }
    }
}
