namespace Loom.Jobs;

/// <summary>Gives the thread pool a thread for each handler of a worker, once the pool has stopped responding.</summary>
/// <remarks>
/// A handler that makes a synchronous call blocks a thread, and .NET adds only one or two threads a second. The responses
/// to the worker's heartbeats need the pool too, so a few such handlers would make a healthy worker lose its jobs. A pool
/// that responds is left alone, because further threads cost CPU time. Only the thread of the heartbeats uses this.
/// </remarks>
/// <param name="count">By how much the pool's minimum is raised, until this object is disposed of.</param>
internal sealed class SpareThreads(int count) : IDisposable
{
    private const int MaxCount = 1024;
    private static readonly Lock Gate = new();

    private volatile bool isProbeQueued;
    private int added;

    /// <summary>Raises the minimum if the pool has not yet run the work item that the last call has queued.</summary>
    public void Check()
    {
        if (!isProbeQueued)
        {
            isProbeQueued = true;
            ThreadPool.UnsafeQueueUserWorkItem(static self => self.isProbeQueued = false, this, preferLocal: false);
        }
        else if (added == 0)
        {
            added = AddToMinimum(Math.Min(count, MaxCount));
        }
    }

    public void Dispose()
    {
        if (added > 0)
        {
            AddToMinimum(-added);
            added = 0;
        }
    }

    /// <summary>Returns the change, or 0 if .NET refuses it because the application has fixed the pool's size.</summary>
    private static int AddToMinimum(int change)
    {
        lock (Gate)
        {
            ThreadPool.GetMinThreads(out int workers, out int completionPorts);
            return ThreadPool.SetMinThreads(workers + change, completionPorts) ? change : 0;
        }
    }
}
