using System.Buffers.Binary;
using Loom.Raft.Platform;

namespace Loom.Raft.Log;

/// <summary>A record that a scan has read. Its payload is valid only until the scan reads the next record.</summary>
internal readonly ref struct ScannedRecord(RecordKind kind, long offset, ReadOnlySpan<byte> payload)
{
    public RecordKind Kind { get; } = kind;

    public long Offset { get; } = offset;

    public ReadOnlySpan<byte> Payload { get; } = payload;
}

/// <summary>
/// Reads the records of one segment in order, and stops at the first one whose checksum does not continue from that of
/// the previous record. It can start after the header, or at any batch for which the previous checksum is known.
/// </summary>
/// <remarks>Invariant: all that the scan has passed, up to <see cref="End"/>, is verified.</remarks>
internal sealed class SegmentScan
{
    private readonly IFile file;
    private readonly long limit;
    private byte[] window;
    private long windowStart;
    private int windowBytes;
    private long batchEnd;
    private int recordsLeft;

    /// <summary>Creates a scan of a segment file that starts at the first record of a batch.</summary>
    /// <param name="file">The segment's file.</param>
    /// <param name="offset">The offset at which the batch starts.</param>
    /// <param name="checksum">The checksum of the record before the batch.</param>
    /// <param name="limit">The offset at which to stop, because later records are not part of the log.</param>
    /// <param name="window">A buffer for reading. The scan allocates a larger one if a record needs it.</param>
    public SegmentScan(IFile file, long offset, uint checksum, long limit, byte[] window)
    {
        this.file = file;
        this.limit = limit;
        this.window = window;
        End = batchEnd = offset;
        Checksum = checksum;
    }

    /// <summary>
    /// The offset after the last verified record. After the last record of a batch, it includes the batch's padding if
    /// that is intact.
    /// </summary>
    public long End { get; private set; }

    /// <summary>The checksum of the last verified record.</summary>
    public uint Checksum { get; private set; }

    /// <summary>
    /// The checksum of the record before the current batch. A later scan needs it to start at this batch.
    /// </summary>
    public uint ChecksumBeforeBatch { get; private set; }

    /// <summary>Reads the next record. Returns false if there is no further valid record.</summary>
    public bool Next(out ScannedRecord record)
    {
        record = default;
        if (recordsLeft > 0)
        {
            if (!TryRead(out record))
            {
                return false;
            }
            recordsLeft--;
            if (recordsLeft == 0)
            {
                SkipPadding();
            }
            return true;
        }

        // End is below batchEnd if the padding is cut off or damaged. Nothing after that belongs to the chain.
        if (End != batchEnd || End >= limit)
        {
            return false;
        }
        long offset = End;
        uint before = Checksum;
        if (!TryRead(out record, RecordKind.Batch))
        {
            return false;
        }
        BatchHead head = BatchHead.Decode(record.Payload);
        ChecksumBeforeBatch = before;
        batchEnd = offset + head.Bytes;
        recordsLeft = head.Records;
        if (recordsLeft == 0)
        {
            SkipPadding();
        }
        return true;
    }

    private bool TryRead(out ScannedRecord record, RecordKind? required = null)
    {
        record = default;
        if (!Fill(LogRecordCodec.HeadBytes))
        {
            return false;
        }
        int at = (int)(End - windowStart);
        int length = BinaryPrimitives.ReadInt32LittleEndian(window.AsSpan(at + 4));
        RecordKind kind = (RecordKind)window[at + 8];
        if (
            (uint)length > LogRecordCodec.MaxPayloadBytes
            || kind is < RecordKind.Batch or > RecordKind.Snapshot
            || (required is { } only && kind != only)
            || (required is null && kind == RecordKind.Batch)
            || length < LeastPayloadBytes(kind)
            || !Fill(LogRecordCodec.HeadBytes + length)
        )
        {
            return false;
        }
        at = (int)(End - windowStart);
        ReadOnlySpan<byte> bytes = window.AsSpan(at, LogRecordCodec.HeadBytes + length);
        uint checksum = LogRecordCodec.Checksum(bytes, Checksum);
        if (checksum != BinaryPrimitives.ReadUInt32LittleEndian(bytes))
        {
            return false;
        }
        record = new ScannedRecord(kind, End, bytes[LogRecordCodec.HeadBytes..]);
        Checksum = checksum;
        End += bytes.Length;
        return true;
    }

    public static int LeastPayloadBytes(RecordKind kind) =>
        kind switch
        {
            RecordKind.Batch => LogRecordCodec.BatchPayloadBytes,
            RecordKind.Restatement => LogRecordCodec.RestatementPayloadBytes,
            RecordKind.Entry => LogRecordCodec.EntryHeaderBytes,
            RecordKind.Snapshot => LogRecordCodec.SnapshotHeaderBytes,
            RecordKind.Configuration or RecordKind.CommitHint => 8,
            _ => 16,
        };

    /// <summary>
    /// Moves <see cref="End"/> past the zeros that fill the batch's last block, if they are all there. Damage to this
    /// padding loses no record of the batch, but the scan skips only bytes that it has verified as padding.
    /// </summary>
    private void SkipPadding()
    {
        long end = End,
            left = batchEnd - end;
        if (batchEnd > limit || left is < 0 or >= SegmentHeader.BlockBytes)
        {
            return;
        }

        // Do not refill the window here, because it holds the payload that the caller is about to get.
        Span<byte> padding = stackalloc byte[(int)left];
        int inWindow = (int)Math.Clamp(windowStart + windowBytes - end, 0, left);
        window.AsSpan((int)(end - windowStart), inWindow).CopyTo(padding);
        if (inWindow < left && file.Read(end + inWindow, padding[inWindow..]) < left - inWindow)
        {
            return;
        }
        if (!padding.ContainsAnyExcept((byte)0))
        {
            End = batchEnd;
        }
    }

    /// <summary>
    /// Makes sure that the read buffer holds the <paramref name="count"/> bytes after the last verified record
    /// (<see cref="End"/>). Returns false if the scan's limit or the end of the file comes first.
    /// </summary>
    private bool Fill(int count)
    {
        if (End + count > limit)
        {
            return false;
        }
        if (End >= windowStart && End + count <= windowStart + windowBytes)
        {
            return true;
        }
        if (count > window.Length)
        {
            // Never allocate for a length that the file cannot hold.
            if (End + count > file.Length)
            {
                return false;
            }
            window = new byte[count];
        }

        windowStart = End;
        windowBytes = file.Read(End, window.AsSpan(0, (int)Math.Min(window.Length, limit - End)));
        return windowBytes >= count;
    }
}
