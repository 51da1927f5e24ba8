using System.Buffers;
using System.Buffers.Binary;

namespace Loom.Extensions.Caching;

/// <summary>
/// An entry as it is stored: one byte for the format, four numbers of eight bytes (little-endian), and the caller's
/// bytes. The lifetime stands beside the value, so one write replaces both.
/// </summary>
/// <param name="Lifetime">When it ends.</param>
/// <param name="Writer">The cache that set it. A server knows its own writes by it.</param>
/// <param name="Value">The caller's bytes.</param>
internal readonly record struct CacheEntry(EntryLifetime Lifetime, long Writer, ReadOnlySequence<byte> Value)
{
    // No UTF-8 text begins with this byte, so text that was put under the prefix by hand is not taken for an entry.
    private const byte Format = 0xC1;
    private const int HeaderBytes = 33;

    /// <summary>Null: these bytes are no entry of this version. For a cache that is a miss.</summary>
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
