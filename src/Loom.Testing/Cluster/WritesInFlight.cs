using Loom.Raft;

namespace Loom.Testing.Cluster;

/// <summary>
/// Writes that were sent and are not applied yet. A real write takes time, in which other callers read the old state.
/// Without that gap, a test would miss the races of its application. Each waiting write has a caller, which bounds them.
/// </summary>
internal sealed class WritesInFlight(Lock gate) : IThreadPoolWorkItem
{
    private readonly Queue<(Func<ProposalResult> Write, TaskCompletionSource<ProposalResult> Result)> writes = new();

    /// <summary>Returns at once. Another thread applies the write, after all that were sent before.</summary>
    public Task<ProposalResult> Send(Func<ProposalResult> write)
    {
        TaskCompletionSource<ProposalResult> result = new(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (writes)
        {
            writes.Enqueue((write, result));
        }

        // Behind the work that is ready, so the callers that the last writes have woken read first.
        ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        return result.Task;
    }

    /// <summary>Applies what was sent until now. Other calls, faults and the clock do this first, and so keep their order.</summary>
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
                // The caller of the write gets it.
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
