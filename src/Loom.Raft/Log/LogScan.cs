using Loom.Raft.Platform;

namespace Loom.Raft.Log;

/// <summary>The number and the size of one segment file of the log.</summary>
internal readonly record struct SegmentFile(long Sequence, long Bytes);

/// <summary>
/// An intact record after the point up to which the log is known to be flushed (<see cref="ProvenEnd"/>). It is not
/// known whether the record was flushed.
/// </summary>
internal readonly record struct UnprovenRecord(RecordKind Kind, byte[] Payload);

/// <summary>
/// Reads and verifies all segments of a log, from the oldest to the end that is known to be flushed
/// (<see cref="ProvenEnd"/>). It keeps the intact records after that end separately. It throws if a flushed record is
/// damaged (rule L4), and it changes no file.
/// </summary>
internal sealed class LogScan
{
    private readonly string directory;
    private readonly byte[] window = new byte[64 * 1024];
    private readonly List<UnprovenRecord> unproven = [];

    private LogScan(string directory, int indexStrideBytes)
    {
        this.directory = directory;
        Content = new LogReplay(directory, new SegmentIndex(indexStrideBytes));
    }

    /// <summary>
    /// The result of replaying the log's records up to the point that is known to be flushed (<see cref="ProvenEnd"/>).
    /// </summary>
    public LogReplay Content { get; }

    public List<SegmentFile> Segments { get; } = [];

    /// <summary>The place up to which the log is known to be flushed.</summary>
    public LogPosition End { get; private set; }

    /// <summary>The checksum of the last record before <see cref="End"/>.</summary>
    public uint EndChecksum { get; private set; }

    /// <summary>
    /// The intact records after the point up to which the log is known to be flushed. They are at most one batch.
    /// </summary>
    public IReadOnlyList<UnprovenRecord> Unproven => unproven;

    /// <summary>The configurations among the entries of <see cref="Unproven"/>.</summary>
    public IEnumerable<StoredConfiguration> UnprovenConfigurations =>
        from record in unproven
        where record.Kind == RecordKind.Entry
        let entry = LogRecordCodec.ReadEntry(record.Payload)
        where entry.Kind == EntryKind.Configuration
        select new StoredConfiguration(entry.Index, entry.Body.Span);

    /// <summary>Scans the log in a directory.</summary>
    /// <exception cref="CorruptionException">A flushed record is damaged, or a segment is missing.</exception>
    /// <exception cref="RaftException">CannotOpen: the files are another member's, or of a newer format.</exception>
    public static LogScan Read(
        IFileSystem files,
        string directory,
        LogIdentity identity,
        LogPosition syncedEnd,
        int indexStrideBytes
    )
    {
        LogScan scan = new(directory, indexStrideBytes);
        List<FoundSegment> found = FoundSegment.ReadAll(files, directory, identity, syncedEnd);
        LogPosition proven = ProvenEnd.Find(files, directory, found, syncedEnd, scan.window);
        for (int i = 0; i < found.Count; i++)
        {
            using IFile file = files.Open(SegmentHeader.PathOf(directory, found[i].Sequence), create: false);
            if (i < found.Count - 1)
            {
                scan.ReadSegment(file, found[i], found[i + 1].Header.PreviousEnd, found[i + 1].Header.PreviousChecksum);
                scan.Segments.Add(new SegmentFile(found[i].Sequence, file.Length));
            }
            else
            {
                scan.ReadSegment(file, found[i], proven.Offset, null);
                scan.Segments.Add(new SegmentFile(found[i].Sequence, scan.End.Offset));
                scan.ReadUnproven(file);
            }
        }

        scan.Content.RequireAllEntries(scan.Unproven, scan.Segments[0].Sequence);
        return scan;
    }

    /// <summary>
    /// Replays the intact records whose flush is not proven into <see cref="Content"/>. A caller that reports them to
    /// other members must first write them again and flush them (rule L5).
    /// </summary>
    /// <param name="at">The place of their batch on disk.</param>
    public void AcceptUnproven(LogPosition at)
    {
        foreach ((RecordKind kind, byte[] payload) in unproven)
        {
            Content.Accept(new ScannedRecord(kind, at.Offset, payload), at.Sequence);
        }
    }

    /// <summary>Verifies and replays the flushed records of one segment.</summary>
    /// <param name="file">The segment's file.</param>
    /// <param name="segment">The segment's header.</param>
    /// <param name="limit">The offset up to which its records were flushed.</param>
    /// <param name="linked">The checksum that its last record must have according to the next segment, or null if there
    /// is no next segment.</param>
    private void ReadSegment(IFile file, FoundSegment segment, long limit, uint? linked)
    {
        SegmentScan scan = new(file, SegmentHeader.BlockBytes, segment.Checksum, limit, window);
        Content.BeginSegment();
        long batchOffset = 0;
        uint checksumBefore = 0;
        while (scan.Next(out ScannedRecord record))
        {
            if (record.Kind != RecordKind.Batch)
            {
                Content.Accept(record, segment.Sequence);
                continue;
            }

            Content.EndBatch(segment.Sequence, batchOffset, checksumBefore);
            batchOffset = record.Offset;
            checksumBefore = scan.ChecksumBeforeBatch;
        }

        Content.EndBatch(segment.Sequence, batchOffset, checksumBefore);
        if (scan.End != limit || (linked is { } checksum && scan.Checksum != checksum))
        {
            throw Damage(
                segment,
                scan.End,
                $"a record does not match its checksum, though records were flushed up to offset {limit}"
            );
        }
        if (!Content.IsRestated)
        {
            throw Damage(segment, scan.End, "its restatement is not whole");
        }
        End = new LogPosition(segment.Sequence, scan.End);
        EndChecksum = scan.Checksum;
    }

    private void ReadUnproven(IFile file)
    {
        SegmentScan scan = new(file, End.Offset, EndChecksum, file.Length, window);
        while (scan.Next(out ScannedRecord record))
        {
            if (record.Kind != RecordKind.Batch)
            {
                unproven.Add(new UnprovenRecord(record.Kind, record.Payload.ToArray()));
            }
        }
    }

    private CorruptionException Damage(FoundSegment segment, long offset, string what) =>
        LogDamage.At(directory, segment.Sequence, offset, what);
}
