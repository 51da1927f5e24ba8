namespace Loom.Jobs;

/// <summary>
/// Runs around each handler of a host, in the handler's scope. The one that was added first is outermost.
/// </summary>
public interface IJobMiddleware
{
    /// <summary>
    /// Runs around one run of a handler. A run also ends, without an exception, when the job is suspended to wait or
    /// has been undone. The default implementation only calls the handler.
    /// </summary>
    /// <param name="job">The running job.</param>
    /// <param name="handler">Calls the next middleware, or the handler.</param>
    /// <param name="cancellationToken">The token that the handler gets.</param>
    Task RunAsync(JobContext job, Func<Task> handler, CancellationToken cancellationToken) =>
        (handler ?? throw new ArgumentNullException(nameof(handler)))();

    /// <summary>
    /// Called in a new scope after a worker of this host has marked a job as dead. If the process dies at that moment,
    /// the call is missed. The default implementation does nothing.
    /// </summary>
    Task OnDeadAsync(JobInfo job, CancellationToken cancellationToken) => Task.CompletedTask;
}
