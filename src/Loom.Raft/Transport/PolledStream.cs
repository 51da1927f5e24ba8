using System.Net.Sockets;
using Loom.Raft.Platform;

namespace Loom.Raft.Transport;

/// <summary>
/// A socket that never blocks, as a stream for SslStream. It keeps what the system does not take. A read that finds
/// nothing stays pending, and <see cref="Resume"/> completes it on the calling thread. One thread uses it.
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

    /// <summary>The owner writes no more while this is true. That bounds the memory.</summary>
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

    /// <summary>The socket has bytes, or has ended.</summary>
    public void Resume()
    {
        if (pending is var (buffer, done) && Receive(buffer.Span) is { } read)
        {
            pending = null;
            done.SetResult(read);
        }
    }

    /// <summary>Null: nothing has come. 0: the other side has ended.</summary>
    public int? Receive(Span<byte> buffer)
    {
        // SslStream asks with an empty buffer whether a read is worth its memory.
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
