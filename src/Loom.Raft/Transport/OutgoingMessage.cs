namespace Loom.Raft.Transport;

/// <summary>
/// A message that is encoded for sending one piece (<see cref="Frame"/>) at a time, so that a hundred connections need
/// not each hold a copy of a large entry.
/// </summary>
internal sealed class OutgoingMessage(FrameKind kind, IReadOnlyList<ReadOnlyMemory<byte>> parts)
{
    private int part;
    private int offset;

    /// <summary>
    /// Appends the message's next piece to the writer, as one <see cref="Frame"/>. Returns true if that was its last
    /// piece.
    /// </summary>
    public bool AppendFrame(WireWriter writer)
    {
        int start = writer.Length;
        _ = writer.Reserve(Frame.HeaderSize);
        FrameKind frame = (part, offset) == (0, 0) ? Begin(writer) : FrameKind.ChunkNext;
        while (part < parts.Count)
        {
            ReadOnlySpan<byte> rest = parts[part].Span[offset..];
            int size = Math.Min(rest.Length, start + Frame.HeaderSize + Frame.MaxBody - writer.Length);
            writer.Bytes(rest[..size]);
            if (size < rest.Length)
            {
                offset += size;
                break;
            }

            part++;
            offset = 0;
        }

        Frame.Seal(writer.Patch(start), frame);
        return part == parts.Count;
    }

    private FrameKind Begin(WireWriter writer)
    {
        int length = 0;
        for (int i = 0; i < parts.Count; i++)
        {
            length += parts[i].Length;
        }

        if (length <= Frame.MaxBody)
        {
            return kind;
        }

        writer.UInt32((uint)length);
        writer.Byte((byte)kind);
        return FrameKind.ChunkFirst;
    }
}
