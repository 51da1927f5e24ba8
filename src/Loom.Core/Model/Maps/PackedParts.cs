using System.Buffers.Binary;

namespace Loom.Core.Model;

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

    /// <summary>Returns the byte strings in one array, each with its 16-bit length before it.</summary>
    public static byte[] Write(IEnumerable<byte[]> parts) =>
        [
            .. parts.SelectMany(
                IEnumerable<byte> (part) => [checked((byte)(part.Length >> 8)), (byte)part.Length, .. part]
            ),
        ];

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
}
