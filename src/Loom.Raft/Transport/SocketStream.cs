using System.Net.Sockets;
using Loom.Raft.Platform;

namespace Loom.Raft.Transport;

/// <summary>
/// Presents a blocking socket as a stream for SslStream, with one deadline for a whole handshake. A socket's own
/// timeout applies to each receive, so a caller could keep a handshake alive with one byte a second. Only synchronous
/// calls work, until <see cref="Polled"/> is set.
/// </summary>
internal sealed class SocketStream(Socket socket, Func<long> now) : ForwardOnlyStream
{
    /// <summary>
    /// The monotonic time at which reads and writes fail, in nanoseconds. If it is 0, the socket's own timeouts apply.
    /// </summary>
    public long Deadline { get; set; }

    /// <summary>
    /// The first byte that was received, which tells TLS from cleartext, or -1 if there was none yet.
    /// </summary>
    public int FirstByte { get; private set; } = -1;

    /// <summary>
    /// The non-blocking stream that takes all writes and asynchronous reads once it is set. This detour is needed
    /// because an SslStream cannot be given another inner stream.
    /// </summary>
    public PolledStream? Polled { get; set; }

    public override bool CanRead => true;

    public override bool CanWrite => true;

    public override int Read(Span<byte> buffer)
    {
        if (Deadline != 0)
        {
            socket.ReceiveTimeout = Left();
        }
        int read = socket.Receive(buffer);
        if (FirstByte < 0 && read > 0)
        {
            FirstByte = buffer[0];
        }
        return read;
    }

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        Polled!.ReadAsync(buffer, cancellationToken);

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        if (Polled is not null)
        {
            Polled.Write(buffer);
            return;
        }
        if (Deadline != 0)
        {
            socket.SendTimeout = Left();
        }
        while (buffer.Length > 0)
        {
            buffer = buffer[socket.Send(buffer)..];
        }
    }

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    private int Left()
    {
        long left = Deadline - now();
        return left > 0
            ? (int)Math.Max(1, left / 1_000_000)
            : throw new WireException("the TLS handshake took too long");
    }
}
