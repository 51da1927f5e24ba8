using System.Buffers.Binary;
using Loom.Store.Mvcc;
using Microsoft.Win32.SafeHandles;

namespace Loom.Store.Storage;

/// <summary>
/// Reads record files and checks everything in them that FASTER would believe: headers, lengths, checksums, and that
/// no record links to another. FASTER is given only what has passed. One thread.
/// </summary>
/// <remarks>
/// A record in the files, all multiples of 8 bytes:
/// <code>
/// offset 0  FASTER's word: 48 bits of zeros, flags
///        8  main i64
///        16 sub i32, zero i32
///        24 length i32 of what follows
///        28 crc32c u32 of the record, seeded with main and sub
///        32 record, filled up with zeros
/// </code>
/// Records do not cross pages: the rest of a page is zero.
/// </remarks>
internal sealed class RecordLogScan(string path, int pageBytes, int segmentBytes)
{
    private const int HeaderBytes = 28;
    private const ulong Valid = 1UL << 56;
    private const ulong InNewVersion = 1UL << 61;

    // Dirty and modified are FASTER's own notes without meaning here; any other flag is none that a record of ours has.
    private const ulong Known = Valid | InNewVersion | (1UL << 59) | (1UL << 62);

    private byte[] buffer = [];
    private LogExtent extent;

    /// <summary>Shows all records of a checkpoint to a rebuild, and finishes that.</summary>
    /// <param name="of">The checkpoint's addresses.</param>
    /// <param name="rebuild">Sees every record.</param>
    /// <param name="found">Is told the address of each.</param>
    /// <exception cref="LoomException">Corruption: the files are not what the checkpoint was taken of.</exception>
    public void Run(LogExtent of, IRecordRebuild rebuild, Action<RecordKey, long>? found = null)
    {
        Run(of, of.Begin, of.End, (long address, RecordKey at, in RecordHeader header, RecordMark mark) =>
        {
            rebuild.Add(at, header, mark);
            found?.Invoke(at, address);
        });
        rebuild.Finish();
    }

    /// <summary>Shows the records between two addresses of a checkpoint.</summary>
    /// <exception cref="CheckpointDamagedException">The files are damaged; names the file and the place.</exception>
    public void Run(LogExtent of, long from, long until, RecordVisitor visit)
    {
        extent = of;
        int most = (int)Math.Min(pageBytes, until - from);
        buffer = buffer.Length >= most ? buffer : GC.AllocateUninitializedArray<byte>(most);
        for (long at = from; at < until; )
        {
            long pageEnd = Math.Min(until, ((at / pageBytes) + 1) * pageBytes);
            Span<byte> page = buffer.AsSpan(0, (int)(pageEnd - at));
            Read(at, page);
            ScanPage(at, page, pageEnd == extent.End, visit);
            at = pageEnd;
        }
    }

    private void ScanPage(long address, ReadOnlySpan<byte> page, bool isLast, RecordVisitor visit)
    {
        int at = 0;
        while (at < page.Length)
        {
            ReadOnlySpan<byte> rest = page[at..];
            ulong word =
                rest.Length >= 8
                    ? BinaryPrimitives.ReadUInt64LittleEndian(rest)
                    : throw Damaged(address + at, "a record does not fit");
            if (word == 0)
            {
                if (isLast || rest.ContainsAnyExcept((byte)0))
                {
                    throw Damaged(address + at, "there is a hole where records are");
                }

                return;
            }

            at += ScanRecord(address + at, word, rest, visit);
        }
    }

    private int ScanRecord(long address, ulong word, ReadOnlySpan<byte> bytes, RecordVisitor visit)
    {
        int size =
            bytes.Length < HeaderBytes + LoggedRecord.ChecksumBytes
                ? -1
                : BinaryPrimitives.ReadInt32LittleEndian(bytes[24..]);
        if (
            (word & ~Known) != 0
            || size < LoggedRecord.ChecksumBytes
            || size > FasterRecordStore.MaxRecordBytes + LoggedRecord.ChecksumBytes
        )
        {
            throw Damaged(address, $"there is no record header (word {word:x16}, {size} bytes)");
        }

        int length = (HeaderBytes + size + 7) & ~7;
        RecordKey key = new(
            BinaryPrimitives.ReadInt64LittleEndian(bytes[8..]),
            BinaryPrimitives.ReadInt32LittleEndian(bytes[16..])
        );
        if (length > bytes.Length || BinaryPrimitives.ReadInt32LittleEndian(bytes[20..]) != 0)
        {
            throw Damaged(address, $"the record {key.Main}.{key.Sub} of {size} bytes does not fit");
        }

        if (IsRecovered(address, word))
        {
            ReadOnlySpan<byte> record = bytes[(HeaderBytes + LoggedRecord.ChecksumBytes)..(HeaderBytes + size)];
            if (RecordChecksum.Of(key, record) != BinaryPrimitives.ReadUInt32LittleEndian(bytes[HeaderBytes..]))
            {
                throw Damaged(address, $"the checksum of the record {key.Main}.{key.Sub} does not match");
            }

            visit(address, key, RecordCodec.ReadHeader(key, record), RecordPieces.MarkOf(key, record));
        }

        return length;
    }

    /// <summary>
    /// FASTER takes back what was written behind the checkpoint's version; with the fence there is none of the
    /// applier's (H8).
    /// </summary>
    private bool IsRecovered(long address, ulong word) =>
        (word & Valid) != 0 && (address < extent.Fuzzy || (word & InNewVersion) == 0);

    private void Read(long address, Span<byte> target)
    {
        string file = $"{path}.{address / segmentBytes}";
        try
        {
            using SafeFileHandle handle = File.OpenHandle(file, share: FileShare.ReadWrite | FileShare.Delete);
            for (int got = 0; got < target.Length; )
            {
                int read = RandomAccess.Read(handle, target[got..], (address % segmentBytes) + got);
                got += read > 0 ? read : throw Damaged(address + got, "the file ends early");
            }
        }
        catch (IOException e) when (OpenProblem.Of(e) is null)
        {
            throw new CheckpointDamagedException(file, address % segmentBytes, e.Message, e);
        }
    }

    private CheckpointDamagedException Damaged(long address, string what) =>
        new($"{path}.{address / segmentBytes}", address % segmentBytes, what);
}
