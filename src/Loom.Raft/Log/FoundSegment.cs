using Loom.Raft.Platform;

namespace Loom.Raft.Log;

/// <summary>A segment file with an intact header.</summary>
/// <param name="Sequence">Which of the log's segments it is.</param>
/// <param name="Header">What it says.</param>
/// <param name="Checksum">Seeds the chain of its records.</param>
internal readonly record struct FoundSegment(long Sequence, SegmentHeader Header, uint Checksum)
{
    /// <summary>
    /// All segments, oldest first. Only the newest may be unreadable, and only when nothing of it was ever flushed.
    /// </summary>
    /// <exception cref="CorruptionException">A segment is missing, or its header is damaged.</exception>
    /// <exception cref="RaftException">CannotOpen: a segment belongs to another member.</exception>
    public static List<FoundSegment> ReadAll(
        IFileSystem files,
        string directory,
        LogIdentity identity,
        LogPosition syncedEnd
    )
    {
        List<FoundSegment> found = [];
        long[] sequences = SegmentHeader.SequencesIn(files, directory);
        byte[] block = new byte[SegmentHeader.BlockBytes];
        for (int i = 0; i < sequences.Length; i++)
        {
            long sequence = sequences[i];
            if (i > 0 && sequence != sequences[i - 1] + 1)
            {
                throw LogDamage.At(directory, sequences[i - 1] + 1, 0, "the segment is missing");
            }
            if (TryRead(files, SegmentHeader.PathOf(directory, sequence), sequence, identity, block) is { } segment)
            {
                found.Add(segment);
            }
            else if (
                i < sequences.Length - 1
                || i == 0
                || ProvenEnd.MustBeWhole(new LogPosition(sequence, 0), syncedEnd)
            )
            {
                throw LogDamage.At(directory, sequence, 0, "its header is not intact");
            }
        }

        if (found.Count == 0 || ProvenEnd.MustBeWhole(new LogPosition(found[^1].Sequence + 1, 0), syncedEnd))
        {
            throw LogDamage.At(
                directory,
                found.Count == 0 ? syncedEnd.Sequence : found[^1].Sequence + 1,
                0,
                "the segment is missing"
            );
        }
        return found;
    }

    /// <summary>Null: its header is not intact.</summary>
    private static FoundSegment? TryRead(
        IFileSystem files,
        string path,
        long sequence,
        LogIdentity identity,
        byte[] block
    )
    {
        using IFile file = files.Open(path, create: false);
        int length = file.Read(0, block);
        if (
            !SegmentHeader.TryDecode(path, block.AsSpan(0, length), out SegmentHeader header, out uint checksum)
            || header.Sequence != sequence
        )
        {
            return null;
        }
        return header.Identity == identity
            ? new FoundSegment(sequence, header, checksum)
            : throw LogDamage.Foreign(path, header.Identity, identity);
    }
}
