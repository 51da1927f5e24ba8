using System.Buffers.Binary;
using Loom.Raft.Platform;

namespace Loom.Raft.Log;

/// <summary>
/// The state of a log at its very end, found without reading its older records, which may be damaged (rule L11). It
/// comes from the stored summary of the log (<see cref="LogOutline"/>) and the batches after it. After a power cut
/// there may be many such batches, because that summary is not flushed with each batch.
/// </summary>
/// <param name="Identity">The cluster and the member that own the log.</param>
/// <param name="Outline">The stored outline, updated with the later batches.</param>
/// <param name="Position">The place where the intact records of those batches end.</param>
internal sealed record OutlinedEnd(LogIdentity Identity, LogOutline Outline, LogPosition Position)
{
    /// <summary>Reads the end of a log, and changes no file.</summary>
    /// <returns>The end, or null if the outline is lost or the batches after it cannot be read.</returns>
    /// <exception cref="RaftException">CannotOpen: the files are another member's, or of a newer format.</exception>
    public static OutlinedEnd? Read(IFileSystem files, string directory, LogIdentity? identity)
    {
        try
        {
            using SyncedEnd synced = SyncedEnd.Open(files, directory, identity, toWrite: false);
            return synced.Outline is { } outline
                ? new OutlinedEnd(synced.Identity!.Value, outline, synced.Position).Follow(files, directory)
                : null;
        }
        catch (Exception e) when (e is CorruptionException or UnreadableException)
        {
            return null;
        }
    }

    /// <summary>
    /// Returns whether it is certain that damage hides no flushed batch after the end of the log that was found. Such a
    /// batch could hold a vote or an acknowledged entry.
    /// </summary>
    public bool IsProven(IFileSystem files, string directory)
    {
        // Damage that has destroyed the last block may have destroyed all later batches too.
        bool hasLastBlock = false;
        foreach (long sequence in (long[])[Position.Sequence, Position.Sequence + 1])
        {
            foreach (
                (RecordKind kind, RecordPlace place, ReadOnlyMemory<byte> payload) in SegmentSalvage.Read(
                    files,
                    directory,
                    Identity.ClusterId,
                    sequence
                )
            )
            {
                if (kind == RecordKind.Batch && BatchHead.Decode(payload.Span).Vouched > Position)
                {
                    return false;
                }
                hasLastBlock |=
                    sequence == Position.Sequence
                    && place.Offset + place.Bytes > Position.Offset - SegmentHeader.BlockBytes;
            }
        }
        return hasLastBlock || Outline.IsClosed;
    }

    private OutlinedEnd? Follow(IFileSystem files, string directory)
    {
        string path = SegmentHeader.PathOf(directory, Position.Sequence);
        if (!files.FileExists(path))
        {
            return this;
        }

        using IFile file = files.Open(path, create: false);
        SegmentScan scan = new(file, Position.Offset, Outline.Checksum, file.Length, new byte[128 * 1024]);
        StreamState state = Outline.State;
        long baseIndex = Outline.BaseIndex;
        while (scan.Next(out ScannedRecord record))
        {
            switch (record.Kind)
            {
                case RecordKind.Entry:
                    Entry entry = LogRecordCodec.ReadEntry(record.Payload, withBody: false);
                    if (entry.Index <= state.BaseIndex)
                    {
                        return null;
                    }
                    state.Append(in entry, record.Payload[LogRecordCodec.EntryHeaderBytes..]);
                    break;
                case RecordKind.CommitHint:
                    state.CommitHint = BinaryPrimitives.ReadInt64LittleEndian(record.Payload);
                    break;
                case RecordKind.HardState or RecordKind.Base or RecordKind.Snapshot:
                    LogMark mark = LogRecordCodec.ReadMark(record.Kind, record.Payload);
                    baseIndex = Math.Max(baseIndex, mark.Index);
                    if (mark.Kind != RecordKind.Base || mark.Index > state.BaseIndex)
                    {
                        state.Accept(in mark);
                    }
                    break;
            }
        }
        return new(Identity, Outline with { BaseIndex = baseIndex }, Position with { Offset = scan.End });
    }
}
