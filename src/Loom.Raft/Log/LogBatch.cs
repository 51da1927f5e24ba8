using Loom.Raft.Consensus;
using Loom.Raft.Platform;

namespace Loom.Raft.Log;

/// <summary>
/// A record in a batch that is not an entry: a term with its vote, a new start of the log after a truncation, or a
/// snapshot. It is written before the batch's entry at position <paramref name="Before"/>.
/// </summary>
internal readonly record struct LogMark(
    int Before,
    RecordKind Kind,
    HardState HardState,
    long Index,
    long Term,
    SnapshotBase? Snapshot = null
);

/// <summary>
/// What the log must know about a snapshot besides its index and term. That is the cluster time and the configuration,
/// which come from entries that this log never had (rule S3).
/// </summary>
/// <param name="ClusterTime">The cluster time of the last entry in the snapshot (rule T5).</param>
/// <param name="ConfigurationIndex">The index of the configuration that is in force at the snapshot.</param>
/// <param name="Configuration">That configuration, as <c>ConfigurationCodec</c> encodes it.</param>
internal sealed record SnapshotBase(long ClusterTime, long ConfigurationIndex, byte[] Configuration);

/// <summary>The entries and other records that one write and one flush make durable together.</summary>
/// <remarks>
/// <para>The loop fills a batch, and <see cref="DurableLog.TakeBatch"/> hands it to the log writer's thread. Only that
/// thread calls <see cref="Write"/> and then <see cref="Flush"/>. <see cref="DurableLog.Completed"/> takes the batch
/// back. The log writer has one batch at a time.</para>
/// <para>The batch has no lock, so the host must pass it safely between the threads. <see cref="Stage"/> only detects
/// calls in the wrong order.</para>
/// </remarks>
internal sealed class LogBatch
{
    private readonly LogWriter writer;
    private readonly List<Entry> entries = [];
    private readonly List<LogMark> marks = [];

    internal LogBatch(LogWriter writer) => this.writer = writer;

    internal enum BatchStage
    {
        Filling,
        Taken,
        Written,
        Flushed,
    }

    /// <summary>The number of this batch, by which its completion is reported (rule L7).</summary>
    public long Sequence { get; private set; }

    /// <summary>The entries, which have consecutive indexes.</summary>
    internal List<Entry> Entries => entries;

    internal List<LogMark> Marks => marks;

    /// <summary>The bytes that the records of the entries take on disk.</summary>
    internal long EntryBytes { get; private set; }

    /// <summary>
    /// The commit index to record with this batch, or -1 for none. It is written only if it is higher than the last one
    /// written.
    /// </summary>
    internal long CommitHint { get; set; }

    internal BatchStage Stage { get; private set; }

    /// <summary>
    /// The place of the batch on disk. <see cref="Write"/> sets it, and the loop reads it after the flush.
    /// </summary>
    internal LogPosition WrittenAt { get; set; }

    /// <summary>The checksum of the record before this batch. A reader needs it to verify the batch.</summary>
    internal uint ChecksumBefore { get; set; }

    /// <summary>
    /// The size in bytes of the segment file that this batch started, or 0 if the batch went into the current segment.
    /// </summary>
    internal long StartedSegmentBytes { get; set; }

    /// <summary>
    /// True if the batch must start a new segment even though the current one has room, because the log is being
    /// renewed (rule L12).
    /// </summary>
    internal bool BeginsRenewal { get; set; }

    /// <summary>
    /// True if recovery found this batch on disk without proof of its flush, and writes it again. Such a batch may use
    /// the disk space that the <see cref="RescueFile"/> reserves.
    /// </summary>
    internal bool IsWrittenAgain { get; init; }

    /// <summary>
    /// Encodes the batch and writes it, without a flush. Only the log writer's thread calls it. The caller reports each
    /// exception except <see cref="NoSpaceException"/> to <see cref="DurableLog.Completed"/>.
    /// </summary>
    /// <exception cref="NoSpaceException">The disk is full. Nothing was written, so the caller may try again later
    /// (rule S6).</exception>
    /// <exception cref="IOException">The write failed, and the log has failed with it (rule L1).</exception>
    public void Write()
    {
        if (Stage != BatchStage.Taken)
        {
            throw new InvalidOperationException($"a batch that is {Stage} cannot be written");
        }
        writer.Write(this);
        Advance(BatchStage.Taken, BatchStage.Written);
    }

    /// <summary>
    /// Flushes the batch with fdatasync, and then records how far the log is flushed in the <see cref="SyncedEnd"/>
    /// file (rule L4). Only the log writer's thread calls it. The caller reports an exception to
    /// <see cref="DurableLog.Completed"/>.
    /// </summary>
    /// <exception cref="IOException">The flush failed, and the log has failed with it (rule L1).</exception>
    public void Flush()
    {
        if (Stage != BatchStage.Written)
        {
            throw new InvalidOperationException($"a batch that is {Stage} cannot be flushed");
        }
        writer.Flush();
        Advance(BatchStage.Written, BatchStage.Flushed);
    }

    internal void Reset(long sequence)
    {
        entries.Clear();
        marks.Clear();
        EntryBytes = 0;
        CommitHint = -1;
        StartedSegmentBytes = 0;
        BeginsRenewal = false;
        Sequence = sequence;
        Stage = BatchStage.Filling;
    }

    internal void Add(in Entry entry)
    {
        entries.Add(entry);
        EntryBytes += LogRecordCodec.EntryOverheadBytes + entry.Body.Length;
    }

    internal void Add(LogMark mark)
    {
        // Of two marks of one kind with nothing between them, such as two votes, a reader keeps only the later one.
        if (marks.Count > 0 && marks[^1].Before == mark.Before && marks[^1].Kind == mark.Kind)
        {
            marks[^1] = mark;
        }
        else
        {
            marks.Add(mark);
        }
    }

    /// <summary>
    /// Removes the entries from an index on, which were superseded before they were written. The batch's other records
    /// (<see cref="LogMark"/>) keep their order relative to the remaining entries.
    /// </summary>
    internal void CutFrom(long index)
    {
        while (entries.Count > 0 && entries[^1].Index >= index)
        {
            EntryBytes -= LogRecordCodec.EntryOverheadBytes + entries[^1].Body.Length;
            entries.RemoveAt(entries.Count - 1);
        }

        for (int i = marks.Count - 1; i >= 0 && marks[i].Before > entries.Count; i--)
        {
            marks[i] = marks[i] with { Before = entries.Count };
        }
    }

    internal void Take() => Advance(BatchStage.Filling, BatchStage.Taken);

    private void Advance(BatchStage from, BatchStage to)
    {
        if (Stage != from)
        {
            throw new InvalidOperationException($"a batch that is {Stage} cannot become {to}");
        }
        Stage = to;
    }
}
