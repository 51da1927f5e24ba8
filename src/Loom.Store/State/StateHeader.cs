using System.Buffers.Binary;
using Loom.Platform;
using Loom.Raft;
using Loom.Store.Mvcc;

namespace Loom.Store.State;

/// <summary>
/// Describes a state in a checkpoint or snapshot, ahead of its records. Its sums show whether all records have arrived.
/// </summary>
/// <remarks>
/// <para>The encoding is little-endian:</para>
/// <code>
///  0 u32 magic "LMSH" | 4 u16 format = 1 | 6 u16 zero | 8 u32 CRC-32C of all other bytes
/// 12 i64 live keys | 20 i64 records | 28 i64 bytes of records | 36 u128 content hash | 52 MachineState
/// </code>
/// </remarks>
internal sealed record StateHeader(long LiveKeys, ContentSums Content, MachineState State)
{
    private const uint Magic = 0x4853_4D4C;
    private const ushort Format = 1;
    private const int FixedBytes = 52;

    public byte[] Encode()
    {
        WireWriter writer = new(FixedBytes + State.EncodedBytes);
        writer.Reserve(FixedBytes);
        State.Encode(writer);
        byte[] bytes = writer.Finish();
        BinaryPrimitives.WriteUInt32LittleEndian(bytes, Magic);
        BinaryPrimitives.WriteUInt16LittleEndian(bytes.AsSpan(4), Format);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(12), LiveKeys);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(20), Content.Records);
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(28), Content.Bytes);
        BinaryPrimitives.WriteUInt128LittleEndian(bytes.AsSpan(36), Content.Hash);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(8), Crc32C.OfHeader(bytes));
        return bytes;
    }

    /// <summary>Verifies and decodes a header.</summary>
    /// <exception cref="RaftException">CannotOpen if a newer version wrote it, or Corruption if it is
    /// damaged.</exception>
    public static StateHeader Decode(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < FixedBytes || BinaryPrimitives.ReadUInt32LittleEndian(bytes) != Magic)
        {
            throw Damaged("it does not begin as one does");
        }

        ushort format = BinaryPrimitives.ReadUInt16LittleEndian(bytes[4..]);
        if (format != Format)
        {
            throw Raft.Model.OtherVersion.OfFormat("The header of a state", format, Format);
        }

        if (BinaryPrimitives.ReadUInt32LittleEndian(bytes[8..]) != Crc32C.OfHeader(bytes))
        {
            throw Damaged("its checksum does not match");
        }

        ContentSums content = new(
            BinaryPrimitives.ReadUInt128LittleEndian(bytes[36..]),
            BinaryPrimitives.ReadInt64LittleEndian(bytes[20..]),
            BinaryPrimitives.ReadInt64LittleEndian(bytes[28..])
        );
        return new(
            BinaryPrimitives.ReadInt64LittleEndian(bytes[12..]),
            content,
            MachineState.Decode(bytes[FixedBytes..])
        );
    }

    private static RaftException Damaged(string what) =>
        RaftException.Corruption(
            $"The header of a state is damaged: {what}. Nothing was changed. Take the state from another member."
        );
}
