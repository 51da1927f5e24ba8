namespace Loom.Store.Storage;

/// <summary>
/// Says where an intact block lies in a hint file, and between which addresses of the record log its records are.
/// </summary>
internal readonly record struct HintPlace(long Offset, int Bytes, long From, long Until);

/// <summary>
/// Reads the blocks of one hint file (<see cref="HintFiles"/>) through a small buffer. With long keys, that file is as
/// large as its record file, and a small heap has no room for it beside the state. It is not thread-safe.
/// </summary>
/// <param name="file">The hint file. The reader closes it.</param>
internal sealed class HintReader(Stream file) : IDisposable
{
    private const int BufferBytes = 64 << 10;

    /// <summary>It grows only for a block that is larger, up to <see cref="HintCodec.MaxBlockBytes"/>.</summary>
    private byte[] buffer = GC.AllocateUninitializedArray<byte>(BufferBytes);
    private long bufferOffset;
    private int bufferedBytes;

    /// <summary>
    /// Finds the intact blocks, in the order of the file. It skips damaged bytes between them. Only the blocks before
    /// a read error are found.
    /// </summary>
    public List<HintPlace> FindBlocks()
    {
        List<HintPlace> places = [];
        long offset = 0;
        while (BytesAt(offset, HintCodec.HeaderBytes).Length == HintCodec.HeaderBytes)
        {
            if (BlockAt(offset) is { } block)
            {
                int bytes = HintCodec.HeaderBytes + block.Records.Length;
                places.Add(new(offset, bytes, block.From, block.Until));
                offset += bytes;
            }
            else
            {
                offset++;
            }
        }

        return places;
    }

    /// <summary>
    /// Returns the block that starts at an offset of the file, or null if there is none, or it is damaged or
    /// unreadable. Its records are valid until the next call.
    /// </summary>
    public HintBlock? BlockAt(long offset)
    {
        int bytes = HintCodec.BytesOfBlock(BytesAt(offset, HintCodec.HeaderBytes).Span);
        return bytes == 0 ? null : HintCodec.Verify(BytesAt(offset, bytes));
    }

    public void Dispose() => file.Dispose();

    /// <summary>Returns bytes of the file. They are fewer than asked for at its end, and none after a read error.</summary>
    private ReadOnlyMemory<byte> BytesAt(long offset, int count)
    {
        if (offset < bufferOffset || offset + count > bufferOffset + bufferedBytes)
        {
            Fill(offset, count);
        }

        int start = (int)(offset - bufferOffset);
        return buffer.AsMemory(start, Math.Min(count, bufferedBytes - start));
    }

    private void Fill(long offset, int count)
    {
        if (buffer.Length < count)
        {
            buffer = GC.AllocateUninitializedArray<byte>(count);
        }

        bufferOffset = offset;
        try
        {
            file.Position = offset;
            bufferedBytes = file.ReadAtLeast(buffer, count, throwOnEndOfStream: false);
        }
        catch (IOException e) when (OpenProblem.Of(e) is null)
        {
            // Hints are only a second copy. Where they are missing, the caller reads the records.
            bufferedBytes = 0;
        }
    }
}
