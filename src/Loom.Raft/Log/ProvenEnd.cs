using Loom.Raft.Platform;

namespace Loom.Raft.Log;

/// <summary>Finds out how far a log is known to be flushed. That place is called the proven end.</summary>
/// <remarks>
/// A bad record after the proven end is a write that a crash has torn, and may be cut off. A bad record before it is
/// damage. To cut there would silently drop acknowledged entries, so this class throws (rule L4). It changes no file.
/// </remarks>
internal static class ProvenEnd
{
    /// <summary>
    /// Returns the position up to which the log is known to be flushed. It is the latest of three: the one in the
    /// <see cref="SyncedEnd"/> file, the one that the last batch's header names as flushed, and the end that the header
    /// of a following segment names. At most one batch is intact after it.
    /// </summary>
    /// <remarks>
    /// Segments that start after the proven end are removed from <paramref name="found"/>. No batch of theirs was ever
    /// reported as flushed, because the synced end is flushed before a segment's first batch is reported.
    /// </remarks>
    /// <param name="files">The file system.</param>
    /// <param name="directory">The directory of the log.</param>
    /// <param name="found">All segments, oldest first.</param>
    /// <param name="syncedEnd">The position in the file of the synced end.</param>
    /// <param name="window">A buffer for reading.</param>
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

    /// <summary>
    /// Returns whether intact records end before the place that is known to be flushed, which means damage and not a
    /// torn write.
    /// </summary>
    public static bool MustBeWhole(LogPosition end, LogPosition flushed)
    {
        return end < flushed;
    }

    /// <summary>
    /// Returns whether a batch after the end of the intact records says that the log was flushed beyond that end. Its
    /// header was written only after that part was flushed, so the bad record in between is damage.
    /// </summary>
    private static bool IsVouched(IFile file, uint segmentChecksum, LogPosition end)
    {
        long at = Math.Max(LogRecordCodec.RoundUpToBlock(end.Offset + 1), SegmentHeader.BlockBytes);
        byte[] blocks = new byte[16 * SegmentHeader.BlockBytes];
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
