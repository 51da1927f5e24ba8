using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Loom.Raft.Consensus;
using Loom.Raft.Platform;

namespace Loom.Raft.Log;

/// <summary>Writes batches into segment files, with one write and one fdatasync for each batch.</summary>
/// <remarks>
/// <para>After a crash, recovery must tell a torn write, which it may cut off, from damage to flushed records. So the
/// head of each batch records the end that was flushed before it (it "vouches" for that end), and each flush updates
/// the <see cref="SyncedEnd"/> (rule L4).</para>
/// <para>Invariants:</para>
/// <list type="bullet">
/// <item>At most one batch is written and not yet flushed. So a batch vouches for the end of the previous batch, and a
/// crash can tear only what comes after that end.</item>
/// <item>Each batch starts on a fresh block, and a flushed block is never written again. So a torn write cannot destroy
/// acknowledged records (rule L3).</item>
/// </list>
/// <para>The log writer's thread owns this object. The loop reaches it only through a <see cref="LogBatch"/>.</para>
/// </remarks>
internal sealed class LogWriter : IDisposable
{
    private const int KeepBufferBytes = 2 * 1024 * 1024;

    private readonly IFileSystem files;
    private readonly string directory;
    private readonly LogIdentity identity;
    private readonly DurableLogOptions options;
    private readonly SegmentPool pool;
    private readonly RescueFile rescue;
    private readonly SyncedEnd synced;
    private readonly StreamState state;
    private readonly WireWriter buffer = new(64 * 1024, KeepBufferBytes);

    /// <summary>Generates the salts of segments. No salt repeats within a process, or in the next process.</summary>
    private readonly SeededRandom salts;

    private IFile? segment;

    /// <summary>The previous segment, which is closed after the first flush of the new one.</summary>
    private IFile? finished;
    private long sequence;
    private uint segmentChecksum;
    private long capacity;

    /// <summary>
    /// The offset up to which the current segment has been written before, with zeros or old records.
    /// </summary>
    private long filledTo;
    private long offset;
    private uint checksum;

    /// <summary>
    /// The position on disk at which the last flushed batch ends, which the header of the next batch records.
    /// </summary>
    private LogPosition vouched;
    private bool segmentIsNew;
    private bool spareWanted;
    private Exception? failure;

    /// <summary>Creates a writer that continues the log after <paramref name="end"/>.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="directory">The directory of the log.</param>
    /// <param name="identity">The cluster and the member that own the log.</param>
    /// <param name="options">The sizes of segments.</param>
    /// <param name="pool">Supplies the files for new segments.</param>
    /// <param name="synced">The file of the synced end. The writer disposes it.</param>
    /// <param name="state">What the records up to <paramref name="end"/> say.</param>
    /// <param name="end">The end of the existing records. The first batch goes into a fresh segment after it
    /// (rule L2).</param>
    /// <param name="checksum">The checksum of the last existing record.</param>
    /// <param name="saltSeed">A random number, from which the salts of the segments are derived.</param>
    public LogWriter(
        IFileSystem files,
        string directory,
        LogIdentity identity,
        DurableLogOptions options,
        SegmentPool pool,
        SyncedEnd synced,
        StreamState state,
        LogPosition end,
        uint checksum,
        ulong saltSeed
    )
    {
        this.files = files;
        this.directory = directory;
        this.identity = identity;
        this.options = options;
        this.pool = pool;
        rescue = new RescueFile(files, directory, options, pool);
        this.synced = synced;
        this.state = state;
        this.checksum = checksum;
        salts = new SeededRandom(saltSeed);
        sequence = end.Sequence;
        offset = end.Offset;
        vouched = end;
    }

    private LogOutline Outline => new(state, checksum);

    /// <summary>Encodes a batch and writes it without a flush, into a new segment if necessary.</summary>
    public void Write(LogBatch batch)
    {
        ThrowIfFailed();
        bool begun = false;
        try
        {
            pool.ThrowIfFailed();
            buffer.Clear();
            long bytes = BatchBytes(batch);
            long writeAt = offset;
            bool startsSegment = segment is null || offset + bytes > capacity || batch.BeginsRenewal;
            if (batch.BeginsRenewal)
            {
                rescue.Wipe();
            }
            NewSegment next = startsSegment ? Obtain(bytes, batch.IsWrittenAgain) : default;
            if (!startsSegment)
            {
                HoldRescue(bytes);
            }
            begun = true;
            if (startsSegment)
            {
                StartSegment(next);
                writeAt = 0;
                batch.StartedSegmentBytes = capacity;
            }

            batch.WrittenAt = new LogPosition(sequence, offset);
            batch.ChecksumBefore = checksum;
            EncodeBatch(batch, bytes);
            FillAhead();
            if (offset > capacity / 2 && !spareWanted)
            {
                pool.WantSpare();
                spareWanted = true;
            }

            segment!.Write(writeAt, buffer.Written);
            buffer.Clear();
        }
        catch (NoSpaceException) when (!begun)
        {
            // The space is allocated before anything is written, and that has failed. So nothing has changed, and the
            // caller may retry the batch (rule S6).
            throw;
        }
        catch (Exception e)
        {
            // A write into allocated space can run out of space only if the file system does not overwrite in place.
            // Half of the batch may be written then, so that too is a failure, and not a reason to retry.
            failure = e is NoSpaceException ? new IOException(e.Message, e) : e;
            if (failure != e)
            {
                throw failure;
            }
            throw;
        }
    }

    /// <summary>
    /// Flushes the batch that was just written, and records in the <see cref="SyncedEnd"/> file that the log is flushed
    /// up to there.
    /// </summary>
    public void Flush()
    {
        ThrowIfFailed();
        try
        {
            FlushSegment();
            vouched = new LogPosition(sequence, offset);
            if (!segmentIsNew)
            {
                synced.Write(vouched, Outline);
            }
            else
            {
                synced.Settle(vouched, Outline);
                segmentIsNew = false;
                finished?.Dispose();
                finished = null;
            }
        }
        catch (Exception e)
        {
            failure = e;
            throw;
        }
    }

    /// <summary>
    /// Durably records that the log is flushed up to its end. Recovery calls it if no batch had to be written again.
    /// </summary>
    public void MarkSynced() => synced.Settle(vouched, Outline);

    /// <inheritdoc cref="RescueFile.Prepare"/>
    public void PrepareRescue() => rescue.Prepare();

    /// <summary>
    /// Flushes the record of how far the log is durable (<see cref="SyncedEnd"/>) and closes the files, so that the
    /// next start can rely on that record even after a power cut (rule L4).
    /// </summary>
    public void Dispose()
    {
        try
        {
            if (failure is null && vouched == new LogPosition(sequence, offset))
            {
                synced.Settle(vouched, Outline with { IsClosed = true });
            }
            else if (failure is null)
            {
                synced.Flush();
            }
        }
        finally
        {
            segment?.Dispose();
            finished?.Dispose();
            synced.Dispose();
        }
    }

    private void FlushSegment()
    {
        segment!.Flush();
        if (segmentIsNew)
        {
            files.FlushDirectory(directory);
        }
    }

    private long BatchBytes(LogBatch batch)
    {
        long bytes = LogRecordCodec.BatchRecordBytes + batch.EntryBytes;
        foreach (ref readonly LogMark mark in CollectionsMarshal.AsSpan(batch.Marks))
        {
            bytes += LogRecordCodec.SizeOf(in mark);
        }
        if (batch.CommitHint > state.CommitHint)
        {
            bytes += LogRecordCodec.CommitHintRecordBytes;
        }
        return LogRecordCodec.RoundUpToBlock(bytes);
    }

    /// <summary>
    /// Returns the file for the next segment, with enough space allocated for the copy of the log's state at its start
    /// and for a batch of this size. If a crash leaves the file without a header, recovery removes it.
    /// </summary>
    /// <exception cref="NoSpaceException">There is no space for it; nothing has changed.</exception>
    private NewSegment Obtain(long batchBytes, bool mayUseRescue)
    {
        long restatementBytes = RestatementBytes();
        long needed = LogRecordCodec.RoundUpToBlock(SegmentHeader.BlockBytes + restatementBytes + batchBytes);
        long bytes = Math.Max(options.SegmentBytes, needed);
        string path = SegmentHeader.PathOf(directory, sequence + 1);
        SpareSegment spare = default;
        try
        {
            spare = pool.Take(bytes);
            pool.Rename(spare, path);
        }
        catch (NoSpaceException) when (mayUseRescue)
        {
            spare = default;
            bytes = rescue.Become(path, needed);
        }

        return new NewSegment(files.Open(path, create: false), bytes, spare.IsFilled ? bytes : 0, restatementBytes);
    }

    /// <summary>
    /// Reserves the disk space in the <see cref="RescueFile"/> that recovery would need to write this batch again. The
    /// first batch of a segment needs none, because recovery drops that batch if its flush is not proven (rule L5).
    /// </summary>
    private void HoldRescue(long batchBytes)
    {
        rescue.Hold(SegmentHeader.BlockBytes + RestatementBytes() + batchBytes);
    }

    private long RestatementBytes()
    {
        long bytes =
            LogRecordCodec.BatchRecordBytes + LogRecordCodec.HeadBytes + LogRecordCodec.RestatementPayloadBytes;
        for (int i = 0; i < state.Configurations.Count; i++)
        {
            bytes += LogRecordCodec.HeadBytes + 8L + state.Configurations[i].Bytes.Length;
        }
        return LogRecordCodec.RoundUpToBlock(bytes);
    }

    /// <summary>
    /// Switches to a new segment. Its header and its copy of the log's state (the restatement, rule L6) go into the
    /// buffer before the batch, so that one write and one flush cover them all. The previous segment is flushed to its
    /// end, and both the header and the head of the restatement record that end.
    /// </summary>
    private void StartSegment(NewSegment next)
    {
        long previousEnd = sequence == 0 ? 0 : offset;
        SegmentHeader header = new(identity, sequence + 1, salts.Next(), previousEnd, checksum);
        finished = segment;
        sequence++;
        segment = next.File;
        capacity = next.Bytes;
        filledTo = next.FilledTo;
        segmentIsNew = true;
        spareWanted = false;
        segmentChecksum = checksum = header.Encode(buffer.Reserve(SegmentHeader.BlockBytes));
        offset = SegmentHeader.BlockBytes;
        EncodeRestatement(next.RestatementBytes);
    }

    private void EncodeRestatement(long bytes)
    {
        int start = buffer.Length;
        StoredConfiguration[] configurations = [.. state.Restated];
        EncodeHead(bytes, 1 + configurations.Length);
        Span<byte> record = buffer.Reserve(LogRecordCodec.HeadBytes + LogRecordCodec.RestatementPayloadBytes);
        state.EncodeRestatement(record[LogRecordCodec.HeadBytes..]);
        checksum = LogRecordCodec.Seal(record, RecordKind.Restatement, checksum);
        foreach ((long index, byte[] configuration, _) in configurations)
        {
            record = buffer.Reserve(LogRecordCodec.HeadBytes + 8 + configuration.Length);
            BinaryPrimitives.WriteInt64LittleEndian(record[LogRecordCodec.HeadBytes..], index);
            configuration.CopyTo(record[(LogRecordCodec.HeadBytes + 8)..]);
            checksum = LogRecordCodec.Seal(record, RecordKind.Configuration, checksum);
        }

        EndBatch(start, bytes);
    }

    private void EncodeBatch(LogBatch batch, long bytes)
    {
        int start = buffer.Length;
        bool hint = batch.CommitHint > state.CommitHint;
        EncodeHead(bytes, batch.Entries.Count + batch.Marks.Count + (hint ? 1 : 0));
        int mark = 0;
        ReadOnlySpan<Entry> entries = CollectionsMarshal.AsSpan(batch.Entries);
        for (int i = 0; i < entries.Length; i++)
        {
            while (mark >= 0 && mark < batch.Marks.Count && batch.Marks[mark].Before <= i)
            {
                EncodeMark(batch.Marks[mark++]);
            }
            EncodeEntry(in entries[i]);
        }

        for (mark = Math.Max(mark, 0); mark < batch.Marks.Count; mark++)
        {
            EncodeMark(batch.Marks[mark]);
        }
        if (hint)
        {
            Span<byte> record = buffer.Reserve(LogRecordCodec.CommitHintRecordBytes);
            BinaryPrimitives.WriteInt64LittleEndian(record[LogRecordCodec.HeadBytes..], batch.CommitHint);
            checksum = LogRecordCodec.Seal(record, RecordKind.CommitHint, checksum);
            state.CommitHint = batch.CommitHint;
        }

        EndBatch(start, bytes);
    }

    private void EncodeHead(long bytes, int records)
    {
        Span<byte> record = buffer.Reserve(LogRecordCodec.BatchRecordBytes);
        new BatchHead(vouched, checked((int)bytes), records).Encode(
            record[LogRecordCodec.HeadBytes..],
            segmentChecksum,
            offset
        );
        checksum = LogRecordCodec.Seal(record, RecordKind.Batch, checksum);
    }

    private void EncodeEntry(in Entry entry)
    {
        Span<byte> record = buffer.Reserve(LogRecordCodec.EntryOverheadBytes + entry.Body.Length);
        LogRecordCodec.WriteEntry(record[LogRecordCodec.HeadBytes..], in entry);
        checksum = LogRecordCodec.Seal(record, RecordKind.Entry, checksum);
        state.Append(in entry, entry.Body.Span);
    }

    private void EncodeMark(LogMark mark)
    {
        Span<byte> record = buffer.Reserve(LogRecordCodec.SizeOf(in mark));
        LogRecordCodec.WriteMark(record[LogRecordCodec.HeadBytes..], in mark);
        checksum = LogRecordCodec.Seal(record, mark.Kind, checksum);
        state.Accept(in mark);
    }

    private void EndBatch(int start, long bytes)
    {
        int written = buffer.Length - start;
        if (written > bytes)
        {
            throw new InvalidOperationException($"a batch of {written} bytes was measured as {bytes}");
        }
        buffer.Reserve((int)bytes - written).Clear();
        offset += bytes;
    }

    /// <summary>
    /// Fills the next part of the segment with zeros, once the writer has passed the filled part. The zeros are flushed
    /// with this batch, so that later batches overwrite them, which flushes faster. A spare segment file that is
    /// already filled does not need this.
    /// </summary>
    private void FillAhead()
    {
        if (offset <= filledTo || options.ZeroFillBytes == 0)
        {
            return;
        }
        long to = Math.Min(capacity, (offset / options.ZeroFillBytes + 1) * options.ZeroFillBytes);
        for (long at = offset; at < to; at += ZeroBlock.Bytes.Length)
        {
            segment!.Write(at, ZeroBlock.Bytes.AsSpan(0, (int)Math.Min(ZeroBlock.Bytes.Length, to - at)));
        }
        filledTo = to;
    }

    private void ThrowIfFailed()
    {
        if (failure is not null)
        {
            throw new IOException($"The log failed before: {failure.Message}", failure);
        }
    }

    private readonly record struct NewSegment(IFile File, long Bytes, long FilledTo, long RestatementBytes);
}
