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

    // A reader may keep this object for long. So it lets go of all that refers to the state's index as soon as it can,
    // or a state that was replaced could not leave the memory (rule S13).
    private volatile Source? open = new(generation, new ReadPlan(generation, header.State));
    private readonly Lazy<byte[]> encoded = new(header.Encode, LazyThreadSafetyMode.PublicationOnly);
    private string? ended;

    public StatePosition At { get; } = at;

    /// <inheritdoc/>
    /// <remarks>
    /// It is encoded on first use, so that the applier, which captures the state, does not wait for that.
    /// </remarks>
    public ReadOnlyMemory<byte> Header => encoded.Value;

    public long EstimatedBytes { get; } =
        header.Content.Bytes + (header.Content.Records * StateChunkCodec.RecordOverheadBytes);

    public LoadMemory Memory { get; } = StateMemory.ToLoad(generation);

    public StateChunk? Read(ReadOnlyMemory<byte> after, int maxBytes)
    {
        // The source is null only after the capture has ended, and then the next line throws.
        Source source = open!;
        ThrowIfEnded(source);
        if (StateCursor.Decode(after.Span) is not { } cursor || !WasReached(source.Plan, cursor))
        {
            throw RaftException.Corruption(
                "The place after which a state is to be read is not one that it gave. Begin it again."
            );
        }

        chunk.Begin(after.Span);
        StateCursor? end;
        try
        {
            end =
                cursor.Block == StateCursor.Planning ? Plan(source, cursor, maxBytes) : Take(source, cursor, maxBytes);
        }
        catch (LoomException exception)
        {
            ThrowIfEnded(source);
            throw SnapshotErrors.Translate(exception);
        }

        // Check again after the read. Trimming starts only after End, so all that was read before End is complete.
        ThrowIfEnded(source);
        return end is { } reached ? chunk.End(reached.Encode()) : null;
    }

    /// <summary>
    /// Ends this snapshot, so that compaction may free the versions that it holds. Later reads fail with the text
    /// <paramref name="why"/>. Any thread may call it.
    /// </summary>
    public void End(string why)
    {
        Volatile.Write(ref ended, why);
        open = null;
    }

    public void Dispose()
    {
        End("it was closed");
        close(this);
    }

    private static bool WasReached(ReadPlan plan, StateCursor cursor) =>
        cursor.Block == StateCursor.Planning ? cursor.Next <= plan.Steps : plan.IsComplete;

    /// <summary>
    /// Does one step of listing the snapshot's records in disk order, and returns the cursor at which the transfer
    /// continues. Each step but the last yields a chunk without records, so that the receiver keeps hearing from this
    /// member.
    /// </summary>
    private StateCursor? Plan(Source source, StateCursor cursor, int maxBytes)
    {
        ReadPlan plan = source.Plan;
        if (cursor.Next == plan.Steps && !plan.IsComplete)
        {
            plan.Step();
        }

        return plan.IsComplete && cursor.Next + 1 >= plan.Steps
            ? Take(source, new(0, 0), maxBytes)
            : cursor with
            {
                Next = cursor.Next + 1,
            };
    }

    /// <summary>
    /// Adds the snapshot's records from <paramref name="cursor"/> on to the chunk that is being written, up to
    /// <paramref name="maxBytes"/> but at least one. Returns the cursor after them, or null if no record is left.
    /// </summary>
    private StateCursor? Take(Source source, StateCursor cursor, int maxBytes)
    {
        (StateGeneration state, ReadPlan plan) = source;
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
                ReadOnlyMemory<byte> record = state.Records.Read(version, start + records[next].Offset, window);
                if (chunk.Bytes > empty && chunk.Bytes + StateChunkCodec.RecordOverheadBytes + record.Length > maxBytes)
                {
                    return new(block, next);
                }

                chunk.Add(new(version, record.IsEmpty ? throw Missing(version) : record, records[next].IsNewest));
            }
        }

        return chunk.Bytes > empty ? new(plan.Blocks, 0) : null;
    }

    private void ThrowIfEnded(Source? source)
    {
        if (source is { State.IsCondemned: true })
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

    /// <summary>The captured state, and the order in which its records are read.</summary>
    private sealed record Source(StateGeneration State, ReadPlan Plan);
}
