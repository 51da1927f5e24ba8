namespace Loom.Server.Hosting;

/// <summary>
/// Gives garbage back to the system when the node has become idle. .NET would keep it for the next load, which is a
/// quarter of a small node. The library leaves that choice to its application.
/// </summary>
/// <remarks>The collection stops all threads. So it is only for a heap that takes a small part of an election timeout.</remarks>
/// <param name="electionTimeout">The member's.</param>
internal sealed class IdleCollection(TimeSpan electionTimeout)
{
    private const int IdleSeconds = 3;
    private const long IdleBytesPerSecond = 256 << 10;
    private const long LeastGarbageBytes = 8 << 20;
    private const int PinnedGeneration = 4;

    private readonly long mostHeapBytes = (long)(Math.Min(1, electionTimeout.TotalSeconds) * (128 << 20));
    private long allocatedBefore;
    private long allocatedAtCollection;
    private int idleSeconds;

    /// <summary>To be called once a second.</summary>
    public void Tick()
    {
        // FASTER's pages are pinned, and cost a collection no time.
        long pinned = GC.GetGCMemoryInfo().GenerationInfo[PinnedGeneration].SizeAfterBytes;
        if (IsDue(GC.GetTotalAllocatedBytes(), GC.GetTotalMemory(forceFullCollection: false) - pinned))
        {
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
        }
    }

    /// <param name="allocated">Bytes since the process began.</param>
    /// <param name="heap">Bytes that a collection may have to move.</param>
    internal bool IsDue(long allocated, long heap)
    {
        idleSeconds = allocated - allocatedBefore <= IdleBytesPerSecond ? Math.Min(idleSeconds + 1, IdleSeconds) : 0;
        allocatedBefore = allocated;
        if (idleSeconds < IdleSeconds || allocated - allocatedAtCollection < LeastGarbageBytes || heap > mostHeapBytes)
        {
            return false;
        }

        allocatedAtCollection = allocated;
        return true;
    }
}
