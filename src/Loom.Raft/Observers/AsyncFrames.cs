using System.Buffers.Binary;
using Loom.Raft.Transport;

namespace Loom.Raft.Observers;

/// <summary>
/// The frames of a <see cref="BulkConnection"/>, without a thread: a member has no thread for an observer.
/// One caller at a time receives. Senders take turns.
/// </summary>
internal sealed class AsyncFrames(Stream stream)
{
    private readonly byte[] header = new byte[Frame.HeaderSize];
    private readonly WireWriter body = new();
    private readonly WireWriter chunks = new(0);

    // Never disposed of: it holds no handle.
    private SemaphoreSlim Turn { get; } = new(1);

    /// <exception cref="IOException">The connection has ended, or the message is wrong or too long.</exception>
    public async ValueTask<(FrameKind Kind, ReadOnlyMemory<byte> Body)> ReceiveAsync(
        int mostBytes,
        CancellationToken token
    )
    {
        (FrameKind kind, ReadOnlyMemory<byte> part) = await ReceiveFrameAsync(token).ConfigureAwait(false);
        if (kind != FrameKind.ChunkFirst)
        {
            return (kind, part);
        }

        uint total =
            part.Length > Frame.ChunkHeaderSize ? BinaryPrimitives.ReadUInt32LittleEndian(part.Span) : uint.MaxValue;
        if (total > mostBytes)
        {
            throw new WireException($"a message of more than {mostBytes} bytes, or a chunk without its header");
        }

        // The memory grows with what arrives, so a wrong length gets none.
        using MemoryStream whole = new();
        FrameKind inner = (FrameKind)part.Span[4];
        whole.Write(part.Span[Frame.ChunkHeaderSize..]);
        while (whole.Length < total)
        {
            (kind, part) = await ReceiveFrameAsync(token).ConfigureAwait(false);
            whole.Write(
                kind == FrameKind.ChunkNext && !part.IsEmpty ? part.Span : throw new WireException("a wrong chunk")
            );
        }

        return whole.Length == total
            ? (inner, whole.GetBuffer().AsMemory(0, (int)total))
            : throw new WireException("chunks longer than announced");
    }

    /// <summary>Completes when the system has taken the message.</summary>
    public async ValueTask SendAsync<T>(
        FrameKind kind,
        T message,
        Action<WireWriter, T> encode,
        CancellationToken token
    )
    {
        await Turn.WaitAsync(token).ConfigureAwait(false);
        try
        {
            _ = body.Reserve(Frame.HeaderSize);
            encode(body, message);
            await stream.WriteAsync(Framed(kind), token).ConfigureAwait(false);
        }
        finally
        {
            body.Clear();
            chunks.Clear();
            _ = Turn.Release();
        }
    }

    /// <summary>A long message, frame by frame. So a hundred observers do not each hold a copy of a large entry.</summary>
    public async ValueTask SendAsync(FrameKind kind, IReadOnlyList<ReadOnlyMemory<byte>> parts, CancellationToken token)
    {
        await Turn.WaitAsync(token).ConfigureAwait(false);
        try
        {
            FrameKind chunk = FrameKind.ChunkFirst;
            _ = body.Reserve(Frame.HeaderSize);
            body.UInt32((uint)parts.Sum(part => part.Length));
            body.Byte((byte)kind);
            foreach (ReadOnlyMemory<byte> part in parts)
            {
                for (ReadOnlyMemory<byte> rest = part; !rest.IsEmpty; )
                {
                    if (body.Length == Frame.HeaderSize + Frame.MaxBody)
                    {
                        await stream.WriteAsync(Framed(chunk), token).ConfigureAwait(false);
                        body.Clear();
                        _ = body.Reserve(Frame.HeaderSize);
                        chunk = FrameKind.ChunkNext;
                    }

                    int size = Math.Min(rest.Length, Frame.HeaderSize + Frame.MaxBody - body.Length);
                    body.Bytes(rest.Span[..size]);
                    rest = rest[size..];
                }
            }

            await stream.WriteAsync(Framed(chunk), token).ConfigureAwait(false);
        }
        finally
        {
            body.Clear();
            _ = Turn.Release();
        }
    }

    private ReadOnlyMemory<byte> Framed(FrameKind kind)
    {
        if (body.Length - Frame.HeaderSize <= Frame.MaxBody)
        {
            Frame.Seal(body.Patch(0), kind);
            return body.Memory;
        }

        for (ReadOnlySpan<byte> rest = body.Written[Frame.HeaderSize..]; rest.Length > 0; )
        {
            Frame.AppendChunk(chunks, ref rest, kind, first: chunks.Length == 0);
        }

        return chunks.Memory;
    }

    private async ValueTask<(FrameKind, ReadOnlyMemory<byte>)> ReceiveFrameAsync(CancellationToken token)
    {
        await stream.ReadExactlyAsync(header, token).ConfigureAwait(false);

        // It refuses a length that no frame has.
        _ = Frame.TryRead(header, out _, out _);
        byte[] frame = new byte[Frame.HeaderSize + BinaryPrimitives.ReadInt32LittleEndian(header)];
        header.CopyTo(frame, 0);
        await stream.ReadExactlyAsync(frame.AsMemory(Frame.HeaderSize), token).ConfigureAwait(false);
        _ = Frame.TryRead(frame, out FrameKind kind, out _);
        return (kind, frame.AsMemory(Frame.HeaderSize));
    }
}
