using System.Net.Sockets;
using Loom.Raft.Platform;

namespace Loom.Raft.Transport;

/// <summary>
/// Presents a non-blocking socket as a stream for SslStream. It buffers the bytes that the system does not accept at
/// once. A read that finds nothing stays pending, and <see cref="Resume"/> completes it on the calling thread. One
/// thread uses it.
/// </summary>
internal sealed class PolledStream : ForwardOnlyStream
{
    private readonly Socket socket;
    private readonly WireWriter unsent = new(0);
    private int sent;
    private (Memory<byte> Buffer, TaskCompletionSource<int> Done)? pending;

    public PolledStream(Socket socket)
    {
        this.socket = socket;
        socket.Blocking = false;
    }

    public override bool CanRead => true;

    public override bool CanWrite => true;

    /// <summary>
    /// True while bytes are buffered. The owner must not write more meanwhile, which bounds the memory.
    /// </summary>
    public bool IsBlocked => unsent.Length > 0;

    public override void Write(ReadOnlySpan<byte> buffer) => unsent.Bytes(IsBlocked ? buffer : buffer[Send(buffer)..]);

    public override void Flush()
    {
        if (IsBlocked && (sent += Send(unsent.Written[sent..])) == unsent.Length)
        {
            unsent.Clear();
            sent = 0;
        }
    }

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (Receive(buffer.Span) is { } read)
        {
            return new(read);
        }

        pending = (buffer, new TaskCompletionSource<int>());
        return new(pending.Value.Done.Task);
    }

    /// <summary>
    /// Completes the asynchronous read that is waiting for bytes, if the socket now has bytes or has ended.
    /// </summary>
    public void Resume()
    {
        if (pending is var (buffer, done) && Receive(buffer.Span) is { } read)
        {
            pending = null;
            done.SetResult(read);
        }
    }

    /// <summary>
    /// Reads without blocking. Returns the number of bytes, 0 if the other side has closed the connection, or null if
    /// nothing has arrived.
    /// </summary>
    public int? Receive(Span<byte> buffer)
    {
        // SslStream first reads into an empty buffer, to learn whether a real buffer is worth allocating.
        if (buffer.IsEmpty)
        {
            return 0;
        }

        int read = socket.Receive(buffer, SocketFlags.None, out SocketError error);
        return error switch
        {
            SocketError.Success => read,
            SocketError.WouldBlock => null,
            _ => throw new SocketException((int)error),
        };
    }

    private int Send(ReadOnlySpan<byte> bytes)
    {
        int taken = socket.Send(bytes, SocketFlags.None, out SocketError error);
        return error is SocketError.Success or SocketError.WouldBlock
            ? Math.Max(0, taken)
            : throw new SocketException((int)error);
    }
}
