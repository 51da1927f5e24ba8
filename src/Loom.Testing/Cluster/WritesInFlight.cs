using Loom.Raft;

namespace Loom.Testing.Cluster;

/// <summary>Holds the writes that were sent and are not applied yet, and applies them on another thread.</summary>
/// <remarks>
/// A real write takes time, in which other callers still read the old state. Without that gap, a test would miss the
/// races in its application. The queue needs no bound, because each write in it has a waiting caller.
/// </remarks>
internal sealed class WritesInFlight(Lock gate) : IThreadPoolWorkItem
{
    private readonly Queue<(Func<ProposalResult> Write, TaskCompletionSource<ProposalResult> Result)> writes = new();

    /// <summary>
    /// Queues a write, and returns at once. Another thread applies the write, after all that were sent before it.
    /// </summary>
    public Task<ProposalResult> Send(Func<ProposalResult> write)
    {
        TaskCompletionSource<ProposalResult> result = new(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (writes)
        {
            writes.Enqueue((write, result));
        }

        // Queue behind the work that is already in the thread pool, so that the callers which the last writes have
        // woken read first.
        ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        return result.Task;
    }

    /// <summary>
    /// Applies all writes that were sent so far. Other calls, faults and the clock do this first, so that they never
    /// overtake an earlier write.
    /// </summary>
    public void Execute()
    {
        lock (gate)
        {
            foreach ((Func<ProposalResult> write, TaskCompletionSource<ProposalResult> result) in TakeAll())
            {
                try
                {
                    result.SetResult(write());
                }
                // The caller of the write gets the exception.
                catch (Exception exception)
                {
                    result.SetException(exception);
                }
            }
        }
    }

    private (Func<ProposalResult>, TaskCompletionSource<ProposalResult>)[] TakeAll()
    {
        lock (writes)
        {
            (Func<ProposalResult>, TaskCompletionSource<ProposalResult>)[] all = [.. writes];
            writes.Clear();
            return all;
        }
    }
}
