using Loom.Store.State;

namespace Loom.Store.Maintenance;

/// <summary>
/// Measures how much of the heap the rest of the process leaves for the key index (rule S10). An embedded replica shares
/// the heap with its application, so a fixed share of the limit may not be there.
/// </summary>
internal sealed class HeapRoom
{
    /// <summary>The memory that loading one version takes at its peak, besides its key.</summary>
    private const int LoadedVersionBytes = 300;

    /// <summary>A header does not tell keys from values, so up to this many bytes of each record count as its key.</summary>
    private const int AssumedKeyBytes = 512;

    /// <summary>The share of the heap that may be live. The garbage collector needs the rest to work.</summary>
    private const double UsableShare = 0.9;

    private long collection;
    private long lastOtherBytes;
    private long otherBytes;

    /// <summary>
    /// The bytes that the key index may take with its history. That is half of what the rest leaves, because tables grow
    /// by doubling, and a start needs about twice the memory of the index. Any thread may read it.
    /// </summary>
    public long IndexBytes => ((long)(UsableShare * HistoryRoom.MemoryBytes) - Volatile.Read(ref otherBytes)) / 2;

    /// <summary>Returns whether a snapshot with its history may not fit into the heap that is free now.</summary>
    public static bool IsTooLarge(StateHeader snapshot)
    {
        long versions = snapshot.Content.Records;
        long needed = (versions * LoadedVersionBytes) + Math.Min(snapshot.Content.Bytes, versions * AssumedKeyBytes);
        return needed > HistoryRoom.MemoryBytes - GC.GetTotalMemory(forceFullCollection: false);
    }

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
