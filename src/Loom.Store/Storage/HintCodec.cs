using System.Buffers;
using System.Buffers.Binary;
using Loom.Platform;
using Loom.Store.Mvcc;
using static Loom.Store.Mvcc.Varint;

namespace Loom.Store.Storage;

/// <summary>
/// Receives a record's address and all that a start needs to know about the record, which is all but its value. The key
/// and the tail in <paramref name="header"/> are valid only during the call.
/// </summary>
internal delegate void RecordVisitor(long address, RecordKey at, in RecordHeader header, RecordMark mark);

/// <summary>
/// An intact block of a hint file. It holds a second copy of all but the value of each record between two addresses of
/// the record log.
/// </summary>
internal readonly record struct HintBlock(long From, long Until, ReadOnlyMemory<byte> Records);

/// <summary>
/// Encodes and decodes hint files (see <see cref="HintFiles"/>). A file consists of small blocks, so that damage
/// destroys only a few hints. Fixed-size fields are little-endian. The other numbers are varints with seven bits in
/// each byte, and a signed one has its sign in the lowest bit.
/// <code>
/// 0 "LMHB" | 4 i32 bytes of the block | 8 u32 CRC-32C of all other bytes
/// 12 i64 first address | 20 i64 address of the end
/// 28 for each record:
///    (address - previous address) / 8 | signed main - previous main | signed sub | u8 flags: 1 tombstone, 2 lease, 4 tail
///    bytes that the key shares with the previous key | number of further bytes of the key | those bytes
///    signed main - create | version | i64 lease, if it has one | bytes of the whole record | u64 its hash
///    length and bytes (ZeroRuns) of the tail, if it has one
/// </code>
/// </summary>
internal sealed class HintCodec
{
    public const int HeaderBytes = 28;

    /// <summary>
    /// No block is larger: one that is nearly full, and then the hint of the largest record. So a damaged length cannot
    /// make a reader allocate more.
    /// </summary>
    public const int MaxBlockBytes = HeaderBytes + FullBlockBytes + MostBesideKey + RecordPieces.MaxWholeBytes;

    private const int FullBlockBytes = 2048;
    private const byte Tombstone = 1;
    private const byte HasLease = 2;
    private const byte HasTail = 4;

    // The maximum size of a hint without key and tail: ten numbers of up to ten bytes, the flags, the lease and the hash.
    private const int MostBesideKey = 117;

    private readonly ArrayBufferWriter<byte> bytes = new();
    private readonly ArrayBufferWriter<byte> blocks = new();
    private byte[] key = new byte[256];
    private byte[] tailBuffer = [];
    private int keyLength;
    private long first;
    private long address;
    private long main;

    /// <summary>
    /// The encoded blocks that are finished, ready to be written to a hint file (<see cref="HintFiles"/>).
    /// </summary>
    public ReadOnlySpan<byte> Blocks => blocks.WrittenSpan;

    /// <summary>Writes the finished blocks to a file, and forgets them.</summary>
    public void MoveTo(Stream file)
    {
        file.Write(Blocks);
        blocks.ResetWrittenCount();
    }

    private static ReadOnlySpan<byte> Magic => "LMHB"u8;

    /// <summary>
    /// Starts a new block of a hint file (<see cref="HintFiles"/>), for the records from the address
    /// <paramref name="from"/> of the record log on.
    /// </summary>
    public void Begin(long from)
    {
        bytes.ResetWrittenCount();
        first = from;
        address = from;
        main = 0;
        keyLength = 0;
    }

    /// <summary>
    /// Finishes the current block of a hint file (<see cref="HintFiles"/>), which then covers all records below the
    /// address <paramref name="until"/>.
    /// </summary>
    public void End(long until)
    {
        if (until == first)
        {
            return;
        }

        Span<byte> block = blocks.GetSpan(HeaderBytes + bytes.WrittenCount)[..(HeaderBytes + bytes.WrittenCount)];
        Magic.CopyTo(block);
        BinaryPrimitives.WriteInt32LittleEndian(block[4..], block.Length);
        BinaryPrimitives.WriteInt64LittleEndian(block[12..], first);
        BinaryPrimitives.WriteInt64LittleEndian(block[20..], until);
        bytes.WrittenSpan.CopyTo(block[HeaderBytes..]);
        BinaryPrimitives.WriteUInt32LittleEndian(block[8..], Crc32C.OfHeader(block));
        blocks.Advance(block.Length);
    }

    public void Add(long place, RecordKey at, ReadOnlyMemory<byte> stored) =>
        Add(place, at, RecordCodec.ReadHeader(at, stored.Span), RecordPieces.MarkOf(at, stored.Span));

    /// <summary>
    /// Encodes the hint of the record at the address <paramref name="place"/>, which is all of the record but its
    /// value. Records must be added in the order of their addresses.
    /// </summary>
    public void Add(long place, RecordKey at, in RecordHeader header, RecordMark mark)
    {
        if (bytes.WrittenCount >= FullBlockBytes)
        {
            End(place);
            Begin(place);
        }

        int shared = header.Key.CommonPrefixLength(key.AsSpan(0, keyLength));
        ReadOnlySpan<byte> own = header.Key[shared..];
        Span<byte> room = bytes.GetSpan(MostBesideKey + own.Length + header.Tail.Length);
        Span<byte> rest = room;
        Put(ref rest, (ulong)(place - address) / 8);
        Put(ref rest, Signed(at.Main - main));
        Put(ref rest, Signed(at.Sub));
        Put(
            ref rest,
            (header.IsTombstone ? Tombstone : 0u)
                | (header.Lease != 0 ? HasLease : 0u)
                | (header.Tail.IsEmpty ? 0u : HasTail)
        );
        Put(ref rest, (ulong)shared);
        Put(ref rest, (ulong)own.Length);
        own.CopyTo(rest);
        rest = rest[own.Length..];
        Put(ref rest, Signed(at.Main - header.Create));
        Put(ref rest, (ulong)header.Version);
        if (header.Lease != 0)
        {
            PutWord(ref rest, (ulong)header.Lease);
        }

        Put(ref rest, (ulong)mark.Bytes);
        PutWord(ref rest, mark.Hash);
        if (!header.Tail.IsEmpty)
        {
            Put(ref rest, (ulong)header.Tail.Length);
            ZeroRuns.Put(ref rest, header.Tail);
        }

        bytes.Advance(room.Length - rest.Length);
        address = place;
        main = at.Main;
        SetKey(shared, own);
    }

    /// <summary>
    /// Returns the size of the block of a hint file that starts with these bytes, or 0 if they are not the header of one.
    /// </summary>
    public static int BytesOfBlock(ReadOnlySpan<byte> header)
    {
        if (header.Length < HeaderBytes || !header.StartsWith(Magic))
        {
            return 0;
        }

        int length = BinaryPrimitives.ReadInt32LittleEndian(header[4..]);
        return length is >= HeaderBytes and <= MaxBlockBytes ? length : 0;
    }

    /// <summary>Returns the block of a hint file that these bytes are, or null if they are cut or damaged.</summary>
    public static HintBlock? Verify(ReadOnlyMemory<byte> block)
    {
        ReadOnlySpan<byte> span = block.Span;
        return
            span.Length >= HeaderBytes
            && BytesOfBlock(span) == span.Length
            && BinaryPrimitives.ReadUInt32LittleEndian(span[8..]) == Crc32C.OfHeader(span)
            ? new(
                BinaryPrimitives.ReadInt64LittleEndian(span[12..]),
                BinaryPrimitives.ReadInt64LittleEndian(span[20..]),
                block[HeaderBytes..]
            )
            : null;
    }

    /// <summary>
    /// Decodes a block of a hint file, and calls <paramref name="visit"/> with all but the value of each of its records
    /// that lies between two addresses.
    /// </summary>
    public void Read(HintBlock block, long from, long until, RecordVisitor visit)
    {
        address = block.From;
        main = 0;
        keyLength = 0;
        for (ReadOnlySpan<byte> rest = block.Records.Span; !rest.IsEmpty; )
        {
            address += (long)Take(ref rest) * 8;
            main += TakeSigned(ref rest);
            RecordKey at = new(main, (int)TakeSigned(ref rest));
            ulong flags = Take(ref rest);
            int prefixLength = (int)Take(ref rest);
            int suffixLength = (int)Take(ref rest);
            SetKey(prefixLength, rest[..suffixLength]);
            rest = rest[suffixLength..];
            long create = main - TakeSigned(ref rest);
            long version = (long)Take(ref rest);
            long lease = (flags & HasLease) != 0 ? (long)TakeWord(ref rest) : 0;
            int length = (int)Take(ref rest);
            RecordMark mark = new(TakeWord(ref rest), length, lease != 0);
            ReadOnlySpan<byte> tail = (flags & HasTail) != 0 ? TakeTail(ref rest) : [];
            if (address >= from && address < until)
            {
                RecordHeader header = new(
                    key.AsSpan(0, keyLength),
                    (flags & Tombstone) != 0,
                    create,
                    version,
                    lease,
                    tail
                );
                visit(address, at, header, mark);
            }
        }
    }

    private ReadOnlySpan<byte> TakeTail(scoped ref ReadOnlySpan<byte> rest)
    {
        int length = (int)Take(ref rest);
        if (tailBuffer.Length < length)
        {
            tailBuffer = new byte[2 * length];
        }

        return tailBuffer.AsSpan(0, ZeroRuns.Take(ref rest, tailBuffer));
    }

    private void SetKey(int shared, ReadOnlySpan<byte> own)
    {
        keyLength = shared + own.Length;
        if (key.Length < keyLength)
        {
            Array.Resize(ref key, 2 * keyLength);
        }

        own.CopyTo(key.AsSpan(shared));
    }

    private static ulong Signed(long number) => (ulong)((number << 1) ^ (number >> 63));

    private static long TakeSigned(ref ReadOnlySpan<byte> rest)
    {
        ulong number = Take(ref rest);
        return (long)(number >> 1) ^ -(long)(number & 1);
    }

    private static void PutWord(ref Span<byte> rest, ulong word)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(rest, word);
        rest = rest[sizeof(ulong)..];
    }

    private static ulong TakeWord(ref ReadOnlySpan<byte> rest)
    {
        ulong word = BinaryPrimitives.ReadUInt64LittleEndian(rest);
        rest = rest[sizeof(ulong)..];
        return word;
    }
}
