using System.Runtime.InteropServices;
using Loom.Store.Mvcc;
using Loom.Store.State;

namespace Loom.Store.Snapshots;

/// <summary>
/// Lists the versions of a captured state in the order in which they lie on disk, so that a snapshot can read them
/// sequentially. They are grouped by block of the record store, and sorted within each block. The plan takes about 24
/// bytes for each version. A record that moves later is still found by its position.
/// </summary>
/// <remarks>
/// A walk over the index fills the plan in bounded steps. So no single call takes longer for a larger state. That
/// matters because the thread that feeds the observers makes these calls too.
/// </remarks>
internal sealed class ReadPlan(StateGeneration generation, MachineState state)
{
    /// <summary>
    /// The number of versions that one step sorts into the order in which a snapshot reads them. A step takes a few
    /// milliseconds.
    /// </summary>
    public const int StepVersions = 32_768;

    private const int BlockBits = 20;

    private readonly Dictionary<long, Block> gathered = [];
    private readonly List<PlannedRecord> walked = [];
    private VersionPages? pages;
    private Block[]? blocks;

    /// <summary>How many steps were done so far to list the snapshot's versions in disk order.</summary>
    public int Steps { get; private set; }

    public bool IsComplete => blocks is not null;

    /// <summary>
    /// The number of blocks of the record store in which the snapshot's records lie, or 0 until they are all listed.
    /// </summary>
    public int Blocks => blocks?.Length ?? 0;

    public void Step()
    {
        walked.Clear();
        pages ??= new(generation.Index, state.CompactRevision, state.Revision, StepVersions, Keep)
        {
            LastSub = state.Import?.NextSub - 1 ?? int.MaxValue,
        };
        bool isMore = pages.Next();

        // Look the places up after the walk. Without other work between the look-ups, their cache misses overlap.
        foreach (ref PlannedRecord record in CollectionsMarshal.AsSpan(walked))
        {
            long place = generation.Records.PlaceOf(record.At);
            ref Block? block = ref CollectionsMarshal.GetValueRefOrAddDefault(gathered, place >> BlockBits, out _);
            block ??= new(place >> BlockBits << BlockBits);
            block.Records.Add(record with { Offset = (int)(place - block.Start) });
        }

        Steps++;
        blocks = isMore ? null : [.. gathered.Values.OrderBy(block => block.Start)];
    }

    /// <summary>
    /// Returns the snapshot's records that lie in one block of the record store, in disk order. Each lies at
    /// <paramref name="start"/> plus its offset.
    /// </summary>
    public ReadOnlySpan<PlannedRecord> RecordsOf(int number, out long start)
    {
        Block block = blocks![number];
        Span<PlannedRecord> records = CollectionsMarshal.AsSpan(block.Records);
        if (!block.IsSorted)
        {
            records.Sort();
            block.IsSorted = true;
        }

        start = block.Start;
        return records;
    }

    private bool Keep(ReadOnlySpan<byte> key, RecordKey at, bool isNewest)
    {
        walked.Add(new(at, isNewest));
        return true;
    }

    private sealed class Block(long start)
    {
        public long Start => start;

        public List<PlannedRecord> Records { get; } = [];

        public bool IsSorted { get; set; }
    }
}

/// <summary>One version of a key in a <see cref="ReadPlan"/>, packed into 16 bytes.</summary>
internal readonly struct PlannedRecord(RecordKey at, bool isNewest) : IComparable<PlannedRecord>
{
    private readonly long main = at.Main;
    private readonly int subAndNewest = (at.Sub << 1) | (isNewest ? 1 : 0);

    public RecordKey At => new(main, subAndNewest >> 1);

    /// <inheritdoc cref="StateRecord.IsNewest"/>
    public bool IsNewest => (subAndNewest & 1) != 0;

    /// <summary>
    /// Where the record lies in the record store, relative to the start of the block into which the
    /// <see cref="ReadPlan"/> has grouped it.
    /// </summary>
    public int Offset { get; init; }

    public int CompareTo(PlannedRecord other) =>
        Offset != other.Offset ? Offset - other.Offset : At.CompareTo(other.At);
}
