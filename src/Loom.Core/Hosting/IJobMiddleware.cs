namespace Loom;

/// <summary>Runs around each handler of a host, in the handler's scope. The one that was added first is outermost.</summary>
public interface IJobMiddleware
{
    /// <summary>Runs around one run of the handler. That run also ends, without an exception, when the job waits or is undone. Default: it calls the handler.</summary>
    /// <param name="job">The claim.</param>
    /// <param name="handler">The next middleware, or the handler.</param>
    /// <param name="cancellationToken">The handler's token.</param>
    Task RunAsync(JobClaim job, Func<Task> handler, CancellationToken cancellationToken) =>
        (handler ?? throw new ArgumentNullException(nameof(handler)))();

    /// <summary>As <see cref="JobWorkerOptions.OnDead"/>, in a scope of its own. Default: nothing.</summary>
    Task OnDeadAsync(JobInfo job, CancellationToken cancellationToken) => Task.CompletedTask;
}
