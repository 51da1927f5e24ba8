using Loom.Store.Locks;

namespace Loom.Jobs;

/// <summary>
/// Runs the code of one workflow on one thread at a time, and only when Loom gives it an end. So each replay takes the
/// same course, and Loom knows when the workflow can do nothing more (J12).
/// </summary>
/// <param name="failures">Hears of each exception that the workflow's code throws, and of each of its async methods that fails.</param>
/// <param name="stop">Called with a mistake that the workflow has made.</param>
internal sealed class WorkflowScheduler(StepFailures failures, Action<Exception> stop)
{
    [ThreadStatic]
    private static WorkflowScheduler? running;

    // It flows with the async method in which the cancel was thrown, and into those that it calls.
    private static readonly AsyncLocal<WorkflowScheduler?> CancelSeenIn = new();

    private readonly Queue<(SendOrPostCallback Callback, object? State)> posted = [];

    // .NET tells in no other way that code has awaited a failed task, or has met a bug inside of a try.
    static WorkflowScheduler() =>
        AppDomain.CurrentDomain.FirstChanceException += static (_, thrown) => running?.NoteThrown(thrown.Exception);

    /// <summary>Whether the caller is the workflow's code, in a turn of this scheduler.</summary>
    public bool IsCurrent => running == this;

    /// <summary>Whether the calling branch of the workflow has met the cancel, and so is cleaning up.</summary>
    public bool HasCallerSeenCancel => CancelSeenIn.Value == this;

    /// <summary>Starts the workflow, and returns when it has ended or awaits.</summary>
    public void Start(Action start)
    {
        posted.Enqueue((_ => start(), null));
        Resume(static () => { });
    }

    /// <summary>Ends a task of the workflow, and returns when all code that follows from that has run.</summary>
    public void Resume(Action end)
    {
        SynchronizationContext? outer = SynchronizationContext.Current;
        running = this;
        try
        {
            // Without a context, .NET also runs an await with ConfigureAwait(false) on this thread.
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
        // .NET resumes a caller at once if it has the present context. With a new one, each async method comes through here.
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

        // No code throws these on purpose. A catch block for all exceptions would otherwise refund an order for a bug.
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
