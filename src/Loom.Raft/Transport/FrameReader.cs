using System.Buffers;

namespace Loom.Raft.Transport;

/// <summary>
/// Turns the bytes of a connection into messages: it finds the frames, and joins chunks. It does no I/O itself. Its
/// owner calls <see cref="TryTake"/> until no frame is left, then reads into the buffer from <see cref="MakeRoom"/>,
/// and calls <see cref="Filled"/>. One thread uses it.
/// </summary>
internal sealed class FrameReader
{
    private const int LongestFrame = Frame.HeaderSize + Frame.MaxBody;

    private readonly int keptBytes;
    private readonly bool isChannel;
    private byte[] input;
    private int from;
    private int filled;
    private byte[] assembly = [];
    private int assembled;

    /// <summary>The kind and length of the message whose chunks are arriving, or null if there is none.</summary>
    private (FrameKind Kind, int Length)? announced;

    private FrameReader(int inputBytes, int keptBytes, bool isChannel)
    {
        input = new byte[inputBytes];
        this.keptBytes = keptBytes;
        this.isChannel = isChannel;
    }

    /// <summary>
    /// Returns a reader for a connection that carries consensus messages or proposals, where short messages may pass
    /// between the chunks of a long one (rule P5). Long appends are common there, so their arrays are pooled.
    /// </summary>
    public static FrameReader OfChannel() => new(2 * LongestFrame, keptBytes: 0, isChannel: true);

    /// <summary>
    /// Returns a reader for a bulk channel. It keeps a buffer of up to 1 MiB for the next message, so one larger
    /// message does not hold its memory for a whole transfer.
    /// </summary>
    public static FrameReader OfBulk() => new(2 * LongestFrame, keptBytes: 1024 * 1024, isChannel: false);

    /// <summary>
    /// Returns a reader for an observer's connection. It starts small and keeps no buffer between long messages,
    /// because a member may have many observers.
    /// </summary>
    public static FrameReader OfObserver() => new(4096, keptBytes: 0, isChannel: false);

    /// <summary>
    /// Returns the buffer for the next read from the socket. It moves the unread bytes, so no earlier read into the
    /// buffer may be pending.
    /// </summary>
    public Memory<byte> MakeRoom()
    {
        input.AsSpan(from, filled - from).CopyTo(input);
        filled -= from;
        from = 0;
        if (filled == input.Length)
        {
            Array.Resize(ref input, LongestFrame);
        }
        return input.AsMemory(filled);
    }

    public void Filled(int bytes) => filled += bytes;

    /// <summary>
    /// Takes one frame, which is a whole message or a chunk of a long one, from the received bytes, or returns false if
    /// more bytes are needed.
    /// </summary>
    /// <param name="maxBytes">The max size of a message. A longer one is refused before it is buffered.</param>
    /// <param name="message">The message that this frame completes, or null. Its body is valid until the next
    /// call.</param>
    /// <param name="isChunk">True if the frame was a chunk of a longer message.</param>
    /// <exception cref="WireException">The peer violated the protocol.</exception>
    public bool TryTake(int maxBytes, out (FrameKind Kind, ReadOnlyMemory<byte> Body)? message, out bool isChunk)
    {
        message = null;
        isChunk = false;
        ReleaseAssembly();
        if (!Frame.TryRead(input.AsSpan(from, filled - from), out FrameKind kind, out ReadOnlySpan<byte> body))
        {
            return false;
        }
        int start = from + Frame.HeaderSize;
        from = start + body.Length;
        isChunk = kind is FrameKind.ChunkFirst or FrameKind.ChunkNext;
        if (isChunk)
        {
            message = Append(kind == FrameKind.ChunkFirst ? Begin(body, maxBytes) : body);
            return true;
        }
        if (announced is not null && !isChannel)
        {
            throw new WireException($"a frame of kind {(byte)kind} inside a chunked message");
        }
        message = (kind, input.AsMemory(start, Allowed((uint)body.Length, maxBytes)));
        return true;
    }

    /// <summary>
    /// Starts to assemble a long message from its chunks. It reads the total length and the kind from the first chunk,
    /// and returns the bytes after that header.
    /// </summary>
    private ReadOnlySpan<byte> Begin(ReadOnlySpan<byte> chunk, int maxBytes)
    {
        if (announced is not null)
        {
            throw new WireException("a chunked message inside another");
        }
        WireReader reader = new(chunk);
        int length = Allowed(reader.UInt32(), maxBytes);
        announced = ((FrameKind)reader.Byte(), length);
        assembled = 0;
        if (isChannel)
        {
            assembly = ArrayPool<byte>.Shared.Rent(length);
        }
        return chunk[Frame.ChunkHeaderSize..];
    }

    private (FrameKind, ReadOnlyMemory<byte>)? Append(ReadOnlySpan<byte> bytes)
    {
        (FrameKind kind, int length) = announced ?? throw new WireException("a chunk that continues nothing");
        // No member sends an empty chunk. Each would cost an event and bring the message no nearer to its end.
        if (bytes.IsEmpty)
        {
            throw new WireException("an empty chunk");
        }
        if (bytes.Length > length - assembled)
        {
            throw new WireException("chunks longer than announced");
        }
        // Without the pool, the buffer grows only with what has arrived. So a peer cannot get memory by lying about the
        // length.
        if (assembly.Length < assembled + bytes.Length)
        {
            Array.Resize(ref assembly, Math.Min(length, Math.Max(assembled + bytes.Length, 2 * assembly.Length)));
        }
        bytes.CopyTo(assembly.AsSpan(assembled));
        assembled += bytes.Length;
        if (assembled < length)
        {
            return null;
        }
        announced = null;
        return (kind, assembly.AsMemory(0, length));
    }

    private void ReleaseAssembly()
    {
        if (announced is not null || assembly.Length <= keptBytes)
        {
            return;
        }
        if (isChannel)
        {
            ArrayPool<byte>.Shared.Return(assembly);
        }
        assembly = [];
    }

    private static int Allowed(uint length, int maxBytes) =>
        length <= (uint)maxBytes
            ? (int)length
            : throw new WireException($"a message of {length} bytes, at most {maxBytes} are allowed here");
}
