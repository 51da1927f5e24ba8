using System.Diagnostics;
using Loom.Raft.Consensus;
using Loom.Raft.Model;
using Loom.Raft.Platform;
using Loom.Raft.Replica;

namespace Loom.Raft.Log;

/// <summary>
/// The durable log (L1 to L7): entries, term and vote, and commit hints in one stream of checksummed records. All
/// members but those said otherwise belong to the loop's thread.
/// Appends are visible at once and collect in the open batch; <see cref="TakeBatch"/> hands a batch to the log writer's
/// thread, <see cref="Completed"/> takes it back.
/// Whatever is appended meanwhile forms the next batch: group commit without a timer.
/// Invariants: DurableIndex &lt;= LastIndex, and BaseIndex &lt;= DurableIndex but for the time from an install to its
/// flush; entries that are not flushed are in the tail;
/// a batch holds consecutive entries.
/// </summary>
internal sealed class DurableLog : IReplicaLog, IDisposable
{
    private readonly DurableLogOptions options;
    private readonly SegmentPool pool;
    private readonly LogWriter writer;
    private readonly LogSegments segments;
    private readonly BatchQueue batches;
    private readonly UnflushedRuns unflushed = new();
    private readonly TermRuns terms;
    private readonly EntryTail tail;
    private readonly LogPatches patches;
    private long commitHint;
    private long appliedIndex;
    private long baseSequence;

    // Sequence of the batch with which the log began anew at a snapshot: what was written before it is not part of the
    // log.
    private long anewSequence;
    private bool disposed;

    // The first segment of the renewal that is under way. It is 0 until a batch has begun that segment.
    private long renewedFrom;
    private bool renewalIsDue;

    /// <param name="options">Sizes.</param>
    /// <param name="pool">Makes and takes segment files.</param>
    /// <param name="writer">Writes behind what was recovered.</param>
    /// <param name="segments">What is on disk.</param>
    /// <param name="recovered">What the records on disk say; all of them are flushed.</param>
    public DurableLog(
        DurableLogOptions options,
        SegmentPool pool,
        LogWriter writer,
        LogSegments segments,
        LogReplay recovered
    )
    {
        this.options = options;
        this.pool = pool;
        this.writer = writer;
        this.segments = segments;
        batches = new BatchQueue(writer, options.BatchBytes);
        terms = recovered.State.Terms;
        patches = new LogPatches(segments, terms);
        BaseIndex = recovered.State.BaseIndex;
        LastIndex = DurableIndex = recovered.State.LastIndex;
        commitHint = Math.Min(recovered.State.CommitHint, LastIndex);
        appliedIndex = BaseIndex;
        tail = new EntryTail(LastIndex + 1);
    }

    public long BaseIndex { get; private set; }

    public long LastIndex { get; private set; }

    public long DurableIndex { get; private set; }

    /// <summary>
    /// Sequence of the batch that holds everything written to the log so far; a message that waits for a flush (L8) may
    /// leave when <see cref="DurableSequence"/> reaches it.
    /// Grows with each batch, not with each append.
    /// </summary>
    public long WriteSequence => batches.LastSequence;

    /// <summary>Every batch up to this sequence is flushed here.</summary>
    public long DurableSequence { get; private set; }

    /// <summary>Bytes of entries appended and not yet taken by the writer.</summary>
    public long PendingBytes => batches.PendingBytes;

    /// <summary>Bytes of all segment files.</summary>
    public long SizeBytes => segments.SizeBytes;

    /// <summary>True when <see cref="TakeBatch"/> would return a batch.</summary>
    public bool HasWork => Failure is null && batches.HasWork;

    /// <summary>
    /// The first I/O error (L1), or null. From then on appends throw, no batch is given out and nothing becomes
    /// durable.
    /// </summary>
    public Exception? Failure { get; private set; }

    public bool IsRenewing { get; private set; }

    /// <inheritdoc cref="LogPatches.Damage"/>
    public UnreadableEntries? Damage => patches.Damage;

    public long DamagedIndex => Damage?.First ?? 0;

    public void Patch(IReadOnlyList<Entry> copies) =>
        patches.Add(
            copies.Where(copy =>
                copy.Index > BaseIndex && copy.Index <= LastIndex && terms.TermAt(copy.Index) == copy.Term
            )
        );

    public long TermAt(long index)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(index, BaseIndex);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(index, LastIndex);
        return terms.TermAt(index);
    }

    public IReadOnlyList<Entry> Read(long from, long to, long maxBytes)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(from, BaseIndex);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(to, LastIndex);
        if (from > to)
        {
            return [];
        }
        if (from >= tail.First)
        {
            return tail.Read(from, to, maxBytes);
        }
        List<Entry> entries = [];
        patches.Read(from, Math.Min(to, tail.First - 1), tail.First - 1, ref maxBytes, entries);
        for (long at = tail.First; maxBytes >= 0 && at <= to && from + entries.Count == at; at++)
        {
            maxBytes -= tail[at].Body.Length;
            if (maxBytes >= 0)
            {
                entries.Add(tail[at]);
            }
        }

        return entries;
    }

    public void Append(ReadOnlySpan<Entry> entries)
    {
        ThrowIfFailed();
        if (entries.IsEmpty)
        {
            return;
        }
        long first = entries[0].Index;
        if (first <= BaseIndex || first > LastIndex + 1)
        {
            throw new ArgumentOutOfRangeException(
                nameof(entries),
                first,
                $"the log holds {BaseIndex + 1} to {LastIndex}"
            );
        }
        if (first <= LastIndex)
        {
            CutFrom(first);
        }
        foreach (ref readonly Entry entry in entries)
        {
            Debug.Assert(entry.Index == LastIndex + 1, "entries are consecutive");
            unflushed.Add(entry.Index, batches.Add(in entry));
            tail.Append(in entry);
            terms.Append(entry.Index, entry.Term);
            LastIndex = entry.Index;
        }
    }

    public void SaveHardState(HardState state)
    {
        ThrowIfFailed();
        _ = batches.Add(new LogMark(0, RecordKind.HardState, state, 0, 0));
    }

    public void SaveCommitHint(long index)
    {
        // No batch is begun for it: it rides with the next one.
        if (index > commitHint)
        {
            commitHint = index;
        }
    }

    /// <summary>
    /// The next batch for the log writer, or null when nothing waits, one is out already, or the log has failed.
    /// </summary>
    public LogBatch? TakeBatch()
    {
        if (!HasWork)
        {
            return null;
        }
        LogBatch batch = batches.Take();
        batch.CommitHint = HintFor(batch.Sequence);
        batch.BeginsRenewal = renewalIsDue;
        renewalIsDue = false;
        return batch;
    }

    /// <summary>
    /// The batch that is out was flushed, or failed. Makes durable the longest prefix whose entries were last written
    /// by this or an earlier batch (L7).
    /// </summary>
    public void Completed(long sequence, Exception? error)
    {
        LogBatch batch = batches.TakeBack(sequence);
        if (error is not null)
        {
            Failure ??= error;
            return;
        }

        if (Failure is not null)
        {
            return;
        }
        if (batch.Stage != LogBatch.BatchStage.Flushed)
        {
            throw new InvalidOperationException($"batch {sequence} is {batch.Stage}, not flushed");
        }
        segments.Add(batch, isSuperseded: sequence < anewSequence);
        renewedFrom = batch.BeginsRenewal ? batch.WrittenAt.Sequence : renewedFrom;
        DurableSequence = sequence;
        if (sequence >= anewSequence)
        {
            DurableIndex = unflushed.WrittenBy(sequence, LastIndex);
        }
        unflushed.DropUpTo(sequence);
        batches.Recycle(batch);
        Evict();
        FreeSegments();
    }

    /// <summary>
    /// One step of work ahead: zero-fills 1 MiB of a spare segment and flushes it, or recycles a freed segment. False:
    /// nothing to do.
    /// Any thread, one at a time, beside the loop and the writer. Without it a new segment is filled as the writer
    /// goes.
    /// </summary>
    public bool PrepareAhead() => pool.PrepareAhead();

    /// <inheritdoc cref="SegmentPool.HasWork"/>
    public bool NeedsAhead => pool.HasWork;

    /// <summary>The last <see cref="PrepareAhead"/> found no space for what should be there.</summary>
    public bool IsShortOfSpace => pool.IsShortOfSpace;

    /// <summary>
    /// Entries up to here are applied, so the memory of those that are flushed may go: they are read back from the
    /// segments.
    /// </summary>
    public void AdvanceApplied(long index)
    {
        Debug.Assert(index <= LastIndex, "only entries of the log are applied");
        appliedIndex = Math.Max(appliedIndex, index);
        Evict();
    }

    /// <summary>
    /// Entries up to here are in a durable snapshot (L9) and leave the log. Segments that hold nothing later are freed,
    /// oldest first, once the new base and a later restatement are flushed (L6).
    /// </summary>
    public void TruncateBelow(long index)
    {
        ThrowIfFailed();
        if (index <= BaseIndex)
        {
            return;
        }
        ArgumentOutOfRangeException.ThrowIfGreaterThan(index, DurableIndex);
        MoveBase(index, terms.TermAt(index));
    }

    /// <summary>Durable when <see cref="DurableSequence"/> reaches <see cref="WriteSequence"/>.</summary>
    /// <inheritdoc/>
    public void Install(long index, long term, ConfigurationAt configuration, long clusterTime)
    {
        ThrowIfFailed();
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(index, BaseIndex);
        bool holds = index <= LastIndex && terms.TermAt(index) == term;
        if (holds)
        {
            MoveBase(index, term);
            return;
        }

        // What waits of the old log is written and means nothing: its place in the stream is before this record.
        batches.EndRun();
        long sequence = batches.Add(
            new LogMark(
                0,
                RecordKind.Snapshot,
                default,
                index,
                term,
                new SnapshotBase(
                    clusterTime,
                    configuration.Index,
                    ConfigurationCodec.Encode(configuration.Configuration)
                )
            )
        );
        DurableIndex = Math.Min(DurableIndex, Math.Max(BaseIndex, Math.Min(commitHint, index - 1)));
        BaseIndex = LastIndex = index;
        baseSequence = anewSequence = sequence;
        unflushed.RestartAt(index, sequence);
        terms.RestartAt(index, term);
        tail.RestartAt(index + 1);
        segments.RestartAt(index);
        patches.Keep(index + 1, index);
    }

    private void MoveBase(long index, long term)
    {
        baseSequence = batches.Add(new LogMark(0, RecordKind.Base, default, index, term));
        BaseIndex = index;
        terms.MoveBase(index, term);
        while (tail.Count > 0 && tail.First <= index)
        {
            tail.DropFirst();
        }
        segments.DropBelow(index);
        patches.Keep(index + 1, LastIndex);
    }

    /// <summary>
    /// Goes on in a new segment, and from now on fills freed segments with zeros (L12). The caller must bring about the
    /// checkpoints after which the log is cut.
    /// </summary>
    public void BeginRenewal()
    {
        ThrowIfFailed();
        IsRenewing = true;
        renewalIsDue = true;
        renewedFrom = 0;
        pool.BeginWiping();

        // An idle log has no batch that could begin the segment. This record changes nothing, and makes one.
        baseSequence = batches.Add(new LogMark(0, RecordKind.Base, default, BaseIndex, terms.TermAt(BaseIndex)));
    }

    /// <summary>Returns true if no file holds anything from before <see cref="BeginRenewal"/>. The renewal has then ended.</summary>
    public bool TryEndRenewal()
    {
        IsRenewing &= renewedFrom == 0 || segments.First < renewedFrom || !pool.TryEndWiping();
        return !IsRenewing;
    }

    /// <summary>Returns the path of a segment that the log needs and the directory lacks, or null. Any thread may call it.</summary>
    public string? FindMissingSegment(IFileSystem files, string directory)
    {
        // Segments come and go meanwhile. One that the log had both before and after the listing must be in it.
        long last = segments.Last;
        SortedSet<string> found = new(
            files.ListFiles(directory).Select(name => $"{directory}/{name}"),
            StringComparer.Ordinal
        );
        for (long sequence = segments.First; sequence <= last; sequence++)
        {
            if (SegmentHeader.PathOf(directory, sequence) is var path && !found.Contains(path))
            {
                return path;
            }
        }

        return null;
    }

    public long BytesAbove(long index) =>
        index >= LastIndex ? 0 : Math.Max(PendingBytes + segments.BytesFrom(index + 1), 0);

    /// <summary>
    /// No batch may be out. Flushes the synced end and closes the files; batches that were not taken are not written.
    /// </summary>
    public void Dispose()
    {
        if (disposed)
        {
            return;
        }
        disposed = true;
        segments.Dispose();
        pool.Dispose();
        writer.Dispose();
    }

    /// <summary>
    /// The hint that a batch may carry: it speaks of the log in memory, so it must not come before the entries that it
    /// speaks of. A crash between the two would call those committed which they supersede.
    /// </summary>
    private long HintFor(long sequence)
    {
        return sequence < anewSequence ? -1 : Math.Min(commitHint, unflushed.WrittenBy(sequence, LastIndex));
    }

    /// <summary>
    /// The entries from here on are superseded: in memory they are gone at once, those not yet taken are never written,
    /// the rest stays in the stream behind the new ones.
    /// </summary>
    private void CutFrom(long first)
    {
        tail.CutFrom(first);
        terms.CutFrom(first);
        unflushed.CutFrom(first);
        batches.CutFrom(first);
        patches.Keep(BaseIndex + 1, first - 1);
        DurableIndex = Math.Min(DurableIndex, first - 1);
        LastIndex = first - 1;
    }

    private void Evict()
    {
        while (
            tail.Bytes > options.TailBytes
            && tail.First <= DurableIndex
            && (tail.First <= appliedIndex || tail.Bytes > options.UnappliedTailBytes)
        )
        {
            tail.DropFirst();
        }
    }

    /// <summary>Not before the record of the base is flushed: until then a crash brings the former base back (L6).</summary>
    private void FreeSegments()
    {
        if (baseSequence <= DurableSequence)
        {
            // The index keeps the place of the last entry, which would hold an old segment until the next write.
            if (IsRenewing && BaseIndex == LastIndex)
            {
                segments.RestartAt(BaseIndex);
            }
            segments.Free(BaseIndex);
        }
    }

    private void ThrowIfFailed()
    {
        if (Failure is not null)
        {
            throw new RaftException(
                RaftErrorCode.Failed,
                $"The log failed and takes nothing more: {Failure.Message}",
                inner: Failure
            );
        }
    }
}
