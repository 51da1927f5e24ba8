using System.Buffers.Binary;

namespace Loom.Raft.Log;

/// <summary>
/// Replays the records of a log in order, to rebuild its state, its terms and the location of each entry on disk. It
/// throws if records contradict each other. It reads no file itself.
/// </summary>
/// <param name="directory">The directory of the log, for error messages.</param>
/// <param name="index">Receives the places of the entries.</param>
internal sealed class LogReplay(string directory, SegmentIndex index)
{
    // The entries after this index, up to State.LastIndex, were found as records. Earlier ones were in segments that
    // have been freed, so they must be at or below the base.
    private long available;
    private long batchFirst;
    private long batchLast;
    private StreamState? state;
    private StreamState? restated;
    private int configurationsToCome;

    /// <summary>
    /// The log's term, vote, indexes and configurations after the records so far. It exists only once their copy at the
    /// start of the first segment (its restatement) has been read.
    /// </summary>
    public StreamState State => state!;

    public SegmentIndex Index => index;

    /// <summary>
    /// True once the copy of the log's state at the start of the current segment (its restatement) has been read, with
    /// all its configurations.
    /// </summary>
    public bool IsRestated => restated is not null && configurationsToCome <= 0;

    public void BeginSegment()
    {
        restated = null;
        configurationsToCome = 0;
    }

    /// <summary>
    /// Replays one record of the segment file with this sequence number. It takes any kind of record except the header
    /// that starts a batch.
    /// </summary>
    public void Accept(ScannedRecord record, long sequence)
    {
        ReadOnlySpan<byte> payload = record.Payload;
        if (record.Kind is RecordKind.Restatement or RecordKind.Configuration)
        {
            AcceptRestatement(record, sequence);
            return;
        }

        if (!IsRestated)
        {
            throw Damage(sequence, record.Offset, "records stand before the segment's restatement");
        }
        switch (record.Kind)
        {
            case RecordKind.Entry:
                AcceptEntry(
                    LogRecordCodec.ReadEntry(payload, withBody: false),
                    payload[LogRecordCodec.EntryHeaderBytes..],
                    sequence,
                    record.Offset
                );
                break;
            case RecordKind.CommitHint:
                State.CommitHint = BinaryPrimitives.ReadInt64LittleEndian(payload);
                break;
            case RecordKind.HardState or RecordKind.Base or RecordKind.Snapshot:
                AcceptMark(LogRecordCodec.ReadMark(record.Kind, payload));
                break;
        }
    }

    /// <summary>
    /// Tells the <see cref="SegmentIndex"/> in which segment and at which offset the batch starts whose records were
    /// just replayed.
    /// </summary>
    public void EndBatch(long sequence, long offset, uint checksumBefore)
    {
        if (batchFirst != 0)
        {
            index.Add(batchFirst, batchLast, sequence, offset, checksumBefore);
        }
        batchFirst = 0;
    }

    /// <summary>
    /// Throws unless the segments hold every entry of the log. It also looks at the last batch, whose flush is not
    /// proven, because that may record the truncation that allowed the oldest segments to be freed. That happens if a
    /// power cut loses the update of the <see cref="SyncedEnd"/> file, but not the batch.
    /// </summary>
    public void RequireAllEntries(IEnumerable<UnprovenRecord> unproven, long oldestSegment)
    {
        long baseIndex = State.BaseIndex,
            missing = available;
        foreach ((RecordKind kind, byte[] payload) in unproven)
        {
            if (kind == RecordKind.Snapshot)
            {
                baseIndex = missing = BinaryPrimitives.ReadInt64LittleEndian(payload);
            }
            else if (kind == RecordKind.Base)
            {
                baseIndex = Math.Max(baseIndex, BinaryPrimitives.ReadInt64LittleEndian(payload));
            }
            else if (kind == RecordKind.Entry)
            {
                missing = Math.Min(missing, BinaryPrimitives.ReadInt64LittleEndian(payload) - 1);
            }
        }

        if (baseIndex < missing)
        {
            throw Damage(oldestSegment, 0, $"the entries {baseIndex + 1} to {missing} are in no segment");
        }
    }

    private void AcceptMark(in LogMark mark)
    {
        State.Accept(in mark);
        if (mark.Kind == RecordKind.Snapshot)
        {
            index.Clear(mark.Index);
            available = mark.Index;
        }
    }

    /// <summary>
    /// Replays a part of a segment's restatement, which is the copy of the log's state at the start of that segment.
    /// The restatement of the oldest segment sets the initial state. Each later one must agree with the records before
    /// it.
    /// </summary>
    private void AcceptRestatement(ScannedRecord record, long sequence)
    {
        if (record.Kind == RecordKind.Restatement && restated is null)
        {
            restated = StreamState.DecodeRestatement(record.Payload, out configurationsToCome);
        }
        else if (record.Kind == RecordKind.Configuration && restated is not null && configurationsToCome-- > 0)
        {
            restated.AddRestated(record.Payload);
        }
        else
        {
            throw Damage(sequence, record.Offset, "a restatement stands where none can");
        }

        if (configurationsToCome > 0)
        {
            return;
        }
        if (state is null)
        {
            state = restated;
            available = state.LastIndex;
        }
        else if (!restated.Agrees(state))
        {
            throw Damage(sequence, record.Offset, "its restatement contradicts the segments before it");
        }
    }

    private void AcceptEntry(Entry entry, ReadOnlySpan<byte> body, long sequence, long offset)
    {
        bool follows =
            entry.Index <= State.LastIndex + 1
            && entry.Index > State.BaseIndex
            && (batchFirst == 0 || entry.Index == batchLast + 1);
        if (!follows)
        {
            throw Damage(sequence, offset, $"entry {entry.Index} does not follow entry {State.LastIndex}");
        }
        if (batchFirst == 0)
        {
            batchFirst = entry.Index;
        }
        batchLast = entry.Index;
        available = Math.Min(available, entry.Index - 1);
        State.Append(in entry, body);
    }

    private CorruptionException Damage(long sequence, long offset, string what) =>
        LogDamage.At(directory, sequence, offset, what);
}
