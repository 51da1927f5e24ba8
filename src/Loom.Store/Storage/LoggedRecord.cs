using System.Buffers.Binary;
using Loom.Store.Mvcc;

namespace Loom.Store.Storage;

/// <summary>
/// A record as it stands on FASTER's log. It takes a multiple of 8 bytes. Records do not cross pages: the rest of a
/// page is zero.
/// <code>
/// offset 0  FASTER's word, which nothing reads again
///        8  main i64
///        16 sub i32, zero i32
///        24 length i32 of what follows
///        28 crc32c u32 of the record, seeded with main and sub
///        32 record, filled up with zeros
/// </code>
/// </summary>
internal static class LoggedRecord
{
    /// <summary>Where the length stands: that of the checksum and the record.</summary>
    public const int SizeOffset = 24;

    public const int ChecksumBytes = sizeof(uint);

    /// <summary>Where the record itself begins.</summary>
    public const int RecordOffset = 32;

    public const int Alignment = 8;

    /// <summary>Bytes of the record at the front of what is left of a page, by its header. 0: that is no header.</summary>
    public static int RecordBytes(ReadOnlySpan<byte> rest) => RecordBytes(rest, rest.Length);

    /// <summary>As above, where only a part of those <paramref name="room"/> bytes is at hand.</summary>
    public static int RecordBytes(ReadOnlySpan<byte> rest, int room)
    {
        int size = rest.Length < RecordOffset ? 0 : BinaryPrimitives.ReadInt32LittleEndian(rest[SizeOffset..]);
        int most = Math.Min(FasterRecordStore.MaxRecordBytes, room - RecordOffset);
        return size > ChecksumBytes && size - ChecksumBytes <= most ? size - ChecksumBytes : 0;
    }

    /// <summary>Bytes that a record takes on the log.</summary>
    public static int Length(int recordBytes) => (RecordOffset + recordBytes + Alignment - 1) & -Alignment;

    public static RecordKey KeyOf(ReadOnlySpan<byte> rest) =>
        new(BinaryPrimitives.ReadInt64LittleEndian(rest[8..]), BinaryPrimitives.ReadInt32LittleEndian(rest[16..]));

    /// <summary>Whether an intact record stands at the front. The zero is looked at first: a search tries many places.</summary>
    public static bool IsIntact(ReadOnlySpan<byte> rest) =>
        RecordBytes(rest) is > 0 and int bytes
        && BinaryPrimitives.ReadInt32LittleEndian(rest[20..]) == 0
        && RecordChecksum.Of(KeyOf(rest), rest.Slice(RecordOffset, bytes))
            == BinaryPrimitives.ReadUInt32LittleEndian(rest[(RecordOffset - ChecksumBytes)..]);
}
