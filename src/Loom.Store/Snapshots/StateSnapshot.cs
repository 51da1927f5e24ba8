using Loom.Raft;
using Loom.Store.Mvcc;
using Loom.Store.State;

namespace Loom.Store.Snapshots;

/// <summary>
/// A capture of the state at one revision, which is read in chunks, in disk order, while the applier continues.
/// </summary>
/// <remarks>
/// The capture holds no copy of the data. It skips versions above its revision, and the versions at or below it stay as
/// long as it is open, because trimming after a compaction waits for it (<c>StateTrimming</c>). Its reads do not wait
/// for the applier's readers.
/// </remarks>
internal sealed class StateSnapshot(
    StatePosition at,
    StateGeneration generation,
    StateHeader header,
    Action<StateSnapshot> close
) : IStateSnapshot
{
    private readonly RecordWindow window = new();
    private readonly StateChunkCodec chunk = new();
    private volatile ReadPlan? openPlan = new(generation, header.State);
    private string? ended;
    private byte[]? encoded;

    public StatePosition At { get; } = at;

    /// <inheritdoc/>
    /// <remarks>
    /// It is encoded on first use, so that the applier, which captures the state, does not wait for that.
    /// </remarks>
    public ReadOnlyMemory<byte> Header => encoded ??= header.Encode();

    public long EstimatedBytes => header.Content.Bytes + (header.Content.Records * StateChunkCodec.RecordOverheadBytes);

    public StateChunk? Read(ReadOnlyMemory<byte> after, int maxBytes)
    {
        // The plan is null only after the capture has ended, and then the next line throws.
        ReadPlan plan = openPlan!;
        ThrowIfEnded();
        if (StateCursor.Decode(after.Span) is not { } cursor || !WasReached(plan, cursor))
        {
            throw RaftException.Corruption(
                "The place after which a state is to be read is not one that it gave. Begin it again."
            );
        }

        chunk.Begin(after.Span);
        StateCursor? end;
        try
        {
            end = cursor.Block == StateCursor.Planning ? Plan(plan, cursor, maxBytes) : Take(plan, cursor, maxBytes);
        }
        catch (LoomException exception)
        {
            ThrowIfEnded();
            throw SnapshotErrors.Translate(exception);
        }

        // Check again after the read. Trimming starts only after End, so all that was read before End is complete.
        ThrowIfEnded();
        return end is { } reached ? chunk.End(reached.Encode()) : null;
    }

    /// <summary>
    /// Ends this snapshot, so that compaction may free the versions that it holds. Later reads fail with the text
    /// <paramref name="why"/>. Any thread may call it.
    /// </summary>
    public void End(string why) => Volatile.Write(ref ended, why);

    public void Dispose()
    {
        End("it was closed");

        // The plan is large, and the archive holds this object while it verifies a base.
        openPlan = null;
        close(this);
    }

    private static bool WasReached(ReadPlan plan, StateCursor cursor) =>
        cursor.Block == StateCursor.Planning ? cursor.Next <= plan.Steps : plan.IsComplete;

    /// <summary>
    /// Does one step of listing the snapshot's records in disk order, and returns the cursor at which the transfer
    /// continues. Each step but the last yields a chunk without records, so that the receiver keeps hearing from this
    /// member.
    /// </summary>
    private StateCursor? Plan(ReadPlan plan, StateCursor cursor, int maxBytes)
    {
        if (cursor.Next == plan.Steps && !plan.IsComplete)
        {
            plan.Step();
        }

        return plan.IsComplete && cursor.Next + 1 >= plan.Steps
            ? Take(plan, new(0, 0), maxBytes)
            : cursor with
            {
                Next = cursor.Next + 1,
            };
    }

    /// <summary>
    /// Adds the snapshot's records from <paramref name="cursor"/> on to the chunk that is being written, up to
    /// <paramref name="maxBytes"/> but at least one. Returns the cursor after them, or null if no record is left.
    /// </summary>
    private StateCursor? Take(ReadPlan plan, StateCursor cursor, int maxBytes)
    {
        int empty = chunk.Bytes;
        for ((int block, int next) = cursor; block < plan.Blocks; block++, next = 0)
        {
            ReadOnlySpan<PlannedRecord> records = plan.RecordsOf(block, out long start);
            for (; next < records.Length; next++)
            {
                // A full chunk ends before the next record is read, which may be large.
                if (chunk.Bytes > empty && chunk.Bytes >= maxBytes)
                {
                    return new(block, next);
                }

                RecordKey version = records[next].At;
                ReadOnlyMemory<byte> record = generation.Records.Read(version, start + records[next].Offset, window);
                if (chunk.Bytes > empty && chunk.Bytes + StateChunkCodec.RecordOverheadBytes + record.Length > maxBytes)
                {
                    return new(block, next);
                }

                chunk.Add(new(version, record.IsEmpty ? throw Missing(version) : record, records[next].IsNewest));
            }
        }

        return chunk.Bytes > empty ? new(plan.Blocks, 0) : null;
    }

    private void ThrowIfEnded()
    {
        if (generation.IsCondemned)
        {
            throw RaftException.Corruption(
                "This capture is of a state that differs from that of the majority. Take it from another member."
            );
        }

        if (Volatile.Read(ref ended) is { } why)
        {
            throw new RaftException(
                RaftErrorCode.Stopped,
                $"This capture of the state cannot be read any more: {why}. Capture it again."
            );
        }
    }

    private static LoomException Missing(RecordKey at) => RecordCodec.Malformed(at, "is gone");
}
