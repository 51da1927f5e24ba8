using System.Buffers.Binary;
using Loom.Store.Mvcc;

namespace Loom.Store.Storage;

/// <summary>A record as it stands on FASTER's log (the bytes: <see cref="RecordLogScan"/>).</summary>
internal readonly ref struct LoggedRecord(ReadOnlySpan<byte> bytes, int size)
{
    /// <summary>Where the length stands: that of the checksum and the record.</summary>
    public const int SizeOffset = 24;

    public const int ChecksumBytes = sizeof(uint);

    /// <summary>Where the record itself begins.</summary>
    public const int RecordOffset = HeaderBytes + ChecksumBytes;

    private const int HeaderBytes = 28;
    private const ulong Valid = 1UL << 56;

    private readonly ReadOnlySpan<byte> bytes = bytes;

    /// <summary>FASTER has not taken it back.</summary>
    public bool IsValid => (BinaryPrimitives.ReadUInt64LittleEndian(bytes) & Valid) != 0;

    public RecordKey Key =>
        new(BinaryPrimitives.ReadInt64LittleEndian(bytes[8..]), BinaryPrimitives.ReadInt32LittleEndian(bytes[16..]));

    public ReadOnlySpan<byte> Record => bytes[(HeaderBytes + ChecksumBytes)..(HeaderBytes + size)];

    public bool IsIntact =>
        RecordChecksum.Of(Key, Record) == BinaryPrimitives.ReadUInt32LittleEndian(bytes[HeaderBytes..]);

    /// <summary>Bytes that it takes.</summary>
    public int Length => (HeaderBytes + size + 7) & ~7;

    /// <summary>The record at the front of what is left of a page. False: the rest of the page is empty.</summary>
    /// <exception cref="InvalidDataException">There is none.</exception>
    public static bool TryRead(ReadOnlySpan<byte> rest, out LoggedRecord record)
    {
        record = default;
        if (rest.Length < 8 || BinaryPrimitives.ReadUInt64LittleEndian(rest) == 0)
        {
            return false;
        }

        int size = rest.Length < HeaderBytes + ChecksumBytes ? -1 : BinaryPrimitives.ReadInt32LittleEndian(rest[24..]);
        if (size < ChecksumBytes || size > rest.Length - HeaderBytes)
        {
            throw new InvalidDataException($"there is no record header ({size} bytes)");
        }

        record = new(rest, size);
        return true;
    }
}
