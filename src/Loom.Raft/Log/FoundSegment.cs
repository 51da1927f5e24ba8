using Loom.Raft.Platform;

namespace Loom.Raft.Log;

/// <summary>A segment file whose header was read and is intact.</summary>
/// <param name="Sequence">The number of the segment in the log.</param>
/// <param name="Header">The decoded header.</param>
/// <param name="Checksum">The checksum of the header, which seeds the checksum of the first record.</param>
internal readonly record struct FoundSegment(long Sequence, SegmentHeader Header, uint Checksum)
{
    /// <summary>
    /// Reads the headers of all segments, and returns them oldest first. Only the newest segment may have a bad header,
    /// and only if none of it is known to be flushed. That segment is left out.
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

    /// <summary>Reads the header of a segment. Returns null if the header is not intact.</summary>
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
