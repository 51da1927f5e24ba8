using Loom.Store.Jobs;

namespace Loom.Store;

/// <summary>
/// A queue of jobs in the store, with its workers. Jobs outlive the server and the datacenter that run them: another
/// worker takes them over, and goes on from their last progress. Safe from any thread; it owns nothing.
/// </summary>
public sealed class LoomJobs : JobQueue
{
    private readonly ILoomStore store;

    /// <summary>The queue of this name. Every server that uses the name uses the same queue. It writes nothing yet.</summary>
    /// <param name="store">The store.</param>
    /// <param name="queue">The queue's name: 1 to 200 characters, without '/'.</param>
    public LoomJobs(ILoomStore store, string queue)
        : base(RunnerOf(store), queue, store.Time) => this.store = store;

    /// <summary>A worker whose caller claims jobs and ends them. Most programs use <see cref="RunAsync"/>.</summary>
    public JobWorker OpenWorker(JobWorkerOptions? options = null) =>
        new(store, this, (options ?? new JobWorkerOptions()).Checked());

    /// <summary>Runs jobs until it is stopped, <see cref="JobWorkerOptions.Concurrency"/> at a time.</summary>
    /// <param name="handler">
    /// Does one job. If it returns, the job is completed. If it throws, the attempt has failed. Its token is cancelled
    /// when the claim is lost, or <see cref="JobWorkerOptions.DrainTimeout"/> after a stop. It must throw then, not return.
    /// After a stop, any exception gives the job back, and the attempt does not count.
    /// </param>
    /// <param name="options">Concurrency, lease, retries and logging.</param>
    /// <param name="cancellationToken">Stops the worker. The task then ends without an error, when all handlers have.</param>
    /// <exception cref="LoomException">The member has stopped, or the user may not use the queue.</exception>
    public Task RunAsync(
        Func<JobClaim, CancellationToken, Task> handler,
        JobWorkerOptions? options = null,
        CancellationToken cancellationToken = default
    ) => RunUntilAsync(handler, options, cancellationToken, CancellationToken.None);

    /// <summary>For a host, which cannot wait for its handlers for ever.</summary>
    internal async Task RunUntilAsync(
        Func<JobClaim, CancellationToken, Task> handler,
        JobWorkerOptions? options,
        CancellationToken stop,
        CancellationToken abandon
    )
    {
        ArgumentNullException.ThrowIfNull(handler);
        JobWorker worker = OpenWorker(options);
        await using (worker.ConfigureAwait(false))
        {
            await new JobRunner(worker, handler, abandon).RunAsync(stop).ConfigureAwait(false);
        }
    }

    private static TransactionRunner RunnerOf(ILoomStore store)
    {
        ArgumentNullException.ThrowIfNull(store);
        return (transaction, token) => store.TransactAsync(transaction, null, token);
    }
}
