using System.Buffers.Binary;
using Loom.Raft.Platform;

namespace Loom.Raft.Log;

/// <summary>
/// Makes durable what a <see cref="LogScan"/> has read, before the member reports any of it (rule L5). After a process
/// was killed, the scan may have read records that are only in the page cache, and that the next power cut would lose.
/// Call <see cref="Flush"/> first, and then <see cref="Settle"/>.
/// </summary>
internal sealed class LogRecovery(IFileSystem files, string directory, LogScan scan)
{
    /// <summary>
    /// Removes the segments from which no batch was ever reported as flushed. Then flushes the other segments and the
    /// directory.
    /// </summary>
    public void Flush()
    {
        foreach (string name in files.ListFiles(directory))
        {
            if (SegmentHeader.SequenceOf(name) is { } sequence && sequence > scan.End.Sequence)
            {
                string path = SegmentHeader.PathOf(directory, sequence);
                if (scan.Unproven.Count == 0 || !RescueFile.TryTakeBack(files, directory, path))
                {
                    files.Delete(path);
                }
            }
        }

        foreach (SegmentFile segment in scan.Segments)
        {
            using IFile file = files.Open(SegmentHeader.PathOf(directory, segment.Sequence), create: false);
            file.Flush();
        }

        files.FlushDirectory(directory);
    }

    /// <summary>
    /// Writes the intact records whose flush is not proven again, into a fresh segment, and flushes them there. Then
    /// cuts off the unused rest of the last old segment (rule L2).
    /// </summary>
    /// <remarks>
    /// <para>To flush those records in place is not enough. If the process ended because a flush had failed, the kernel
    /// has marked their pages as clean. It then serves them from memory, and a flush writes nothing.</para>
    /// <para>The old copy stays until the new one is flushed. After that it is ignored, because the new segment's
    /// header says that the old segment ends before it. On a full disk, the <see cref="RescueFile"/> becomes the fresh
    /// segment.</para>
    /// </remarks>
    public void Settle(LogWriter writer)
    {
        if (scan.Unproven.Count > 0)
        {
            WriteAgain(UnprovenBatch(writer));
        }
        else
        {
            writer.MarkSynced();
        }
        using IFile file = files.Open(SegmentHeader.PathOf(directory, scan.End.Sequence), create: false);
        if (file.Length > scan.End.Offset)
        {
            file.SetLength(scan.End.Offset);
            file.Flush();
        }
    }

    private void WriteAgain(LogBatch batch)
    {
        batch.Write();
        batch.Flush();
        LogPosition at = batch.WrittenAt;
        scan.Segments.Add(new SegmentFile(at.Sequence, batch.StartedSegmentBytes));
        scan.AcceptUnproven(at);
        scan.Content.EndBatch(at.Sequence, at.Offset, batch.ChecksumBefore);
    }

    private LogBatch UnprovenBatch(LogWriter writer)
    {
        LogBatch batch = new(writer) { IsWrittenAgain = true };
        batch.Reset(0);
        foreach ((RecordKind kind, byte[] payload) in scan.Unproven)
        {
            switch (kind)
            {
                case RecordKind.Entry:
                    batch.Add(LogRecordCodec.ReadEntry(payload));
                    break;
                case RecordKind.HardState or RecordKind.Base or RecordKind.Snapshot:
                    batch.Add(LogRecordCodec.ReadMark(kind, payload, batch.Entries.Count));
                    break;
                case RecordKind.CommitHint:
                    batch.CommitHint = BinaryPrimitives.ReadInt64LittleEndian(payload);
                    break;
                default:
                    throw LogDamage.At(
                        directory,
                        scan.End.Sequence,
                        scan.End.Offset,
                        "a restatement stands where none can"
                    );
            }
        }

        batch.Take();
        return batch;
    }
}
