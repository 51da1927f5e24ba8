using System.Buffers.Binary;
using Loom.Platform;
using Loom.Raft.Consensus;

namespace Loom.Raft.Log;

/// <summary>The kinds of records in a segment. The values are stored on disk, so never renumber them.</summary>
internal enum RecordKind : byte
{
    /// <summary>
    /// The header of a batch of records, with the batch's size and the position up to which the log was flushed before
    /// it.
    /// </summary>
    Batch = 1,

    /// <summary>
    /// The start of a segment's content. It repeats all that earlier segments said, except their entries, so that those
    /// segments can be freed (rule L6). Its configurations follow as records of their own.
    /// </summary>
    Restatement = 2,

    /// <summary>One configuration in the copy of the log's state that starts a segment (<c>Restatement</c>).</summary>
    Configuration = 3,
    HardState = 4,
    Entry = 5,
    CommitHint = 6,

    /// <summary>
    /// A truncation, which names the log's new base index. The entries up to that index are no longer part of the log.
    /// </summary>
    Base = 7,

    /// <summary>
    /// A snapshot that replaces the whole log. No entry before this record counts any more (rule S3).
    /// </summary>
    Snapshot = 8,
}

/// <summary>
/// Encodes and decodes the records of a segment. A record is <c>u32 checksum | u32 length of the payload | u8 kind |
/// payload</c>, and all integers are little-endian. The payloads are:
/// <code>
/// Batch          u64 vouched segment | u64 vouched offset | u32 bytes, padding included
///                u32 records that follow | u32 head checksum
/// Restatement    i64 base index | i64 base term | i64 last index | i64 commit hint | i64 term | u64 vote
///                u32 configurations | i64 cluster time of the last index
/// Configuration  i64 index | bytes of ConfigurationCodec
/// HardState      i64 term | u64 vote
/// Entry          i64 index | i64 term | i64 cluster time | u8 kind | body
/// CommitHint     i64 index
/// Base           i64 index | i64 term
/// Snapshot       i64 index | i64 term | i64 cluster time | i64 index of the configuration in force there
///                bytes of ConfigurationCodec
/// </code>
/// </summary>
/// <remarks>
/// <para>The checksum is a CRC-32C of the rest of the record. It is seeded with the checksum of the previous record, or
/// with that of the segment's header for the first record. So the records form a chain, and an old record in a recycled
/// file is never taken for a new one (rule L2).</para>
/// <para>The head checksum of a batch covers its offset and its fields, and is seeded with the header's checksum. It
/// can be verified without the chain, so a batch after a broken record still proves what was flushed (rules L3 and
/// L4).</para>
/// </remarks>
internal static class LogRecordCodec
{
    public const int HeadBytes = 9;
    public const int BatchPayloadBytes = 28;
    public const int BatchRecordBytes = HeadBytes + BatchPayloadBytes;
    public const int RestatementPayloadBytes = 60;
    public const int EntryHeaderBytes = 25;
    public const int EntryOverheadBytes = HeadBytes + EntryHeaderBytes;
    public const int HardStateRecordBytes = HeadBytes + 16;
    public const int CommitHintRecordBytes = HeadBytes + 8;
    public const int BaseRecordBytes = HeadBytes + 16;
    public const int SnapshotHeaderBytes = 32;

    /// <summary>
    /// The max size of a payload. A larger length on disk is treated as damage, so that no buffer is allocated for it.
    /// </summary>
    public const int MaxPayloadBytes = 256 * 1024 * 1024;

    public static long RoundUpToBlock(long bytes) =>
        (bytes + SegmentHeader.BlockBytes - 1) / SegmentHeader.BlockBytes * SegmentHeader.BlockBytes;

    /// <summary>
    /// Writes the checksum, the length and the kind into a record whose payload is already in place after
    /// <see cref="HeadBytes"/>.
    /// </summary>
    /// <returns>The record's checksum, which is the seed for the next record.</returns>
    public static uint Seal(Span<byte> record, RecordKind kind, uint chain)
    {
        BinaryPrimitives.WriteInt32LittleEndian(record[4..], record.Length - HeadBytes);
        record[8] = (byte)kind;
        uint checksum = Checksum(record, chain);
        BinaryPrimitives.WriteUInt32LittleEndian(record, checksum);
        return checksum;
    }

    /// <summary>
    /// Returns the checksum that a record must have if the previous record's checksum is <paramref name="chain"/>.
    /// </summary>
    public static uint Checksum(ReadOnlySpan<byte> record, uint chain)
    {
        return Crc32C.Continue(chain, record[4..]);
    }

    /// <summary>Returns the size of a mark's record, in bytes.</summary>
    public static int SizeOf(in LogMark mark) =>
        mark.Kind switch
        {
            RecordKind.HardState => HardStateRecordBytes,
            RecordKind.Base => BaseRecordBytes,
            _ => HeadBytes + SnapshotHeaderBytes + mark.Snapshot!.Configuration.Length,
        };

    public static void WriteMark(Span<byte> payload, in LogMark mark)
    {
        if (mark.Kind == RecordKind.HardState)
        {
            BinaryPrimitives.WriteInt64LittleEndian(payload, mark.HardState.Term);
            BinaryPrimitives.WriteUInt64LittleEndian(payload[8..], mark.HardState.Vote.Value);
            return;
        }

        BinaryPrimitives.WriteInt64LittleEndian(payload, mark.Index);
        BinaryPrimitives.WriteInt64LittleEndian(payload[8..], mark.Term);
        if (mark.Snapshot is { } snapshot)
        {
            BinaryPrimitives.WriteInt64LittleEndian(payload[16..], snapshot.ClusterTime);
            BinaryPrimitives.WriteInt64LittleEndian(payload[24..], snapshot.ConfigurationIndex);
            snapshot.Configuration.CopyTo(payload[SnapshotHeaderBytes..]);
        }
    }

    /// <summary>Decodes the payload of a HardState, Base or Snapshot record.</summary>
    public static LogMark ReadMark(RecordKind kind, ReadOnlySpan<byte> payload, int before = 0)
    {
        WireReader reader = new(payload);
        if (kind == RecordKind.HardState)
        {
            return new LogMark(before, kind, new HardState(reader.Int64(), new MemberId(reader.UInt64())), 0, 0);
        }

        long index = reader.Int64();
        long term = reader.Int64();
        SnapshotBase? snapshot =
            kind == RecordKind.Base ? null : new(reader.Int64(), reader.Int64(), reader.TakeRest().ToArray());
        return new LogMark(before, kind, default, index, term, snapshot);
    }

    public static void WriteEntry(Span<byte> payload, in Entry entry)
    {
        BinaryPrimitives.WriteInt64LittleEndian(payload, entry.Index);
        BinaryPrimitives.WriteInt64LittleEndian(payload[8..], entry.Term);
        BinaryPrimitives.WriteInt64LittleEndian(payload[16..], entry.ClusterTime);
        payload[24] = (byte)entry.Kind;
        entry.Body.Span.CopyTo(payload[EntryHeaderBytes..]);
    }

    /// <summary>
    /// Decodes the payload of an entry. The body is copied into a new array (rule L10), or left empty if
    /// <paramref name="withBody"/> is false.
    /// </summary>
    public static Entry ReadEntry(ReadOnlySpan<byte> payload, bool withBody = true) =>
        new(
            BinaryPrimitives.ReadInt64LittleEndian(payload),
            BinaryPrimitives.ReadInt64LittleEndian(payload[8..]),
            (EntryKind)payload[24],
            BinaryPrimitives.ReadInt64LittleEndian(payload[16..]),
            withBody ? payload[EntryHeaderBytes..].ToArray() : default
        );
}

/// <summary>
/// The payload of a <see cref="RecordKind.Batch"/> record: the position up to which the log was flushed before the
/// batch was written, the batch's size with padding, and the number of its other records.
/// </summary>
internal readonly record struct BatchHead(LogPosition Vouched, int Bytes, int Records)
{
    private const int CheckedBytes = 24;

    public void Encode(Span<byte> payload, uint segmentChecksum, long offset)
    {
        BinaryPrimitives.WriteInt64LittleEndian(payload, Vouched.Sequence);
        BinaryPrimitives.WriteInt64LittleEndian(payload[8..], Vouched.Offset);
        BinaryPrimitives.WriteInt32LittleEndian(payload[16..], Bytes);
        BinaryPrimitives.WriteInt32LittleEndian(payload[20..], Records);
        BinaryPrimitives.WriteUInt32LittleEndian(
            payload[CheckedBytes..],
            HeadChecksum(payload, segmentChecksum, offset)
        );
    }

    public static BatchHead Decode(ReadOnlySpan<byte> payload)
    {
        WireReader reader = new(payload);
        return new(new LogPosition(reader.Int64(), reader.Int64()), reader.Int32(), reader.Int32());
    }

    /// <summary>
    /// Decodes a block if it starts with the intact head of a batch of this segment. It does not need the previous
    /// record, so it also works after damage (rule L4).
    /// </summary>
    public static bool TryDecodeAlone(ReadOnlySpan<byte> record, uint segmentChecksum, long offset, out BatchHead head)
    {
        head = default;
        if (record.Length < LogRecordCodec.BatchRecordBytes || record[8] != (byte)RecordKind.Batch)
        {
            return false;
        }
        ReadOnlySpan<byte> payload = record.Slice(LogRecordCodec.HeadBytes, LogRecordCodec.BatchPayloadBytes);
        if (
            BinaryPrimitives.ReadUInt32LittleEndian(payload[CheckedBytes..])
            != HeadChecksum(payload, segmentChecksum, offset)
        )
        {
            return false;
        }
        head = Decode(payload);
        return true;
    }

    private static uint HeadChecksum(ReadOnlySpan<byte> payload, uint segmentChecksum, long offset)
    {
        Span<byte> place = stackalloc byte[8];
        BinaryPrimitives.WriteInt64LittleEndian(place, offset);
        return Crc32C.Continue(Crc32C.Continue(segmentChecksum, place), payload[..CheckedBytes]);
    }
}
