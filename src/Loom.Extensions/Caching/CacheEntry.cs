using System.Buffers;
using System.Buffers.Binary;

namespace Loom.Extensions.Caching;

/// <summary>
/// A cache entry as it is stored: one byte for the format, four numbers of eight bytes (little-endian), and the
/// caller's bytes. The lifetime is stored with the value, so that one write replaces both.
/// </summary>
/// <param name="Lifetime">When the entry expires.</param>
/// <param name="Writer">The id of the cache instance that set the entry, by which a server recognizes its own
/// writes.</param>
/// <param name="Value">The caller's bytes.</param>
internal readonly record struct CacheEntry(EntryLifetime Lifetime, long Writer, ReadOnlySequence<byte> Value)
{
    // No UTF-8 text starts with this byte, so text that was put under the prefix by hand is not taken for an entry.
    private const byte Format = 0xC1;
    private const int HeaderBytes = 33;

    /// <summary>
    /// Decodes a stored value. Returns null if it is not an entry of this format, which the cache treats as a miss.
    /// </summary>
    public static CacheEntry? Decode(ReadOnlyMemory<byte> stored)
    {
        ReadOnlySpan<byte> bytes = stored.Span;
        if (bytes.Length < HeaderBytes || bytes[0] != Format)
        {
            return null;
        }

        EntryLifetime lifetime = new(
            BinaryPrimitives.ReadInt64LittleEndian(bytes[1..]),
            BinaryPrimitives.ReadInt64LittleEndian(bytes[9..]),
            BinaryPrimitives.ReadInt64LittleEndian(bytes[17..])
        );
        return new CacheEntry(
            lifetime,
            BinaryPrimitives.ReadInt64LittleEndian(bytes[25..]),
            new(stored[HeaderBytes..])
        );
    }

    public byte[] Encode()
    {
        byte[] bytes = new byte[HeaderBytes + Value.Length];
        bytes[0] = Format;
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(1), Lifetime.End);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(9), Lifetime.Limit);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(17), Lifetime.Sliding);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(25), Writer);
        Value.CopyTo(bytes.AsSpan(HeaderBytes));
        return bytes;
    }
}
