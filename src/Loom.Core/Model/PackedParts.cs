using System.Buffers.Binary;

namespace Loom.Store.Model;

/// <summary>
/// Enumerates a sequence of byte strings, each of which is stored after its 16-bit length. It copies nothing.
/// </summary>
internal struct PackedParts(ReadOnlyMemory<byte> bytes)
{
    public const int LengthBytes = sizeof(ushort);

    private ReadOnlyMemory<byte> rest = bytes;

    public ReadOnlyMemory<byte> Current { get; private set; }

    /// <summary>
    /// Whether all bytes have been read. After the last part, this is false only if the bytes are malformed.
    /// </summary>
    public readonly bool IsAtEnd => rest.IsEmpty;

    /// <summary>
    /// Returns <paramref name="prefix"/>, followed by each of the byte strings in <paramref name="parts"/> with its
    /// 16-bit length before it.
    /// </summary>
    public static byte[] Write(ReadOnlySpan<byte> prefix, ReadOnlySpan<ReadOnlyMemory<byte>> parts)
    {
        int length = prefix.Length;
        foreach (ReadOnlyMemory<byte> part in parts)
        {
            length += LengthBytes + part.Length;
        }

        byte[] written = new byte[length];
        prefix.CopyTo(written);
        Span<byte> free = written.AsSpan(prefix.Length);
        foreach (ReadOnlyMemory<byte> part in parts)
        {
            Append(ref free, part.Span);
        }

        return written;
    }

    /// <summary>
    /// Writes a byte string with its 16-bit length before it, and moves <paramref name="free"/> past what it has
    /// written.
    /// </summary>
    public static void Append(ref Span<byte> free, scoped ReadOnlySpan<byte> part)
    {
        AppendLength(ref free, part.Length);
        part.CopyTo(free);
        free = free[part.Length..];
    }

    /// <summary>
    /// Writes the length of a part whose bytes the caller writes next, and moves <paramref name="free"/> past that
    /// length.
    /// </summary>
    public static void AppendLength(ref Span<byte> free, long length)
    {
        BinaryPrimitives.WriteUInt16BigEndian(free, checked((ushort)length));
        free = free[LengthBytes..];
    }

    public readonly PackedParts GetEnumerator() => this;

    public bool MoveNext()
    {
        if (
            !BinaryPrimitives.TryReadUInt16BigEndian(rest.Span, out ushort length)
            || rest.Length < LengthBytes + length
        )
        {
            return false;
        }

        Current = rest.Slice(LengthBytes, length);
        rest = rest[(LengthBytes + length)..];
        return true;
    }

    public readonly bool Contains(ReadOnlySpan<byte> wanted)
    {
        foreach (ReadOnlyMemory<byte> part in this)
        {
            if (part.Span.SequenceEqual(wanted))
            {
                return true;
            }
        }

        return false;
    }

    public readonly List<ReadOnlyMemory<byte>> ToList()
    {
        List<ReadOnlyMemory<byte>> parts = [];
        foreach (ReadOnlyMemory<byte> part in this)
        {
            parts.Add(part);
        }

        return parts;
    }
}
