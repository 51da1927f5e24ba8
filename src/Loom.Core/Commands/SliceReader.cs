using MessagePack;
using SerializerFoundation;

namespace Loom.Core.Commands;

/// <summary>
/// A position in a block of memory, from which MessagePack's extension methods read. MessagePack's own readers copy
/// each byte string, and cannot look ahead. This one returns slices, and can.
/// </summary>
/// <remarks>Each read throws <see cref="MessagePackSerializationException"/> for malformed or missing bytes.</remarks>
internal ref struct SliceReader(ReadOnlyMemory<byte> source) : IReadBuffer
{
    private ReadOnlySpanReadBuffer buffer = new(source.Span);

    /// <summary>The position that the source must reach to hold all elements of the arrays that have begun.</summary>
    private long minEnd;

    public readonly int Length => source.Length;

    public long BytesConsumed => buffer.BytesConsumed;

    public long BytesRemaining => buffer.BytesRemaining;

    public bool End => BytesRemaining == 0;

    /// <summary>Reads a byte string as a slice of the source. Nil is no byte string.</summary>
    public ReadOnlyMemory<byte> ReadSlice()
    {
        // MessagePack would take any str for bytes. Loom's formats allow no str 8, and all members must refuse the same.
        if (buffer.TryPeek(out byte code) && code == MessagePackCode.Str8)
        {
            throw new MessagePackSerializationException("A str 8 where bytes belong.");
        }

        int length = buffer.ReadBinHeader();
        ReadOnlyMemory<byte> slice = source.Slice((int)BytesConsumed, length);
        Advance(length);
        return slice;
    }

    /// <summary>
    /// Reads the number of elements of an array. Each takes at least a byte, and nested arrays cannot claim the same
    /// bytes. MessagePack checks only each count by itself.
    /// </summary>
    public int ReadArrayHeader()
    {
        int count = buffer.ReadArrayHeader();
        minEnd = Math.Max(minEnd, BytesConsumed) + count;
        return minEnd <= Length ? count : throw new MessagePackSerializationException("The bytes end inside an array.");
    }

    public bool IsNext(MessagePackType type) =>
        buffer.TryPeek(out byte code) && MessagePackCode.ToMessagePackType(code) == type;

    /// <summary>Returns a second reader at this position, whose reads do not move this one.</summary>
    public SliceReader Ahead() => new(source[(int)BytesConsumed..]);

    /// <summary>Returns the number of elements of the next array, and stays before its header.</summary>
    public int PeekArrayHeader()
    {
        ReadOnlySpanReadBuffer ahead = new(GetUnreadSpan());
        return ahead.ReadArrayHeader();
    }

    public ReadOnlySpan<byte> GetUnreadSpan() => buffer.GetUnreadSpan();

    public bool TryGetSpan(int sizeHint, out ReadOnlySpan<byte> span) => buffer.TryGetSpan(sizeHint, out span);

    public void CopyTo(scoped Span<byte> destination) => buffer.CopyTo(destination);

    public void Advance(int bytesConsumed) => buffer.Advance(bytesConsumed);

    public void Dispose() => buffer.Dispose();
}
