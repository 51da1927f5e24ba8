namespace Loom.TestSupport;

/// <summary>How many bytes some work allocates.</summary>
internal static class Allocation
{
    /// <summary>
    /// Of the second time. The first one may meet what a process does once, such as loading the texts of exceptions:
    /// that alone is more than 64 KiB.
    /// </summary>
    public static long Of(Action work)
    {
        work();
        long before = GC.GetAllocatedBytesForCurrentThread();
        work();
        return GC.GetAllocatedBytesForCurrentThread() - before;
    }
}
