using System.Runtime.InteropServices;
using Loom.Raft;
using Loom.Store.Mvcc;
using Loom.Store.State;

namespace Loom.Store.Snapshots;

/// <summary>Takes a verified record of a state. Its bytes are the chunk's.</summary>
internal delegate void StateSink(in StateRecord record, RecordMark mark);

/// <summary>
/// Takes the chunks of a state in, one after the other. Every chunk is verified before anything of it is taken: its
/// checksum, that it follows the one before, and that each version can be one that S2 keeps. At the end the whole is
/// compared with what its header says. Those sums do not depend on the order of the records.
/// </summary>
internal sealed class StateIntake(StateHeader header, StateSink? sink = null)
{
    private readonly List<StateRecord> records = [];
    private byte[] end = [];
    private ContentSums sums;

    /// <summary>Passes over all but the values that the keys have now: what a later compaction would leave.</summary>
    public bool DropsHistory { get; set; }

    /// <summary>Sums over the value of each live key.</summary>
    public ContentSums Live { get; private set; }

    /// <summary>How many of those are stubs (S9).</summary>
    public long LostValues { get; private set; }

    /// <exception cref="RaftException">The chunk is damaged, or of a newer version; nothing of it was
    /// taken.</exception>
    /// <exception cref="LoomException">The sink failed; a part of the chunk may be in.</exception>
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

    /// <summary>That was the last one.</summary>
    /// <exception cref="RaftException">Corruption: all together they are not what the header names.</exception>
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
        (RecordKey at, MachineState state) = (record.At, header.State);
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
            // A head or a piece has no value, and is refused.
            _ = RecordStub.Is(bytes) ? default : RecordCodec.Value(record.At, bytes);
            return RecordCodec.ReadHeader(record.At, bytes).Key;
        }
        catch (LoomException exception)
        {
            throw StateChunkCodec.Damaged(exception.Message);
        }
    }
}
