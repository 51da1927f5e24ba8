using System.Buffers.Binary;

namespace Loom.Store.Mvcc;

/// <summary>
/// The payload of a record, little-endian; the store adds a checksum seeded with the record's revision:
/// <code>
/// offset 0     1        9         17      25           29   29 + key length
///        flags create   version   lease   key length   key  value …
/// </code>
/// flags: 0x10 = this layout, +1 = tombstone (then only the key is there). The mod revision is the record's own key.
/// </summary>
internal static class RecordCodec
{
    public const int HeaderBytes = 29;
    public const byte Layout = 0x10;

    /// <summary>
    /// First byte of what stands for a record in pieces, and of a piece (<see cref="RecordPieces"/>).
    /// </summary>
    public const byte Head = Layout | 0x02;
    public const byte Piece = Layout | 0x04;

    /// <summary>First byte of what stands for a record without its value (<see cref="RecordStub"/>).</summary>
    public const byte Stub = Layout | 0x08;

    private const byte Tombstone = 0x01;

    public static int Size(in Change change) => HeaderBytes + change.Key.Length + change.Value.Length;

    public static void Write(in Change change, Span<byte> record)
    {
        WriteHeader(
            Layout,
            new(change.Key.Span, change.IsTombstone, change.Create, change.Version, change.Lease),
            record
        );
        change.Value.Span.CopyTo(record[(HeaderBytes + change.Key.Length)..]);
    }

    /// <summary>Writes all that stands before the value.</summary>
    public static void WriteHeader(byte layout, in RecordHeader header, Span<byte> record)
    {
        record[0] = (byte)(layout | (header.IsTombstone ? Tombstone : 0));
        BinaryPrimitives.WriteInt64LittleEndian(record[1..], header.Create);
        BinaryPrimitives.WriteInt64LittleEndian(record[9..], header.Version);
        BinaryPrimitives.WriteInt64LittleEndian(record[17..], header.Lease);
        BinaryPrimitives.WriteInt32LittleEndian(record[25..], header.Key.Length);
        header.Key.CopyTo(record[HeaderBytes..]);
    }

    public static byte LayoutOf(ReadOnlySpan<byte> record) => (byte)(record[0] & ~Tombstone);

    /// <summary>A copy that begins with another layout.</summary>
    public static byte[] WithLayout(ReadOnlySpan<byte> record, byte layout) =>
        [(byte)(layout | (record[0] & Tombstone)), .. record[1..]];

    public static bool HasLease(ReadOnlySpan<byte> record) =>
        record.Length >= HeaderBytes && BinaryPrimitives.ReadInt64LittleEndian(record[17..]) != 0;

    public static bool IsTombstone(ReadOnlySpan<byte> record) => (record[0] & Tombstone) != 0;

    public static ReadOnlySpan<byte> Key(ReadOnlySpan<byte> record) =>
        record.Slice(HeaderBytes, BinaryPrimitives.ReadInt32LittleEndian(record[25..]));

    /// <summary>What the index needs of a record.</summary>
    public static RecordHeader ReadHeader(RecordKey at, ReadOnlySpan<byte> record)
    {
        byte layout = record.Length > 0 && LayoutOf(record) is Head or Piece or Stub ? LayoutOf(record) : Layout;
        int keyLength = CheckLayout(at, record, layout);
        return new RecordHeader(
            record.Slice(HeaderBytes, keyLength),
            IsTombstone(record),
            BinaryPrimitives.ReadInt64LittleEndian(record[1..]),
            BinaryPrimitives.ReadInt64LittleEndian(record[9..]),
            BinaryPrimitives.ReadInt64LittleEndian(record[17..])
        );
    }

    /// <summary>
    /// The pair; its key and value are slices of <paramref name="record"/>. A tombstone has only its key and mod
    /// revision.
    /// </summary>
    public static KeyValue Read(RecordKey at, ReadOnlyMemory<byte> record)
    {
        ReadOnlySpan<byte> span = record.Span;
        int keyLength = CheckLayout(at, span);
        return new KeyValue(
            record.Slice(HeaderBytes, keyLength),
            record[(HeaderBytes + keyLength)..],
            new Revision(BinaryPrimitives.ReadInt64LittleEndian(span[1..])),
            new Revision(at.Main),
            BinaryPrimitives.ReadInt64LittleEndian(span[9..]),
            new LeaseId(BinaryPrimitives.ReadInt64LittleEndian(span[17..]))
        );
    }

    /// <summary>The value, as a slice of <paramref name="record"/>.</summary>
    public static ReadOnlySpan<byte> Value(RecordKey at, ReadOnlySpan<byte> record) =>
        record[(HeaderBytes + CheckLayout(at, record))..];

    /// <summary>Length of the key.</summary>
    private static int CheckLayout(RecordKey at, ReadOnlySpan<byte> record, byte layout = Layout)
    {
        if (record.Length < HeaderBytes || LayoutOf(record) != layout)
        {
            throw RecordStub.Is(record)
                ? RecordStub.ValueLost(at, Key(record))
                : Malformed(at, "has an unknown layout");
        }

        int keyLength = BinaryPrimitives.ReadInt32LittleEndian(record[25..]);
        return (uint)keyLength <= (uint)(record.Length - HeaderBytes)
            ? keyLength
            : throw Malformed(at, $"has a key of {keyLength} bytes in {record.Length}");
    }

    /// <summary>Its checksum matches, so no disk did this. A restart builds the index anew, and verifies it.</summary>
    public static LoomException Malformed(RecordKey at, string what) =>
        new(
            LoomErrorCode.Corruption,
            $"The record of revision {at.Main}.{at.Sub} {what}. Nothing was changed. Check the memory of this machine, and restart the member."
        );
}

/// <summary>What the index, and the table of leases, need of a record.</summary>
internal readonly ref struct RecordHeader(
    ReadOnlySpan<byte> key,
    bool isTombstone,
    long create,
    long version,
    long lease
)
{
    public readonly ReadOnlySpan<byte> Key = key;
    public readonly bool IsTombstone = isTombstone;
    public readonly long Create = create;
    public readonly long Version = version;
    public readonly long Lease = lease;
}
