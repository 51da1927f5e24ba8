namespace Loom.Raft.Observers;

/// <summary>
/// Keeps a member's most recently applied entries in memory, to send them to its observers (rule O1). An observer that
/// needs an older entry gets a snapshot, so no observer holds back the truncation of the log or makes the member read
/// its disk. It is thread-safe.
/// </summary>
internal sealed class FeedTail
{
    /// <summary>
    /// The max bytes of recently applied entries that a member keeps in memory for observers while it feeds none. It is
    /// enough for an observer whose source has just died.
    /// </summary>
    public const long IdleBytes = 4 << 20;

    /// <summary>
    /// The max bytes of recently applied entries that a member keeps in memory while it feeds an observer.
    /// </summary>
    public const long FeedingBytes = 64 << 20;

    private const int BytesOfEntry = 96;

    private readonly Lock gate = new();
    private readonly List<Kept> batches = [];

    // The position of the oldest batch that is kept. The list is shifted only now and then, so dropped batches leave
    // empty slots before it.
    private int first;
    private long bytes;
    private long baseIndex;
    private long lastIndex;

    public long MostBytes { get; set; } = IdleBytes;

    /// <summary>
    /// The index up to which the log is archived. Later entries stay, up to <see cref="UnarchivedBytes"/>.
    /// </summary>
    public long ArchivedIndex
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    } = long.MaxValue;

    /// <summary>The index of the entry before the oldest one that is kept.</summary>
    public long BaseIndex => Volatile.Read(ref baseIndex);

    public long UnarchivedBytes { get; set; }

    public long LastIndex => Volatile.Read(ref lastIndex);

    /// <summary>Returns roughly how many bytes of memory the entries take.</summary>
    public static long SizeOf(IReadOnlyList<Entry> entries)
    {
        long size = 0;
        for (int i = 0; i < entries.Count; i++)
        {
            size += BytesOfEntry + entries[i].Body.Length;
        }

        return size;
    }

    /// <summary>
    /// Returns whether an observer that has the entries up to this index can be sent all later ones, because they are
    /// still in memory or are yet to come.
    /// </summary>
    public bool Continues(long index) => index >= Volatile.Read(ref baseIndex);

    /// <summary>
    /// Drops all entries that are kept for observers, because the member's state now stands at this index without
    /// having applied the entries before it, as after a snapshot.
    /// </summary>
    public void Restart(long index)
    {
        lock (gate)
        {
            batches.Clear();
            first = 0;
            bytes = 0;
            baseIndex = index;
            lastIndex = index;
        }
    }

    /// <summary>
    /// Adds a batch of applied entries with the state's rolling hash after that batch, and drops the oldest batches
    /// that exceed the size limit. The newest batch always stays, however large it is.
    /// </summary>
    public void Add(IReadOnlyList<Entry> applied, UInt128 hash)
    {
        Kept batch = new(applied, applied[^1].Index, hash, SizeOf(applied));
        lock (gate)
        {
            batches.Add(batch);
            bytes += batch.Bytes;
            lastIndex = batch.Last;
            for (; bytes > LimitFor(batches[first]) && first < batches.Count - 1; first++)
            {
                bytes -= batches[first].Bytes;
                baseIndex = batches[first].Last;
                batches[first] = default;
            }

            if (first > batches.Count / 2)
            {
                batches.RemoveRange(0, first);
                first = 0;
            }
        }
    }

    /// <summary>
    /// Returns the entries after an index, or null if they have been dropped. It takes whole batches up to
    /// <paramref name="mostBytes"/>, but at least one if there is any.
    /// </summary>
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

    private long LimitFor(in Kept oldest) =>
        oldest.Last > ArchivedIndex ? Math.Max(UnarchivedBytes, MostBytes) : MostBytes;

    private int PlaceBehind(long index) =>
        Bisection.First(first, batches.Count, (batches, index), static (at, s) => s.batches[at].Last > s.index);

    private readonly record struct Kept(IReadOnlyList<Entry> Entries, long Last, UInt128 Hash, long Bytes);
}
