using System.Buffers.Binary;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;

namespace Loom.Raft.Transport;

/// <summary>
/// The frames of a <see cref="BulkConnection"/>, for a thread that serves many connections. No call waits.
/// One thread uses it. Each call may throw an <see cref="IOException"/> or a <see cref="SocketException"/>.
/// </summary>
internal sealed class PolledConnection : IDisposable
{
    private const int LongestFrame = Frame.HeaderSize + Frame.MaxBody;

    private readonly ChannelWire wire;
    private readonly PolledStream stream;
    private readonly SslStream? tls;
    private readonly Queue<OutgoingMessage> outgoing = new();
    private byte[] input = new byte[4096];
    private int from;
    private int filled;
    private Task<int>? decrypting;
    private (FrameKind Kind, int Length, WireWriter Bytes)? assembly;

    /// <param name="wire">Behind its handshake. This connection owns it and its socket from now on.</param>
    public PolledConnection(ChannelWire wire)
    {
        this.wire = wire;
        stream = new PolledStream(wire.Socket);
        tls = wire.SwitchTo(stream);
    }

    public Socket Socket => wire.Socket;

    /// <inheritdoc cref="ChannelWire.Certificate"/>
    public X509Certificate2? Certificate => wire.Certificate;

    /// <summary>The system has taken all that was given. The owner sends only then, which bounds the queue.</summary>
    public bool IsIdle => outgoing.Count == 0 && !stream.IsBlocked;

    /// <summary><see cref="Receive"/> may have a message without a wait for the socket.</summary>
    public bool IsReadable { get; set; } = true;

    /// <summary>Queues a message without a copy, so many connections can share its parts.</summary>
    public void Send(FrameKind kind, params IReadOnlyList<ReadOnlyMemory<byte>> parts) =>
        outgoing.Enqueue(new OutgoingMessage(kind, parts));

    /// <summary>Gives the system about one longest frame, so that the other connections get their turn.</summary>
    /// <param name="scratch">Is overwritten.</param>
    public void Flush(WireWriter scratch)
    {
        stream.Flush();
        if (stream.IsBlocked || outgoing.Count == 0)
        {
            return;
        }

        scratch.Clear();
        while (scratch.Length < Frame.MaxBody && outgoing.TryPeek(out OutgoingMessage? next))
        {
            _ = next.AppendFrame(scratch) ? outgoing.Dequeue() : null;
        }

        (tls ?? (Stream)stream).Write(scratch.Written);
    }

    /// <summary>Takes one frame at most. Null: no whole message yet. The body is valid until the next call.</summary>
    public (FrameKind Kind, ReadOnlyMemory<byte> Body)? Receive(int mostBytes)
    {
        if (!Frame.TryRead(input.AsSpan(from, filled - from), out FrameKind kind, out ReadOnlySpan<byte> found))
        {
            IsReadable = Fill();
            return null;
        }

        ReadOnlyMemory<byte> body = input.AsMemory(from + Frame.HeaderSize, found.Length);
        from += Frame.HeaderSize + body.Length;
        return kind == FrameKind.ChunkFirst || assembly is not null ? Assemble(kind, body, mostBytes) : (kind, body);
    }

    public void Dispose()
    {
        PeerDial.HangUp(wire.Socket);
        wire.Dispose();
    }

    /// <summary>False: nothing has come.</summary>
    private bool Fill()
    {
        if (decrypting is null)
        {
            input.AsSpan(from, filled - from).CopyTo(input);
            (filled, from) = (filled - from, 0);
            if (filled == input.Length)
            {
                Array.Resize(ref input, LongestFrame);
            }
        }

        int? read = tls is null ? stream.Receive(input.AsSpan(filled)) : Decrypt(tls);
        filled += read == 0 ? throw new EndOfStreamException("the peer closed the connection") : read ?? 0;
        return read is not null;
    }

    /// <summary>The synchronous read of SslStream cannot pause inside a record. This one can, and runs on this thread.</summary>
    private int? Decrypt(SslStream secured)
    {
        stream.Resume();
        decrypting ??= secured.ReadAsync(input.AsMemory(filled)).AsTask();
        if (decrypting is not { IsCompleted: true } done)
        {
            return null;
        }

        decrypting = null;
        return done.GetAwaiter().GetResult();
    }

    /// <summary>The memory grows with what arrives, so a wrong length gets none.</summary>
    private (FrameKind, ReadOnlyMemory<byte>)? Assemble(FrameKind kind, ReadOnlyMemory<byte> body, int mostBytes)
    {
        if (assembly is null)
        {
            uint length =
                body.Length > Frame.ChunkHeaderSize
                    ? BinaryPrimitives.ReadUInt32LittleEndian(body.Span)
                    : uint.MaxValue;
            assembly =
                length <= mostBytes
                    ? ((FrameKind)body.Span[4], (int)length, new WireWriter())
                    : throw new WireException(
                        $"a message of more than {mostBytes} bytes, or a chunk without its header"
                    );
            (kind, body) = (FrameKind.ChunkNext, body[Frame.ChunkHeaderSize..]);
        }

        (FrameKind inner, int total, WireWriter whole) = assembly.Value;
        if (kind != FrameKind.ChunkNext || body.IsEmpty || body.Length > total - whole.Length)
        {
            throw new WireException("a frame that does not continue its message");
        }

        whole.Bytes(body.Span);
        assembly = whole.Length < total ? assembly : null;
        return assembly is null ? (inner, whole.Memory) : null;
    }
}
