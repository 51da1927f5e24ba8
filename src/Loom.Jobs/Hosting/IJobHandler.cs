namespace Loom.Jobs;

/// <summary>
/// Runs the jobs of one kind. Register it with <c>AddJobHandler</c>. Each run of a job gets a new handler, in its own
/// scope of services. For a job with durable steps and waits, implement <see cref="IWorkflow{TJob}"/> instead.
/// </summary>
/// <typeparam name="TJob">
/// The type of the payload, which gives the kind of the job (see <see cref="JobKindAttribute"/>).
/// </typeparam>
/// <example>
/// <code>
/// public sealed record Mail(string To);
///
/// public sealed class Mailer(IMailService mail) : IJobHandler&lt;Mail&gt;
/// {
///     public Task RunAsync(Mail payload, JobContext job, CancellationToken cancellationToken) =>
///         mail.SendAsync(payload.To, job.IdempotencyKey, cancellationToken);
/// }
/// </code>
/// </example>
public interface IJobHandler<in TJob>
{
    /// <summary>
    /// Runs one job. If it returns, the job is done. If it throws, the job is retried with backoff. It may also run
    /// again after a crash, so its effects outside of Loom happen at least once.
    /// </summary>
    /// <param name="payload">The value that was enqueued.</param>
    /// <param name="job">The running job, with its id and its progress.</param>
    /// <param name="cancellationToken">
    /// Cancelled when the job is cancelled or taken over, when its timeout ends, or when the host stops. Throw then,
    /// because a handler that returns says that its job is done.
    /// </param>
    Task RunAsync(TJob payload, JobContext job, CancellationToken cancellationToken);
}
