namespace Loom.Store.Maintenance;

/// <summary>
/// Measures how much of the heap the rest of the process leaves for the key index (rule S10). An embedded replica shares
/// the heap with its application, so a fixed share of the limit may not be there.
/// </summary>
internal sealed class HeapRoom
{
    /// <summary>The share of the heap that may be live. The garbage collector needs the rest to work.</summary>
    private const double UsableShare = 0.9;

    private long collection;
    private long lastOtherBytes;
    private long otherBytes;

    /// <summary>
    /// The bytes that the key index may take with its history. That is half of what the rest leaves, because tables grow
    /// by doubling, and a start needs about twice the memory of the index. Any thread may read it.
    /// </summary>
    public long IndexBytes => (UsableBytes - Volatile.Read(ref otherBytes)) / 2;

    /// <summary>The bytes of the heap that may be live.</summary>
    public static long UsableBytes => (long)(UsableShare * HistoryRoom.MemoryBytes);

    /// <summary>
    /// Notes what has survived a new full collection, if there was one. Other figures of the heap include garbage, which
    /// must not cost any history. Call it from one thread.
    /// </summary>
    public void Measure(long indexBytes)
    {
        GCMemoryInfo blocking = GC.GetGCMemoryInfo(GCKind.FullBlocking);
        GCMemoryInfo background = GC.GetGCMemoryInfo(GCKind.Background);
        GCMemoryInfo newest = blocking.Index > background.Index ? blocking : background;
        if (newest.Index == collection)
        {
            return;
        }

        // Memory counts once two collections in a row have found it, so that one large request drops nothing.
        long other = Math.Max(0, newest.PromotedBytes - indexBytes);
        Volatile.Write(ref otherBytes, Math.Min(other, lastOtherBytes));
        lastOtherBytes = other;
        collection = newest.Index;
    }
}
