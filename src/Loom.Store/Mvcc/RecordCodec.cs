using System.Buffers.Binary;

namespace Loom.Store.Mvcc;

/// <summary>
/// Encodes and decodes a record, which is one version of a key. The layout is little-endian, and the record store adds
/// a checksum.
/// </summary>
/// <remarks>
/// <code>
/// offset 0     1        9         17      25           27            29
///        flags create   version   lease   key length   tail length   key, tail, value
/// </code>
/// <para>The flags are 0x10 for this layout, plus 1 for a tombstone, which has only its key. The mod revision is not
/// stored, because it is the position under which the record is kept.</para>
/// </remarks>
internal static class RecordCodec
{
    public const int HeaderBytes = 29;
    public const byte Layout = 0x10;

    /// <summary>
    /// The first byte of the head of a large record that is stored in pieces (<see cref="RecordPieces"/>). The head has
    /// all of the record but its value. Each piece starts with <see cref="Piece"/>.
    /// </summary>
    public const byte Head = Layout | 0x02;
    public const byte Piece = Layout | 0x04;

    /// <summary>
    /// The first byte of a stub, which stands for a record without its value (<see cref="RecordStub"/>).
    /// </summary>
    public const byte Stub = Layout | 0x08;

    private const byte Tombstone = 0x01;

    public static int Size(in Change change) =>
        HeaderBytes + change.Key.Length + (change.Tail?.Length ?? 0) + change.Value.Length;

    public static void Write(in Change change, Span<byte> record)
    {
        WriteHeader(
            Layout,
            new(change.Key.Span, change.IsTombstone, change.Create, change.Version, change.Lease, change.Tail),
            record
        );
        change.Value.Span.CopyTo(record[ValueAt(record)..]);
    }

    /// <summary>Writes the part of a record that comes before the value.</summary>
    public static void WriteHeader(byte layout, in RecordHeader header, Span<byte> record)
    {
        record[0] = (byte)(layout | (header.IsTombstone ? Tombstone : 0));
        BinaryPrimitives.WriteInt64LittleEndian(record[1..], header.Create);
        BinaryPrimitives.WriteInt64LittleEndian(record[9..], header.Version);
        BinaryPrimitives.WriteInt64LittleEndian(record[17..], header.Lease);
        BinaryPrimitives.WriteUInt16LittleEndian(record[25..], checked((ushort)header.Key.Length));
        BinaryPrimitives.WriteUInt16LittleEndian(record[27..], checked((ushort)header.Tail.Length));
        header.Key.CopyTo(record[HeaderBytes..]);
        header.Tail.CopyTo(record[(HeaderBytes + header.Key.Length)..]);
    }

    public static byte LayoutOf(ReadOnlySpan<byte> record) => (byte)(record[0] & ~Tombstone);

    /// <summary>
    /// Returns a copy of a record with another first byte, which says whether it is a whole record, the head or a piece
    /// of a large one, or a stub without a value. The tombstone flag is kept.
    /// </summary>
    public static byte[] WithLayout(ReadOnlySpan<byte> record, byte layout) =>
        [(byte)(layout | (record[0] & Tombstone)), .. record[1..]];

    public static bool HasLease(ReadOnlySpan<byte> record) =>
        record.Length >= HeaderBytes && BinaryPrimitives.ReadInt64LittleEndian(record[17..]) != 0;

    public static bool IsTombstone(ReadOnlySpan<byte> record) => (record[0] & Tombstone) != 0;

    public static ReadOnlySpan<byte> Key(ReadOnlySpan<byte> record) => record.Slice(HeaderBytes, KeyLength(record));

    /// <summary>Returns the offset of a record's value, which follows its key and its tail (<see cref="TailValue"/>).</summary>
    public static int ValueAt(ReadOnlySpan<byte> record) =>
        HeaderBytes + KeyLength(record) + BinaryPrimitives.ReadUInt16LittleEndian(record[27..]);

    private static int KeyLength(ReadOnlySpan<byte> record) => BinaryPrimitives.ReadUInt16LittleEndian(record[25..]);

    /// <summary>Decodes the part of a record that the index needs, which is all but the value.</summary>
    public static RecordHeader ReadHeader(RecordKey at, ReadOnlySpan<byte> record)
    {
        byte layout = record.Length > 0 && LayoutOf(record) is Head or Piece or Stub ? LayoutOf(record) : Layout;
        int valueAt = CheckLayout(at, record, layout);
        return new RecordHeader(
            Key(record),
            IsTombstone(record),
            BinaryPrimitives.ReadInt64LittleEndian(record[1..]),
            BinaryPrimitives.ReadInt64LittleEndian(record[9..]),
            BinaryPrimitives.ReadInt64LittleEndian(record[17..]),
            record[(HeaderBytes + KeyLength(record))..valueAt]
        );
    }

    /// <summary>
    /// Decodes a record into a pair, whose key and value are slices of <paramref name="record"/>. A tombstone has only
    /// its key and mod revision.
    /// </summary>
    public static KeyValue Read(RecordKey at, ReadOnlyMemory<byte> record)
    {
        ReadOnlySpan<byte> span = record.Span;
        int valueAt = CheckLayout(at, span);
        return new KeyValue(
            record.Slice(HeaderBytes, KeyLength(span)),
            record[valueAt..],
            new Revision(BinaryPrimitives.ReadInt64LittleEndian(span[1..])),
            new Revision(at.Main),
            BinaryPrimitives.ReadInt64LittleEndian(span[9..]),
            new LeaseId(BinaryPrimitives.ReadInt64LittleEndian(span[17..]))
        );
    }

    /// <summary>Returns the value, as a slice of <paramref name="record"/>.</summary>
    public static ReadOnlySpan<byte> Value(RecordKey at, ReadOnlySpan<byte> record) =>
        record[CheckLayout(at, record)..];

    /// <summary>
    /// Throws unless a record's first byte names the expected kind of record, and its key fits into it. Returns the
    /// offset of the value.
    /// </summary>
    private static int CheckLayout(RecordKey at, ReadOnlySpan<byte> record, byte layout = Layout)
    {
        if (record.Length < HeaderBytes || LayoutOf(record) != layout)
        {
            throw RecordStub.Is(record)
                ? RecordStub.ValueLost(at, Key(record))
                : Malformed(at, "has an unknown layout");
        }

        int valueAt = ValueAt(record);
        return valueAt <= record.Length
            ? valueAt
            : throw Malformed(at, $"has a key and tail of {valueAt - HeaderBytes} bytes in {record.Length}");
    }

    /// <summary>
    /// Creates the error for a record that makes no sense although its checksum matches. No disk has caused that, so
    /// the advice is a restart, which rebuilds the index and verifies it.
    /// </summary>
    public static LoomException Malformed(RecordKey at, string what) =>
        new(
            LoomErrorCode.Corruption,
            $"The record of revision {at.Main}.{at.Sub} {what}. Nothing was changed. Check the memory of this machine, and restart the member."
        );
}

/// <summary>All of a record but its value, which is what the index and the table of leases need.</summary>
internal readonly ref struct RecordHeader(
    ReadOnlySpan<byte> key,
    bool isTombstone,
    long create,
    long version,
    long lease,
    ReadOnlySpan<byte> tail = default
)
{
    public readonly ReadOnlySpan<byte> Key = key;
    public readonly bool IsTombstone = isTombstone;
    public readonly long Create = create;
    public readonly long Version = version;
    public readonly long Lease = lease;
    public readonly ReadOnlySpan<byte> Tail = tail;

    /// <summary>The size of the encoded record without its value.</summary>
    public int Bytes => RecordCodec.HeaderBytes + Key.Length + Tail.Length;
}
