namespace Loom.Server.Hosting;

/// <summary>Runs a full garbage collection when the node has become idle, to return memory to the system.</summary>
/// <remarks>
/// <para>.NET would keep that memory for the next load, and it is a quarter of what a small node uses. Only the node
/// does this, because the library leaves the choice to its application.</para>
/// <para>The collection stops all threads. So it runs only if the heap is small enough to take a small part of an
/// election timeout.</para>
/// </remarks>
/// <param name="electionTimeout">This member's election timeout.</param>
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

    /// <summary>Collects garbage if a collection is due. Call it once a second.</summary>
    public void Tick()
    {
        // FASTER's pages are pinned, and cost a collection no time.
        long pinned = GC.GetGCMemoryInfo().GenerationInfo[PinnedGeneration].SizeAfterBytes;
        if (IsDue(GC.GetTotalAllocatedBytes(), GC.GetTotalMemory(forceFullCollection: false) - pinned))
        {
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
        }
    }

    /// <summary>
    /// Returns whether to run a garbage collection now: the node is idle, has allocated enough since the last
    /// collection, and has a heap that is small enough. Each call counts as one more second.
    /// </summary>
    /// <param name="allocated">The bytes allocated since the process started.</param>
    /// <param name="heap">The bytes that a collection may have to move.</param>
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
