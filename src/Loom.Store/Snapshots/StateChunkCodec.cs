using System.Buffers;
using System.Buffers.Binary;
using Loom.Platform;
using Loom.Raft;
using Loom.Store.Mvcc;

namespace Loom.Store.Snapshots;

/// <summary>A record as it is transferred in a snapshot or a backup.</summary>
/// <param name="At">The record's revision and its position within that revision.</param>
/// <param name="Bytes">The record, or its stub if the value is lost.</param>
/// <param name="IsNewest">True if the state has no later version of the record's key.</param>
internal readonly record struct StateRecord(RecordKey At, ReadOnlyMemory<byte> Bytes, bool IsNewest);

/// <summary>
/// Encodes and decodes the chunks of records in which a state is transferred, and reuses one buffer for them. Each
/// chunk names the cursor that it follows, and its checksum covers the cursor at which it ends. So no chunk can be
/// skipped, repeated or taken from another stream unnoticed. The format is little-endian:
/// <code>
///  0 u32 magic "LMSC" | 4 u16 format = 1 | 6 u16 length of the cursor that it follows
///  8 u32 CRC-32C of the cursor that it ends at and all other bytes
/// 12 the cursor that it follows (StateCursor)
///    then per record: i64 main | i32 sub | u32 length, + 2^31 for the newest of its key | record (RecordCodec)
/// </code>
/// A chunk may have no record.
/// </summary>
internal sealed class StateChunkCodec
{
    public const int RecordOverheadBytes = 16;
    private const uint Magic = 0x4353_4D4C;
    private const ushort Format = 1;
    private const int HeaderBytes = 12;

    private readonly ArrayBufferWriter<byte> buffer = new();

    /// <summary>The size so far of the chunk that is being written.</summary>
    public int Bytes => buffer.WrittenCount;

    /// <summary>
    /// Starts to encode the chunk of a snapshot's records that follows the cursor <paramref name="after"/>, at which
    /// the previous chunk ended. It overwrites that chunk's memory.
    /// </summary>
    public void Begin(ReadOnlySpan<byte> after)
    {
        buffer.ResetWrittenCount();
        Span<byte> header = buffer.GetSpan(HeaderBytes);
        BinaryPrimitives.WriteUInt32LittleEndian(header, Magic);
        BinaryPrimitives.WriteUInt16LittleEndian(header[4..], Format);
        BinaryPrimitives.WriteUInt16LittleEndian(header[6..], (ushort)after.Length);
        buffer.Advance(HeaderBytes);
        buffer.Write(after);
    }

    public void Add(in StateRecord record)
    {
        int length = record.Bytes.Length;
        Span<byte> rest = buffer.GetSpan(RecordOverheadBytes + length);
        BinaryPrimitives.WriteInt64LittleEndian(rest, record.At.Main);
        BinaryPrimitives.WriteInt32LittleEndian(rest[8..], record.At.Sub);
        BinaryPrimitives.WriteInt32LittleEndian(rest[12..], length | (record.IsNewest ? int.MinValue : 0));
        record.Bytes.Span.CopyTo(rest[RecordOverheadBytes..]);
        buffer.Advance(RecordOverheadBytes + length);
    }

    public StateChunk End(ReadOnlyMemory<byte> cursor)
    {
        Memory<byte> bytes = System.Runtime.InteropServices.MemoryMarshal.AsMemory(buffer.WrittenMemory);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.Span[8..], Checksum(bytes.Span, cursor.Span));
        return new StateChunk(cursor, bytes);
    }

    /// <summary>
    /// Verifies that a chunk is intact and follows the cursor <paramref name="after"/>, and adds its records to a list.
    /// The records are slices of the chunk's memory.
    /// </summary>
    /// <exception cref="RaftException">CannotOpen: a newer version made the chunk. Corruption: it is damaged, or
    /// follows another cursor.</exception>
    public static void Decode(StateChunk chunk, ReadOnlySpan<byte> after, List<StateRecord> records)
    {
        ReadOnlySpan<byte> bytes = chunk.Bytes.Span;
        if (bytes.Length < HeaderBytes || BinaryPrimitives.ReadUInt32LittleEndian(bytes) != Magic)
        {
            throw Damaged("it does not begin as a chunk does");
        }

        // Check the format before the checksum, because another format may have another checksum.
        if (BinaryPrimitives.ReadUInt16LittleEndian(bytes[4..]) is not Format and var format)
        {
            throw Raft.Model.OtherVersion.OfFormat("A chunk of a state", format, Format);
        }

        if (BinaryPrimitives.ReadUInt32LittleEndian(bytes[8..]) != Checksum(bytes, chunk.Cursor.Span))
        {
            throw Damaged("its checksum does not match");
        }

        if (
            BinaryPrimitives.ReadUInt16LittleEndian(bytes[6..]) != after.Length
            || !bytes[HeaderBytes..].StartsWith(after)
        )
        {
            throw Damaged("it follows another place than where this state stands");
        }

        for (ReadOnlyMemory<byte> rest = chunk.Bytes[(HeaderBytes + after.Length)..]; !rest.IsEmpty; )
        {
            records.Add(ReadRecord(rest));
            rest = rest[(RecordOverheadBytes + records[^1].Bytes.Length)..];
        }
    }

    private static StateRecord ReadRecord(ReadOnlyMemory<byte> rest)
    {
        ReadOnlySpan<byte> span = rest.Span;
        int word = span.Length < RecordOverheadBytes ? 0 : BinaryPrimitives.ReadInt32LittleEndian(span[12..]);
        int length = word & int.MaxValue;
        return length > 0 && length <= Math.Min(RecordPieces.MaxBytes, span.Length - RecordOverheadBytes)
            ? new(
                new(BinaryPrimitives.ReadInt64LittleEndian(span), BinaryPrimitives.ReadInt32LittleEndian(span[8..])),
                rest.Slice(RecordOverheadBytes, length),
                IsNewest: word < 0
            )
            : throw Damaged("a record does not fit");
    }

    private static uint Checksum(ReadOnlySpan<byte> bytes, ReadOnlySpan<byte> end) =>
        ~Crc32C.Append(Crc32C.Append(Crc32C.Append(Crc32C.Start, end), bytes[..8]), bytes[12..]);

    internal static RaftException Damaged(string what) =>
        RaftException.Corruption(
            $"A chunk of a state is damaged: {what}. It was not taken. Ask for it again, or take the state from another member."
        );
}
