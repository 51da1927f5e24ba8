using System.Runtime.InteropServices;
using Loom.Raft;
using Loom.Store.Mvcc;
using Loom.Store.State;

namespace Loom.Store.Snapshots;

/// <summary>Receives a verified record of a state. Its bytes are a slice of the chunk's memory.</summary>
internal delegate void StateSink(in StateRecord record, RecordMark mark);

/// <summary>Verifies the chunks of a snapshot or a backup as they arrive, and passes their records to a sink.</summary>
/// <remarks>
/// A whole chunk is verified before any of its records is passed on: its checksum, that it follows the previous chunk,
/// and that each version is one that a snapshot may hold (rule S2). At the end, the sums over all records are compared
/// with those in the header. These sums do not depend on the order of the records.
/// </remarks>
internal sealed class StateIntake(StateHeader header, StateSink? sink = null)
{
    private readonly List<StateRecord> records = [];
    private byte[] end = [];
    private ContentSums sums;

    /// <summary>
    /// Whether all but the current value of each key is skipped, as a later compaction would drop it.
    /// </summary>
    public bool DropsHistory { get; set; }

    /// <summary>The sums over the current value of each live key that has arrived so far.</summary>
    public ContentSums Live { get; private set; }

    /// <summary>The number of live keys that have arrived as stubs, because their values are lost (rule S9).</summary>
    public long LostValues { get; private set; }

    /// <summary>
    /// Verifies the next chunk of a snapshot or backup, and passes its records to the <see cref="StateSink"/>.
    /// </summary>
    /// <exception cref="RaftException">The chunk is damaged, or a newer version made it. None of its records was passed
    /// on.</exception>
    /// <exception cref="LoomException">The sink has failed. It may have received a part of the chunk.</exception>
    public void Take(StateChunk chunk)
    {
        records.Clear();
        StateChunkCodec.Decode(chunk, end, records);
        if (DropsHistory)
        {
            records.RemoveAll(static record => !IsLive(record));
        }

        records.ForEach(Verify);
        foreach (ref readonly StateRecord record in CollectionsMarshal.AsSpan(records))
        {
            RecordMark mark = RecordPieces.MarkOf(record.At, record.Bytes.Span);
            sink?.Invoke(record, mark);
            sums = sums.With(mark);
            if (IsLive(record))
            {
                Live = Live.With(mark);
                LostValues += RecordStub.Is(record.Bytes.Span) ? 1 : 0;
            }
        }

        end = chunk.Cursor.ToArray();
    }

    /// <summary>Verifies after the last chunk that the records add up to the sums in the header.</summary>
    /// <exception cref="RaftException">Corruption: the sums differ.</exception>
    public void Complete()
    {
        if (Live.Records != header.LiveKeys || sums != header.Content)
        {
            throw NotNamed($"{Live.Records} live keys and {sums}, expected {header.LiveKeys} and {header.Content}");
        }
    }

    public static RaftException NotNamed(string what) =>
        RaftException.Corruption(
            $"The state that was collected is not the one that its header names: {what}. Nothing was changed. Take the state from another member."
        );

    private static bool IsLive(in StateRecord record) => record.IsNewest && !RecordCodec.IsTombstone(record.Bytes.Span);

    private void Verify(StateRecord record)
    {
        RecordKey at = record.At;
        MachineState state = header.State;
        if (KeyOf(record).IsEmpty)
        {
            throw StateChunkCodec.Damaged($"record {at.Main}.{at.Sub} has an empty key");
        }

        long least = RecordCodec.IsTombstone(record.Bytes.Span) ? state.CompactRevision : 0;
        if (at.Main < Math.Max(1, least) || at.Main > state.Revision || at.Sub < 0)
        {
            throw StateChunkCodec.Damaged(
                $"record {at.Main}.{at.Sub} does not belong to a state at {state.Revision} that is compacted at {state.CompactRevision}"
            );
        }
    }

    private static ReadOnlySpan<byte> KeyOf(in StateRecord record)
    {
        ReadOnlySpan<byte> bytes = record.Bytes.Span;
        try
        {
            // Reading the value throws for the head or a piece of a large record, which a chunk must not hold.
            _ = RecordStub.Is(bytes) ? default : RecordCodec.Value(record.At, bytes);
            return RecordCodec.ReadHeader(record.At, bytes).Key;
        }
        catch (LoomException exception)
        {
            throw StateChunkCodec.Damaged(exception.Message);
        }
    }
}
