namespace Loom.TestSupport;

/// <summary>How many bytes some work allocates.</summary>
internal static class Allocation
{
    /// <summary>
    /// Of the second time. The first one may meet what a process does once, such as loading the texts of exceptions:
    /// that alone is more than 64 KiB.
    /// </summary>
    /// <remarks>
    /// A background collection adds up to 8 KiB to a thread's count, though the thread allocates nothing. So a run that
    /// a collection has paused is repeated.
    /// </remarks>
    public static long Of(Action work)
    {
        work();
        for (int run = 1; ; run++)
        {
            TimeSpan paused = GC.GetTotalPauseDuration();
            long before = GC.GetAllocatedBytesForCurrentThread();
            work();
            long bytes = GC.GetAllocatedBytesForCurrentThread() - before;
            if (bytes == 0 || run == 10 || GC.GetTotalPauseDuration() == paused)
            {
                return bytes;
            }
        }
    }
}
