namespace Loom.Jobs;

/// <summary>Changes jobs in a transaction. A call takes the queue where <c>t.Put</c> takes the map.</summary>
public static class LoomTransactionJobExtensions
{
    /// <summary>
    /// Adds a job to a transaction, so that the job and the data of the transaction appear together or not at all. This
    /// replaces an outbox.
    /// </summary>
    /// <param name="transaction">
    /// The transaction. The job counts as one of its operations, and nests up to ten more.
    /// </param>
    /// <param name="queue">The queue that gets the job.</param>
    /// <param name="payload">
    /// The value that the handler gets. Its type gives the kind of the job. It counts towards the size limit of the
    /// request.
    /// </param>
    /// <param name="options">
    /// The id, start time, attempts and limits of the job. If a job with this id exists, the commit fails with
    /// JobAlreadyExists, unless <see cref="JobOptions.ReplaceExisting"/> or <see cref="JobOptions.SkipIfExists"/> is
    /// set.
    /// </param>
    /// <returns>The id that the job has once the transaction has committed.</returns>
    /// <example>
    /// <code>
    /// await store.CommitAsync(t =>
    /// {
    ///     t.Put("orders/7", order);
    ///     t.Enqueue(store.Jobs("mail"), new Mail(order.Customer));
    /// });
    /// </code>
    /// </example>
    public static string Enqueue<T>(
        this LoomTransaction transaction,
        JobQueue queue,
        T payload,
        JobOptions? options = null
    )
    {
        ArgumentNullException.ThrowIfNull(queue);
        return queue.Enqueue(transaction, payload, options);
    }

    /// <summary>
    /// Sends a signal to a job as part of a transaction. If <c>SignalAsync</c> would refuse the signal, the whole
    /// commit fails with that error.
    /// </summary>
    public static void Signal<T>(
        this LoomTransaction transaction,
        JobQueue queue,
        string id,
        T signal,
        SignalOptions? options = null
    )
    {
        ArgumentNullException.ThrowIfNull(queue);
        queue.Signal(transaction, id, signal, options);
    }

    /// <summary>
    /// Cancels a job as part of a transaction. If the job is unknown or has ended, the transaction commits without a
    /// cancel.
    /// </summary>
    public static void Cancel(this LoomTransaction transaction, JobQueue queue, string id)
    {
        ArgumentNullException.ThrowIfNull(queue);
        queue.Cancel(transaction, id);
    }
}
