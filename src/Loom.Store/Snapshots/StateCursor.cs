using System.Buffers.Binary;

namespace Loom.Store.Snapshots;

/// <summary>
/// A position in the <see cref="ReadPlan"/> of one snapshot, from which a transfer continues. An empty cursor stands
/// for the start. The format is little-endian:
/// <code>
///   0 i32 block | 4 i32 next record in it; with block -1: steps of planning that are done
/// </code>
/// </summary>
internal readonly record struct StateCursor(int Block, int Next)
{
    public const int Planning = -1;

    private const int Bytes = 8;

    public byte[] Encode()
    {
        byte[] bytes = new byte[Bytes];
        BinaryPrimitives.WriteInt32LittleEndian(bytes, Block);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(4), Next);
        return bytes;
    }

    /// <summary>Parses a cursor. Returns null if the bytes are not a cursor.</summary>
    public static StateCursor? Decode(ReadOnlySpan<byte> bytes) =>
        bytes.IsEmpty ? new(Planning, 0)
        : bytes.Length == Bytes
        && BinaryPrimitives.ReadInt32LittleEndian(bytes) is >= Planning and int block
        && BinaryPrimitives.ReadInt32LittleEndian(bytes[4..]) is >= 0 and int next
            ? new(block, next)
        : null;
}
