using Loom.Raft.Platform;

namespace Loom.Raft.Log;

/// <summary>
/// Finds out how far a log is known to be flushed, and tells a torn tail from damage, which it refuses (L4). Changes
/// nothing.
/// </summary>
internal static class ProvenEnd
{
    /// <summary>
    /// The newest of the synced end, what the last batch vouches for, and the link of a following segment.
    /// The intact records behind it are at most one batch. Segments that begin behind it are taken off the list. The
    /// synced end is flushed before a new segment's first batch is reported, so these segments were never reported.
    /// </summary>
    /// <param name="files">Where.</param>
    /// <param name="directory">Of the log.</param>
    /// <param name="found">All segments, oldest first.</param>
    /// <param name="syncedEnd">What the file of the synced end says.</param>
    /// <param name="window">Buffer to read through.</param>
    public static LogPosition Find(
        IFileSystem files,
        string directory,
        List<FoundSegment> found,
        LogPosition syncedEnd,
        byte[] window
    )
    {
        LogPosition proven = syncedEnd;
        for (; found.Count > 0; found.RemoveAt(found.Count - 1))
        {
            (long sequence, SegmentHeader header, uint checksum) = found[^1];
            using IFile file = files.Open(SegmentHeader.PathOf(directory, sequence), create: false);
            SegmentScan scan = new(file, SegmentHeader.BlockBytes, checksum, file.Length, window);
            while (scan.Next(out ScannedRecord record))
            {
                if (record.Kind == RecordKind.Batch)
                {
                    proven = Max(proven, BatchHead.Decode(record.Payload).Vouched);
                }
            }

            LogPosition end = new(sequence, scan.End);
            if (MustBeWhole(end, proven) || IsVouched(file, checksum, end))
            {
                throw LogDamage.At(
                    directory,
                    sequence,
                    scan.End,
                    "a record below the end that was flushed does not match its checksum"
                );
            }
            if (proven.Sequence == sequence)
            {
                return proven;
            }
            if (header.PreviousEnd > 0)
            {
                proven = Max(proven, new LogPosition(sequence - 1, header.PreviousEnd));
            }
        }

        throw LogDamage.At(directory, syncedEnd.Sequence, 0, "no segment holds an intact restatement");
    }

    /// <summary>What ends before the end that was flushed is damaged, not torn.</summary>
    public static bool MustBeWhole(LogPosition end, LogPosition flushed)
    {
        return end < flushed;
    }

    /// <summary>
    /// Looks for heads of batches behind the end of the chain: one of them was written only after everything up to its
    /// <c>vouched</c> was flushed.
    /// </summary>
    private static bool IsVouched(IFile file, uint segmentChecksum, LogPosition end)
    {
        long at = Math.Max(RecordCodec.RoundUpToBlock(end.Offset + 1), SegmentHeader.BlockBytes);
        byte[] blocks = new byte[64 * SegmentHeader.BlockBytes];
        for (int length; (length = file.Read(at, blocks)) > 0; at += length)
        {
            for (int block = 0; block < length; block += SegmentHeader.BlockBytes)
            {
                if (
                    BatchHead.TryDecodeAlone(
                        blocks.AsSpan(block, length - block),
                        segmentChecksum,
                        at + block,
                        out BatchHead head
                    )
                    && head.Vouched > end
                )
                {
                    return true;
                }
            }
        }

        return false;
    }

    private static LogPosition Max(LogPosition x, LogPosition y) => x > y ? x : y;
}
