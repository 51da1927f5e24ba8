using System.Diagnostics;
using Loom.Raft.Consensus;
using Loom.Raft.Model;
using Loom.Raft.Platform;
using Loom.Raft.Replica;

namespace Loom.Raft.Log;

/// <summary>
/// Keeps a member's Raft log on disk: its entries, its term and its vote. It tells the core which entries are flushed,
/// because a member may acknowledge only what survives a power cut (rule L1).
/// </summary>
/// <remarks>
/// <para>A flush is slow, and the loop that runs the core must not wait for it. So an append only changes memory, where
/// reads see it at once, and joins a batch. <see cref="TakeBatch"/> hands the batch to the log writer's thread, which
/// writes and flushes it. <see cref="Completed"/> then takes the batch back and raises <see cref="DurableIndex"/>. All
/// that was appended in the meantime forms the next batch, so many writes share one flush without a timer (group
/// commit).</para>
/// <para>On disk, the log is one stream of checksummed records, split into files that are called segments. The stream
/// only grows. To replace entry 7, the log appends another record for index 7, and the later record wins. Batches are
/// numbered, and a completion names that number (the sequence) and not an index. Otherwise the flush of the old entry 7
/// could be mistaken for a flush of the new one (rule L7).</para>
/// <para>The log starts after <see cref="BaseIndex"/>, because a checkpoint or a snapshot has replaced all entries up
/// to there. The newest entries are also kept in memory (the tail). Older ones are read back from the segments.</para>
/// <para>Invariants:</para>
/// <list type="bullet">
/// <item><see cref="BaseIndex"/> ≤ <see cref="DurableIndex"/> ≤ <see cref="LastIndex"/>. Only between an
/// <see cref="Install"/> and its flush may the durable index be below the base.</item>
/// <item>Each entry that is not flushed yet is in the tail.</item>
/// <item>A batch holds consecutive entries, and the log writer has at most one batch at a time.</item>
/// <item>After the first I/O error, nothing becomes durable any more (<see cref="Failure"/>).</item>
/// </list>
/// <para>The class has no lock. Only the thread that runs the loop may use it, unless a method or property says
/// otherwise. <see cref="LogDirectory"/> opens the log and recovers it after a crash, and <see cref="LogWriter"/>
/// writes the bytes.</para>
/// </remarks>
internal sealed class DurableLog : IReplicaLog, IDisposable
{
    private readonly DurableLogOptions options;
    private readonly SegmentPool pool;
    private readonly LogWriter writer;
    private readonly LogSegments segments;

    /// <summary>The changes that are on their way to the disk.</summary>
    private readonly BatchQueue batches;

    /// <summary>Remembers for each unflushed entry which batch writes it.</summary>
    private readonly UnflushedRuns unflushed = new();

    /// <summary>The term of each entry, so that <see cref="TermAt"/> never reads the disk.</summary>
    private readonly TermRuns terms;

    /// <summary>The newest entries, in memory.</summary>
    private readonly EntryTail tail;

    /// <summary>Reads older entries from the segments, with good copies in place of damaged ones.</summary>
    private readonly LogPatches patches;

    /// <summary>The highest index that is known to be committed. Batches record it for the next start.</summary>
    private long commitHint;

    /// <summary>The index up to which entries are applied, and need not stay in memory.</summary>
    private long appliedIndex;

    /// <summary>The sequence of the batch that records the current <see cref="BaseIndex"/>.</summary>
    private long baseSequence;

    /// <summary>
    /// The sequence of the batch in which a snapshot last replaced the whole log, or 0 if none has. The entries of
    /// earlier batches are no longer part of the log.
    /// </summary>
    private long installSequence;
    private bool disposed;

    /// <summary>
    /// The number of the first segment that was started since the log began to replace all its files
    /// (<see cref="BeginRenewal"/>), or 0 until a batch has started that segment.
    /// </summary>
    private long renewedFrom;

    /// <summary>
    /// True if the next batch must start a new segment, because the log has begun to replace all its files
    /// (<see cref="BeginRenewal"/>).
    /// </summary>
    private bool renewalIsDue;

    /// <summary>Continues a log that <see cref="LogDirectory"/> has just recovered.</summary>
    /// <param name="options">The sizes of batches and of the tail.</param>
    /// <param name="pool">Prepares the files for new segments, and recycles those of freed ones.</param>
    /// <param name="writer">Writes new batches after the recovered records.</param>
    /// <param name="segments">The segment files that exist.</param>
    /// <param name="recovered">What the records on disk say. All of them are flushed.</param>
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
        LastIndex = recovered.State.LastIndex;
        DurableIndex = LastIndex;
        commitHint = Math.Min(recovered.State.CommitHint, LastIndex);
        appliedIndex = BaseIndex;
        tail = new EntryTail(LastIndex + 1);
    }

    /// <summary>The index before the first entry that the log still has.</summary>
    public long BaseIndex { get; private set; }

    /// <summary>The index of the last entry, whether flushed or not.</summary>
    public long LastIndex { get; private set; }

    /// <summary>The index up to which all entries are flushed on this member's disk.</summary>
    public long DurableIndex { get; private set; }

    /// <summary>
    /// The sequence of the newest batch, which completes all that the log has been given so far. A message that must
    /// wait for a flush notes this number, and may leave when <see cref="DurableSequence"/> reaches it (rule L8). The
    /// number grows with each batch, not with each append.
    /// </summary>
    public long WriteSequence => batches.LastSequence;

    /// <summary>The sequence of the newest batch that is flushed. All earlier batches are flushed too.</summary>
    public long DurableSequence { get; private set; }

    /// <summary>The bytes of the entries that are appended, but that the log writer has not taken yet.</summary>
    public long PendingBytes => batches.PendingBytes;

    /// <summary>The total size of the segment files, in bytes.</summary>
    public long SizeBytes => segments.SizeBytes;

    /// <summary>True if <see cref="TakeBatch"/> would return a batch.</summary>
    public bool HasWork => Failure is null && batches.HasWork;

    /// <summary>
    /// The first I/O error, or null if there was none. After an error, appends throw, no batch is handed out and
    /// nothing becomes durable. There is no retry, because the kernel marks the pages of a failed flush as clean, and a
    /// second flush would report success without writing them (rule L1).
    /// </summary>
    public Exception? Failure { get; private set; }

    /// <summary>
    /// True while the log replaces all its files, which is from <see cref="BeginRenewal"/> until
    /// <see cref="TryEndRenewal"/> succeeds.
    /// </summary>
    public bool IsRenewing { get; private set; }

    /// <inheritdoc cref="LogPatches.Damage"/>
    public UnreadableEntries? Damage => patches.Damage;

    /// <summary>
    /// The index of a damaged entry for which a read needs an intact copy, such as one from another member's log, or 0
    /// if there is none.
    /// </summary>
    public long DamagedIndex => Damage?.First ?? 0;

    /// <summary>
    /// Takes copies of damaged entries from another log. A copy counts only if this log has an entry with the same
    /// index and term, because Raft then guarantees that the two are equal (rule L11).
    /// </summary>
    public void Patch(IReadOnlyList<Entry> copies) =>
        patches.Add(
            copies.Where(copy =>
                copy.Index > BaseIndex && copy.Index <= LastIndex && terms.TermAt(copy.Index) == copy.Term
            )
        );

    /// <summary>Returns the term of an entry, or of the base, from memory.</summary>
    public long TermAt(long index)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(index, BaseIndex);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(index, LastIndex);
        return terms.TermAt(index);
    }

    /// <summary>
    /// Returns the entries from <paramref name="from"/> to <paramref name="to"/>, inclusive, whether flushed or not.
    /// The list ends early if the bodies would exceed <paramref name="maxBytes"/> (the first entry may), or before a
    /// damaged entry.
    /// </summary>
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
        long lastBeforeTail = tail.First - 1;
        patches.Read(from, Math.Min(to, lastBeforeTail), lastBeforeTail, ref maxBytes, entries);

        // Continue in the tail, unless the read from disk has stopped early and the list would get a gap.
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

    /// <summary>
    /// Appends consecutive entries in memory, and queues them for the log writer. If the log already has the first
    /// index, its entries from there on are replaced. The call does not wait for the disk.
    /// </summary>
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
            long sequence = batches.Add(in entry);
            unflushed.Add(entry.Index, sequence);
            tail.Append(in entry);
            terms.Append(entry.Index, entry.Term);
            LastIndex = entry.Index;
        }
    }

    /// <summary>
    /// Queues the term and the vote for the log writer. They share the stream with the entries, so they are never
    /// flushed later than an entry that is appended after this call (rule L8).
    /// </summary>
    public void SaveHardState(HardState state)
    {
        ThrowIfFailed();
        _ = batches.Add(new LogMark(0, RecordKind.HardState, state, 0, 0));
    }

    /// <summary>Notes how far the log is committed, as a hint for the next start.</summary>
    public void SaveCommitHint(long index)
    {
        // A hint is not worth a flush of its own, so it starts no batch. It is written with the next one.
        if (index > commitHint)
        {
            commitHint = index;
        }
    }

    /// <summary>
    /// Hands out the oldest waiting batch. The caller passes it to the log writer's thread, and reports the result to
    /// <see cref="Completed"/>.
    /// </summary>
    /// <returns>The batch, or null if nothing waits, the log writer still has a batch, or the log has failed.</returns>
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
    /// Records that the log writer has finished a batch, or has failed with it. If the batch was flushed,
    /// <see cref="DurableIndex"/> rises to the end of the longest prefix whose entries were last written by this batch
    /// or an earlier one. An entry that was replaced during the flush does not count, because its new version is not on
    /// disk yet (rule L7).
    /// </summary>
    /// <param name="sequence">The sequence of the batch.</param>
    /// <param name="error">The error of the write or the flush, or null if both succeeded. An error fails the log for
    /// good.</param>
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
        segments.Add(batch, isSuperseded: sequence < installSequence);
        if (batch.BeginsRenewal)
        {
            renewedFrom = batch.WrittenAt.Sequence;
        }

        DurableSequence = sequence;

        // A batch from before an install has written entries of the former log, which say nothing about this one.
        if (sequence >= installSequence)
        {
            DurableIndex = unflushed.WrittenBy(sequence, LastIndex);
        }
        unflushed.DropUpTo(sequence);
        batches.Recycle(batch);
        Evict();
        FreeSegments();
    }

    /// <summary>
    /// Does one step of the background work that keeps spare segments ready. It recycles a freed segment, creates a
    /// spare, or fills 1 MiB of a spare with zeros and flushes it. If this is never called, the log writer fills each
    /// new segment as it goes.
    /// </summary>
    /// <remarks>Any one thread at a time may call it, while the loop and the log writer run.</remarks>
    /// <returns>False if there was nothing to do, or the step failed.</returns>
    public bool PrepareAhead() => pool.PrepareAhead();

    /// <inheritdoc cref="SegmentPool.HasWork"/>
    public bool NeedsAhead => pool.HasWork;

    /// <summary>True if the last <see cref="PrepareAhead"/> found no disk space for a spare segment.</summary>
    public bool IsShortOfSpace => pool.IsShortOfSpace;

    /// <summary>
    /// Notes that the entries up to an index are applied. Those that are also flushed may now leave memory, because
    /// they can be read back from the segments.
    /// </summary>
    public void AdvanceApplied(long index)
    {
        Debug.Assert(index <= LastIndex, "only entries of the log are applied");
        appliedIndex = Math.Max(appliedIndex, index);
        Evict();
    }

    /// <summary>
    /// Drops the entries up to and including an index, which a durable checkpoint must contain (rule L9). Segments that
    /// hold no later entry are freed once the new base is flushed (<see cref="FreeSegments"/>).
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

    /// <summary>
    /// Makes the log start after a snapshot whose last entry has this index and term. If the log holds that entry, the
    /// later entries stay. Otherwise all entries are dropped. The change is durable when <see cref="DurableSequence"/>
    /// reaches <see cref="WriteSequence"/>.
    /// </summary>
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

        // Entries of the old log that still wait are written anyway. That does no harm: they come before the snapshot's
        // record in the stream, and that record cancels them.
        batches.EndRun();
        byte[] encoded = ConfigurationCodec.Encode(configuration.Configuration);
        SnapshotBase snapshot = new(clusterTime, configuration.Index, encoded);
        long sequence = batches.Add(new LogMark(0, RecordKind.Snapshot, default, index, term, snapshot));

        // Until that record is flushed, a crash brings the former log back. Only the committed part of the former log
        // is known to agree with the snapshot, so no more than that still counts as durable.
        long agreesUpTo = Math.Max(BaseIndex, Math.Min(commitHint, index - 1));
        DurableIndex = Math.Min(DurableIndex, agreesUpTo);
        BaseIndex = index;
        LastIndex = index;
        baseSequence = sequence;
        installSequence = sequence;
        unflushed.RestartAt(index, sequence);
        terms.RestartAt(index, term);
        tail.RestartAt(index + 1);
        segments.RestartAt(index);

        // The range is empty, so all copies of damaged entries are dropped.
        patches.Keep(index + 1, index);
    }

    /// <summary>Drops the entries up to and including an index, and queues the record that says so.</summary>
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
    /// Starts to replace all files of the log, in order to erase old entries or to make up for a deleted file
    /// (rule L12). The log continues in a new segment, deletes freed segments, and fills spares with zeros before it
    /// uses them. The caller must see to the checkpoints that allow the old segments to be freed.
    /// </summary>
    public void BeginRenewal()
    {
        ThrowIfFailed();
        IsRenewing = true;
        renewalIsDue = true;
        renewedFrom = 0;
        pool.BeginWiping();

        // An idle log has no batch that could start the new segment. This record changes nothing, but creates one.
        baseSequence = batches.Add(new LogMark(0, RecordKind.Base, default, BaseIndex, terms.TermAt(BaseIndex)));
    }

    /// <summary>
    /// Ends the replacement of the log's files (its renewal) if no file holds anything from before
    /// <see cref="BeginRenewal"/> any more.
    /// </summary>
    /// <returns>True if no renewal is running now.</returns>
    public bool TryEndRenewal()
    {
        bool areOldSegmentsFreed = renewedFrom != 0 && segments.First >= renewedFrom;
        if (areOldSegmentsFreed && pool.TryEndWiping())
        {
            IsRenewing = false;
        }
        return !IsRenewing;
    }

    /// <summary>
    /// Returns the path of a segment that the log needs and the directory lacks, or null if none is missing. Any thread
    /// may call it.
    /// </summary>
    public string? FindMissingSegment(IFileSystem files, string directory)
    {
        // The loop adds and frees segments meanwhile. So check only those that the log had both before and after the
        // listing: read Last before it, and First after it.
        long last = segments.Last;
        SortedSet<string> found = new(
            files.ListFiles(directory).Select(name => $"{directory}/{name}"),
            StringComparer.Ordinal
        );
        for (long sequence = segments.First; sequence <= last; sequence++)
        {
            string path = SegmentHeader.PathOf(directory, sequence);
            if (!found.Contains(path))
            {
                return path;
            }
        }

        return null;
    }

    /// <summary>Returns roughly how many bytes the entries after an index take on disk, once all are written.</summary>
    public long BytesAbove(long index) =>
        index >= LastIndex ? 0 : Math.Max(PendingBytes + segments.BytesFrom(index + 1), 0);

    /// <summary>
    /// Closes the log, after flushing the file that says how far it is durable (<see cref="SyncedEnd"/>). The log
    /// writer must not be working on a batch. Batches that it has not taken are never written.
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
    /// Returns the commit index that the batch with this sequence number may record as a hint for the next start, or -1
    /// for none. The hint covers only entries that this batch or an earlier one writes (rule L7).
    /// </summary>
    /// <remarks>
    /// Suppose that entry 7 was replaced in memory and is committed, and the new version waits in the next batch. If
    /// this batch said "committed up to 7", a crash between the two would leave the old entry 7 marked as committed.
    /// </remarks>
    private long HintFor(long sequence)
    {
        return sequence < installSequence ? -1 : Math.Min(commitHint, unflushed.WrittenBy(sequence, LastIndex));
    }

    /// <summary>
    /// Removes the entries from an index on, because the leader's entries replace them. They leave memory at once, and
    /// those that the log writer has not taken are never written. The others stay in the stream on disk, where the
    /// later records of the new entries supersede them.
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

    /// <summary>
    /// Drops the oldest entries from memory while the entries there take too many bytes. Unflushed entries always stay,
    /// because they cannot be read back yet. Entries that are not applied stay up to a higher limit.
    /// </summary>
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

    /// <summary>
    /// Frees the segments that hold no entry after the base, oldest first. It waits until the record of the base is
    /// flushed, because until then a crash would bring back the former base, which needs those segments (rule L6).
    /// </summary>
    private void FreeSegments()
    {
        if (baseSequence <= DurableSequence)
        {
            // The log is empty, but the segment index still has the place of the last entry. That would keep an old
            // segment alive until the next write, and a renewal must not wait for that.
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
