using System.Buffers.Binary;
using Loom.Store.Mvcc;

namespace Loom.Store.Storage;

/// <summary>
/// Reads the layout that a record has in FASTER's log. A record takes a multiple of 8 bytes, and never crosses the end
/// of a page. The unused rest of a page is zero.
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
    /// <summary>The offset of the length field, which counts the bytes of the checksum and the record.</summary>
    public const int SizeOffset = 24;

    public const int ChecksumBytes = sizeof(uint);

    /// <summary>The offset of the record itself, after the header.</summary>
    public const int RecordOffset = 32;

    public const int Alignment = 8;

    /// <summary>
    /// Returns the length of the record at the start of <paramref name="rest"/>, which reaches to the end of its page.
    /// It returns 0 if the bytes are no plausible header.
    /// </summary>
    public static int RecordBytes(ReadOnlySpan<byte> rest) => RecordBytes(rest, rest.Length);

    /// <summary>
    /// Returns the length of the record at the start of <paramref name="rest"/>, or 0 if the bytes are no plausible
    /// header. The span may have only some of the <paramref name="room"/> bytes that are left in the page.
    /// </summary>
    public static int RecordBytes(ReadOnlySpan<byte> rest, int room)
    {
        int size = rest.Length < RecordOffset ? 0 : BinaryPrimitives.ReadInt32LittleEndian(rest[SizeOffset..]);
        int most = Math.Min(FasterRecordStore.MaxRecordBytes, room - RecordOffset);
        return size > ChecksumBytes && size - ChecksumBytes <= most ? size - ChecksumBytes : 0;
    }

    /// <summary>Returns how many bytes a record takes in the log, with its header and padding.</summary>
    public static int Length(int recordBytes) => (RecordOffset + recordBytes + Alignment - 1) & -Alignment;

    public static RecordKey KeyOf(ReadOnlySpan<byte> rest) =>
        new(BinaryPrimitives.ReadInt64LittleEndian(rest[8..]), BinaryPrimitives.ReadInt32LittleEndian(rest[16..]));

    /// <summary>
    /// Returns whether the bytes start with an intact record. It tests the zero field before the checksum, because a
    /// search after damage tries many offsets.
    /// </summary>
    public static bool IsIntact(ReadOnlySpan<byte> rest) =>
        RecordBytes(rest) is > 0 and int bytes
        && BinaryPrimitives.ReadInt32LittleEndian(rest[20..]) == 0
        && RecordChecksum.Of(KeyOf(rest), rest.Slice(RecordOffset, bytes))
            == BinaryPrimitives.ReadUInt32LittleEndian(rest[(RecordOffset - ChecksumBytes)..]);
}
