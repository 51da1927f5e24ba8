using Loom.Core.Locks;

namespace Loom.Jobs;

/// <summary>
/// Runs the code of one workflow on one thread at a time, and only when <see cref="Replay"/> delivers a result.
/// </summary>
/// <remarks>
/// <para>On the thread pool, the branches of a workflow would run in another order in each replay, and we could not
/// tell when they have all reached an await. So the workflow runs under our own <c>SynchronizationContext</c>, which
/// queues its continuations. <see cref="Resume"/> runs that queue until it is empty, and the workflow can then do
/// nothing more (rule J12).</para>
/// <para>A continuation that is posted from outside shows that the workflow has awaited something other than its job.
/// It never runs, and the job is parked.</para>
/// </remarks>
/// <param name="stop">Called with the exception for a bug that the workflow has.</param>
internal sealed class WorkflowScheduler(Action<Exception> stop)
{
    [ThreadStatic]
    private static WorkflowScheduler? running;

    private readonly Queue<(SendOrPostCallback Callback, object? State)> posted = [];
    private readonly List<(Func<bool> Holds, TaskCompletionSource Waiter)> idleWaits = [];

    /// <summary>Whether the calling code is the workflow's, and is being run by this scheduler.</summary>
    public bool IsCurrent => running == this;

    /// <summary>
    /// Clears this thread's context before a task of the workflow is completed. .NET then continues an await with
    /// <c>ConfigureAwait(false)</c> on this thread too, and not on the thread pool.
    /// </summary>
    public static void LeaveContext() => SynchronizationContext.SetSynchronizationContext(null);

    /// <summary>Makes the awaits that follow on this thread continue through this scheduler's queue.</summary>
    /// <remarks>
    /// .NET may resume a method inline if it has awaited under the current context. With a new context each time it
    /// never does, so the order of the branches does not depend on that choice.
    /// </remarks>
    public void EnterContext() => SynchronizationContext.SetSynchronizationContext(new Context(this));

    /// <summary>Queues <paramref name="end"/>, which completes a task of the workflow.</summary>
    public void Complete(Action end) =>
        Post(
            static state =>
            {
                LeaveContext();
                ((Action)state!)();
            },
            end
        );

    /// <summary>Returns a task that ends when no other code of the workflow can run, and the condition holds.</summary>
    public Task WhenIdleAnd(Func<bool> holds)
    {
        TaskCompletionSource waiter = new();
        idleWaits.Add((holds, waiter));
        return waiter.Task;
    }

    /// <summary>
    /// Calls <paramref name="end"/>, which starts the workflow or completes one of its tasks, and returns when all code
    /// that follows from that has run.
    /// </summary>
    public void Resume(Action end)
    {
        SynchronizationContext? outer = SynchronizationContext.Current;
        running = this;
        try
        {
            LeaveContext();
            end();
            do
            {
                while (posted.TryDequeue(out (SendOrPostCallback Callback, object? State) next))
                {
                    EnterContext();
                    next.Callback(next.State);
                }
            } while (TryEndIdleWait());
        }
        finally
        {
            running = null;
            SynchronizationContext.SetSynchronizationContext(outer);
        }
    }

    private bool TryEndIdleWait()
    {
        int index = idleWaits.FindIndex(static wait => wait.Holds());
        if (index >= 0)
        {
            Complete(idleWaits[index].Waiter.SetResult);
            idleWaits.RemoveAt(index);
        }

        return index >= 0;
    }

    private void Post(SendOrPostCallback callback, object? state)
    {
        if (IsCurrent)
        {
            posted.Enqueue((callback, state));
        }
        else
        {
            stop(WorkflowFaults.ForeignAwait());
        }
    }

    private sealed class Context(WorkflowScheduler scheduler) : SynchronizationContext, IReplayedCode
    {
        public override void Post(SendOrPostCallback d, object? state) => scheduler.Post(d, state);

        public override SynchronizationContext CreateCopy() => this;
    }
}
