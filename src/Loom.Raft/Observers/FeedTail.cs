namespace Loom.Raft.Observers;

/// <summary>
/// The entries that a member has applied last, for its observers (O1). An observer that needs an older one gets a
/// snapshot, so no observer pins the log or makes the member read its disk. Safe from any thread.
/// </summary>
internal sealed class FeedTail
{
    /// <summary>Enough for an observer whose source has just died. Every member keeps so much.</summary>
    public const long IdleBytes = 4 << 20;

    /// <summary>What a member keeps while it feeds an observer.</summary>
    public const long FeedingBytes = 64 << 20;

    private const int BytesOfEntry = 96;

    private readonly Lock gate = new();
    private readonly List<Kept> batches = [];

    // The batches before it are dropped. The list is shifted only now and then.
    private int first;
    private long bytes;
    private long baseIndex;
    private long lastIndex;

    public long MostBytes { get; set; } = IdleBytes;

    public long LastIndex => Volatile.Read(ref lastIndex);

    /// <summary>About what the entries take in memory.</summary>
    public static long SizeOf(IReadOnlyList<Entry> entries)
    {
        long size = 0;
        for (int i = 0; i < entries.Count; i++)
        {
            size += BytesOfEntry + entries[i].Body.Length;
        }

        return size;
    }

    /// <summary>All entries behind this index are here, or are still to come.</summary>
    public bool Continues(long index) => index >= Volatile.Read(ref baseIndex);

    /// <summary>The member's state stands at this index, and it has not applied the entries before it.</summary>
    public void Restart(long index)
    {
        lock (gate)
        {
            batches.Clear();
            (first, bytes, baseIndex, lastIndex) = (0, 0, index, index);
        }
    }

    /// <summary>The newest batch stays, however large it is.</summary>
    public void Add(IReadOnlyList<Entry> applied, UInt128 hash)
    {
        Kept batch = new(applied, applied[^1].Index, hash, SizeOf(applied));
        lock (gate)
        {
            batches.Add(batch);
            (bytes, lastIndex) = (bytes + batch.Bytes, batch.Last);
            for (; bytes > MostBytes && first < batches.Count - 1; first++)
            {
                (bytes, baseIndex) = (bytes - batches[first].Bytes, batches[first].Last);
                batches[first] = default;
            }

            if (first > batches.Count / 2)
            {
                batches.RemoveRange(0, first);
                first = 0;
            }
        }
    }

    /// <summary>Whole batches behind an index: at least one if there is any. Null: they have been dropped.</summary>
    public FeedBatch? After(long index, long mostBytes, SourceView view)
    {
        List<Entry> entries = [];
        UInt128 hash = 0;
        lock (gate)
        {
            if (index < baseIndex)
            {
                return null;
            }

            for (int at = PlaceBehind(index); at < batches.Count; at++)
            {
                mostBytes -= batches[at].Bytes;
                if (mostBytes < 0 && entries.Count > 0)
                {
                    break;
                }

                entries.AddRange(batches[at].Entries);
                hash = batches[at].Hash;
            }
        }

        return new FeedBatch(entries, hash, view);
    }

    private int PlaceBehind(long index) =>
        Bisection.First(first, batches.Count, (batches, index), static (at, s) => s.batches[at].Last > s.index);

    private readonly record struct Kept(IReadOnlyList<Entry> Entries, long Last, UInt128 Hash, long Bytes);
}
