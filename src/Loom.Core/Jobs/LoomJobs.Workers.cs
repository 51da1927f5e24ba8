using System.Runtime.CompilerServices;
using Loom.Store.Jobs;

namespace Loom.Store;

// The workers of the queue.
public sealed partial class LoomJobs
{
    /// <summary>A worker whose caller claims jobs and ends them. Most programs use <c>RunAsync</c>.</summary>
    public JobWorker OpenWorker(JobWorkerOptions? options = null) =>
        new(Store, this, (options ?? new JobWorkerOptions()).Checked());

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

    /// <summary>Runs the handler for each job, with the default options, until the token is cancelled.</summary>
    [OverloadResolutionPriority(-1)]
    public Task RunAsync(Func<JobClaim, CancellationToken, Task> handler, CancellationToken cancellationToken) =>
        RunAsync(handler, options: null, cancellationToken);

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
        return (transaction, token) =>
            transaction.IsReadOnly && TransactionReads.OfDecorator(store) is { } reads
                ? reads.TransactAsync(store, transaction)
                : store.TransactAsync(transaction, null, token);
    }
}
