using Loom.Core.Diagnostics;
using Loom.Raft;
using Loom.Raft.Options;
using Loom.Store.Snapshots;
using Loom.Store.State;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Maintenance;

/// <summary>
/// Decides by the heap of this process whether a snapshot is built beside the old state, is loaded after that state has
/// left the memory, or is refused (rule S13).
/// </summary>
/// <remarks>
/// Beside the old state is best, because local reads go on. But to be wrong about that may end any thread of the
/// application with an <see cref="OutOfMemoryException"/>, so it needs a margin. A refusal has no margin, because it
/// keeps the member out of its cluster.
/// </remarks>
/// <param name="isObserver">True if this replica may leave out the history.</param>
/// <param name="cacheBytes">The memory in which one record store keeps its newest records.</param>
/// <param name="log">Is told when the old state leaves the memory.</param>
internal sealed class SnapshotRoom(bool isObserver, long cacheBytes, ILogger log) : ISnapshotRoom
{
    /// <summary>Tables that grow while the chunks arrive leave garbage, and the old state goes on serving.</summary>
    private const double BesideMargin = 1.5;

    /// <summary>The buffers in which a load reads, passes on and sorts its records. They decide in a small heap.</summary>
    private const long LoadBufferBytes = 16 << 20;

    /// <summary>The pages and buffers through which a snapshot goes to disk, with the garbage of its chunks.</summary>
    private const long DownloadBytes = 32 << 20;

    /// <summary>How often the heap is collected while a reader still holds the old state.</summary>
    private const int MaxCollections = 10;

    private static readonly TimeSpan CollectAgainAfter = TimeSpan.FromMilliseconds(500);

    private volatile bool hasRunOut;

    private static long Heap => GC.GetTotalMemory(forceFullCollection: false);

    public InstallPlan Plan(StateHeader snapshot, LoadMemory memory, StateGeneration present)
    {
        if (FitsBeside(memory.Bytes))
        {
            return default;
        }

        // The size of the heap includes garbage, which must cost neither reads nor history.
        GC.Collect();
        if (FitsBeside(memory.Bytes))
        {
            return default;
        }

        bool skipsHistory = isObserver && snapshot.State.Import is null;
        long skipped = skipsHistory ? memory.SkippableBytes : 0;
        long needed = memory.Bytes - skipped;
        long other = Math.Max(0, Heap - HistoryRoom.BytesOf(present) - present.LeaseBytes - cacheBytes);
        if (needed + LoadBufferBytes + cacheBytes + other > HeapRoom.UsableBytes)
        {
            throw TooLarge(needed, memory.HistoryBytes - skipped, other);
        }

        ReturnFreeMemoryIfShort();
        return new(LoadsAlone: !FitsBeside(needed), skipsHistory) { Bytes = needed };
    }

    public void NoteOutOfMemory() => hasRunOut = true;

    public void Reclaim(InstallPlan plan)
    {
        hasRunOut = false;
        log.LogWarning(
            StoreEvents.StateUnloaded,
            "The snapshot takes about {Needed} of memory, and does not fit beside the old state into {Limit}. It is safe on disk, and the old state has left the memory. This replica serves no reads until it has loaded the snapshot",
            OptionText.Size(plan.Bytes),
            OptionText.Size(HistoryRoom.MemoryBytes)
        );
        for (int collections = 1; ; collections++)
        {
            // The large arrays of the new state need room in one piece, so the large object heap is compacted too.
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
            if (Heap + plan.Bytes + cacheBytes <= HeapRoom.UsableBytes || collections == MaxCollections)
            {
                return;
            }

            // A read that began in the old state holds it until that read ends.
            Thread.Sleep(CollectAgainAfter);
        }
    }

    /// <summary>
    /// After an ordinary collection, .NET keeps free memory for later, and that counts against the limit of the heap. A
    /// large array may then fail although the live objects leave room for it. An aggressive collection returns that
    /// memory. It also moves the large arrays, which takes long in a large heap, so it runs only if it is needed.
    /// </summary>
    private static void ReturnFreeMemoryIfShort()
    {
        if (GC.GetGCMemoryInfo().TotalCommittedBytes + DownloadBytes > HeapRoom.UsableBytes)
        {
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
        }
    }

    private bool FitsBeside(long bytes) =>
        !hasRunOut && Heap + (BesideMargin * bytes) + cacheBytes <= HeapRoom.UsableBytes;

    private StateTooLargeException TooLarge(long bytes, long historyBytes, long otherBytes)
    {
        // With less, the replica could load the state, but would refuse puts or cut the history of all (rule S10).
        long advised = (long)(bytes / HistoryRoom.LargestShareOfMemory) + LoadBufferBytes + cacheBytes + otherBytes;
        string shrink =
            historyBytes > bytes / 10
                ? $"Or drop the history, which is {OptionText.Size(historyBytes)} of that state: loom compact --all."
                : "Or delete keys, and run: loom compact --all.";
        return new(
            $"The cluster's state takes about {OptionText.Size(bytes)} of memory, and does not fit into the {OptionText.Size(HistoryRoom.MemoryBytes)} that this process may use. "
                + $"Nothing was changed here. Start it with a heap of {(advised >> 20) + 1} MiB: raise the limit of the container, or DOTNET_GCHeapHardLimit. {shrink}"
        );
    }
}
