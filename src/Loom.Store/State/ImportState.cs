using System.Buffers.Binary;

namespace Loom.Store.State;

/// <summary>
/// An import that has begun and not finished. Little-endian:
/// <code>
///   0 u64 source | 8 i64 run | 16 i32 next sub
/// </code>
/// </summary>
/// <param name="Source">What is imported. Only an import of the same source may take over.</param>
/// <param name="Run">The process whose steps are applied.</param>
/// <param name="NextSub">The first free place in the store's revision.</param>
internal sealed record ImportState(ulong Source, long Run, int NextSub)
{
    public const int EncodedBytes = 20;

    public static ImportState Decode(ReadOnlySpan<byte> bytes) =>
        new(
            BinaryPrimitives.ReadUInt64LittleEndian(bytes),
            BinaryPrimitives.ReadInt64LittleEndian(bytes[8..]),
            BinaryPrimitives.ReadInt32LittleEndian(bytes[16..])
        );

    public void Encode(Span<byte> bytes)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, Source);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[8..], Run);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[16..], NextSub);
    }
}
