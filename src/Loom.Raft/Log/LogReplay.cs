using System.Buffers.Binary;

namespace Loom.Raft.Log;

/// <summary>
/// What the records of a log say, taken in one after the other: the state of the stream, the terms, and where each
/// entry stands. Refuses records that contradict each other. Reads no file.
/// </summary>
/// <param name="directory">Of the log, for messages.</param>
/// <param name="index">Learns the places.</param>
internal sealed class LogReplay(string directory, SegmentIndex index)
{
    // [available + 1, State.LastIndex] were met as entries; what lies before is in segments freed long ago and must be
    // below the base.
    private long available;
    private long batchFirst;
    private long batchLast;
    private StreamState? state;
    private StreamState? restated;
    private int configurationsToCome;

    /// <summary>Only after the first restatement.</summary>
    public StreamState State => state!;

    public SegmentIndex Index => index;

    /// <summary>The segment has begun with a whole restatement.</summary>
    public bool IsRestated => restated is not null && configurationsToCome <= 0;

    public void BeginSegment()
    {
        restated = null;
        configurationsToCome = 0;
    }

    /// <summary>Everything but the head of a batch.</summary>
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
                    RecordCodec.ReadEntry(payload, withBody: false),
                    payload[RecordCodec.EntryHeaderBytes..],
                    sequence,
                    record.Offset
                );
                break;
            case RecordKind.CommitHint:
                State.CommitHint = BinaryPrimitives.ReadInt64LittleEndian(payload);
                break;
            case RecordKind.HardState or RecordKind.Base or RecordKind.Snapshot:
                AcceptMark(RecordCodec.ReadMark(record.Kind, payload));
                break;
        }
    }

    /// <summary>The batch whose records were accepted last began at this place.</summary>
    public void EndBatch(long sequence, long offset, uint checksumBefore)
    {
        if (batchFirst != 0)
        {
            index.Add(batchFirst, batchLast, sequence, offset, checksumBefore);
        }
        batchFirst = 0;
    }

    /// <summary>
    /// Every entry behind the base must have been met. The base whose record freed the oldest segments may be in the
    /// unproven batch: a power cut can lose the synced end, but not the batch.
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
    /// The oldest segment's restatement is where the state comes from; every later one must say what the records before
    /// it say.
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
