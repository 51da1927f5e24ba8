namespace Loom.EntityFrameworkCore.Model;

/// <summary>Waits for asynchronous work on behalf of EF Core's synchronous methods.</summary>
/// <remarks>
/// Loom needs the thread pool to finish what such a caller waits for. So the pool's minimum rises by one for as long as
/// one of its threads waits here, and the pool replaces that thread at once.
/// </remarks>
internal static class Blocking
{
    /// <summary>The max number of threads that the pool gets this way. Beyond it, the pool grows at its own pace.</summary>
    private const int MaxLent = 4096;

    private static readonly Lock Gate = new();
    private static int lent;

#pragma warning disable RS0030 // This is the one place where the provider blocks.
    public static T Block<T>(this Task<T> task)
    {
        Block((Task)task);
        return task.Result;
    }

    public static void Block(this Task task)
    {
        bool lends = !task.IsCompleted && Thread.CurrentThread.IsThreadPoolThread && TryLend(1);
        try
        {
            task.GetAwaiter().GetResult();
        }
        finally
        {
            if (lends)
            {
                _ = TryLend(-1);
            }
        }
    }
#pragma warning restore RS0030

    private static bool TryLend(int threads)
    {
        lock (Gate)
        {
            ThreadPool.GetMinThreads(out int workers, out int completionPorts);
            bool isDone =
                lent + threads <= MaxLent && ThreadPool.SetMinThreads(Math.Max(1, workers + threads), completionPorts);
            lent += isDone ? threads : 0;
            return isDone;
        }
    }
}
