namespace Loom;

/// <summary>Does the jobs of one kind in a host. Each run of a job gets a new handler, in a scope of its own.</summary>
/// <typeparam name="TJob">The payload. Its type gives the kind (<see cref="JobKindAttribute"/>).</typeparam>
public interface IJobHandler<in TJob>
{
    /// <summary>Does one job. If it returns, the job is completed. If it throws, the attempt has failed.</summary>
    /// <param name="payload">What was enqueued.</param>
    /// <param name="job">Steps, waits, progress, and the writes under the job's fence.</param>
    /// <param name="cancellationToken">
    /// Cancelled when the job is cancelled or lost, the time limit is over or the host stops. Throw then.
    /// </param>
    Task RunAsync(TJob payload, JobClaim job, CancellationToken cancellationToken);
}
