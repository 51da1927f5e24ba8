using Loom.Store.Locks;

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
/// <param name="failures">
/// Is told of each exception that the workflow's code throws, and of each of its async methods that fails.
/// </param>
/// <param name="stop">Called with the exception for a bug that the workflow has.</param>
internal sealed class WorkflowScheduler(StepFailures failures, Action<Exception> stop)
{
    [ThreadStatic]
    private static WorkflowScheduler? running;

    // This is set in the async method in which the cancel was thrown, and flows into the methods that it calls.
    private static readonly AsyncLocal<WorkflowScheduler?> CancelSeenIn = new();

    private readonly Queue<(SendOrPostCallback Callback, object? State)> posted = [];

    // First-chance exceptions are the only way in which .NET tells that code has awaited a failed task, or has hit a
    // bug inside a try block.
    static WorkflowScheduler() =>
        AppDomain.CurrentDomain.FirstChanceException += static (_, thrown) => running?.NoteThrown(thrown.Exception);

    /// <summary>Whether the calling code is the workflow's, and is being run by this scheduler.</summary>
    public bool IsCurrent => running == this;

    /// <summary>Whether the calling branch of the workflow has received the cancel, and so is cleaning up.</summary>
    public bool HasCallerSeenCancel => CancelSeenIn.Value == this;

    /// <summary>Starts the workflow, and returns when it has ended or awaits.</summary>
    public void Start(Action start)
    {
        posted.Enqueue((_ => start(), null));
        Resume(static () => { });
    }

    /// <summary>
    /// Calls <paramref name="end"/>, which completes a task of the workflow, and returns when all code that follows
    /// from that has run.
    /// </summary>
    public void Resume(Action end)
    {
        SynchronizationContext? outer = SynchronizationContext.Current;
        running = this;
        try
        {
            // With no current context, .NET also continues an await with ConfigureAwait(false) on this thread.
            SynchronizationContext.SetSynchronizationContext(null);
            end();
            while (posted.TryDequeue(out (SendOrPostCallback Callback, object? State) next))
            {
                Run(next.Callback, next.State);
            }
        }
        finally
        {
            running = null;
            SynchronizationContext.SetSynchronizationContext(outer);
        }
    }

    private void Run(SendOrPostCallback callback, object? state)
    {
        // .NET resumes a caller inline if it has awaited under the current context. With a new context each time, every
        // async method is resumed through this method, where we can watch it.
        SynchronizationContext.SetSynchronizationContext(new Context(this));
        if (TaskWaiters.TaskOf(state) is not { } method)
        {
            callback(state);
            return;
        }

        bool wasAwaited = TaskWaiters.WasEverAwaited(method);
        failures.WatchRacesOf(method);
        callback(state);
        if (method.IsFaulted)
        {
            failures.AddMethod(method, wasAwaited);
        }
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

    private void NoteThrown(Exception exception)
    {
        failures.NoteThrown();
        if (exception is JobCanceledException)
        {
            CancelSeenIn.Value = this;
        }

        // No code throws these on purpose. We stop at once, because a catch block for all exceptions would otherwise
        // refund an order because of a bug.
        if (exception is NullReferenceException or IndexOutOfRangeException or InvalidCastException)
        {
            stop(exception);
        }
    }

    private sealed class Context(WorkflowScheduler scheduler) : SynchronizationContext, IReplayedCode
    {
        public override void Post(SendOrPostCallback d, object? state) => scheduler.Post(d, state);

        public override SynchronizationContext CreateCopy() => this;
    }
}
