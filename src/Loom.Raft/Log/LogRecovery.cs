using System.Buffers.Binary;
using Loom.Raft.Platform;

namespace Loom.Raft.Log;

/// <summary>
/// Makes durable what a scan has read, before any of it is reported (L5): after a kill, the scan has read the page
/// cache. First <see cref="Flush"/>, then <see cref="Settle"/>.
/// </summary>
internal sealed class LogRecovery(IFileSystem files, string directory, LogScan scan)
{
    /// <summary>Removes segments that were never reported, and flushes the others and the directory.</summary>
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
    /// What is intact behind the proven end is written once more, into a fresh segment, and flushed there. Flushing it
    /// where it lies is not enough: if the process ended because a flush had failed, the kernel has marked those pages
    /// clean, reads them back from memory and flushes nothing.
    /// The old copy stays until the new one is flushed; then it is behind the end that the new segment's header names.
    /// On a full disk the fresh segment is the <see cref="RescueFile"/>.
    /// Then the last segment's unused rest is cut off (L2).
    /// </summary>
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
                    batch.Add(RecordCodec.ReadEntry(payload));
                    break;
                case RecordKind.HardState or RecordKind.Base or RecordKind.Snapshot:
                    batch.Add(RecordCodec.ReadMark(kind, payload, batch.Entries.Count));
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
