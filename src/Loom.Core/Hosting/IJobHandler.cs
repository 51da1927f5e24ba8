namespace Loom.Store;

/// <summary>Does the jobs of a queue in a host. Each job gets a new handler, in a scope of its own.</summary>
public interface IJobHandler
{
    /// <summary>Does one job. If it returns, the job is completed. If it throws, the attempt has failed.</summary>
    /// <param name="job">The payload, the last progress, and the writes under the job's fence.</param>
    /// <param name="cancellationToken">
    /// Cancelled when the claim is lost or the host stops. Throw then, as <c>ThrowIfCancellationRequested</c> does.
    /// </param>
    Task RunAsync(JobClaim job, CancellationToken cancellationToken);
}

/// <summary>Does the jobs of one kind in a host. Each job gets a new handler, in a scope of its own.</summary>
/// <typeparam name="TJob">The payload. Its type gives the kind (<see cref="JobKindAttribute"/>).</typeparam>
public interface IJobHandler<in TJob>
{
    /// <summary>Does one job. If it returns, the job is completed. If it throws, the attempt has failed.</summary>
    /// <param name="payload">What was enqueued.</param>
    /// <param name="job">The last progress, the results of other steps, and the writes under the job's fence.</param>
    /// <param name="cancellationToken">
    /// Cancelled when the claim is lost, the time limit is over or the host stops. Throw then.
    /// </param>
    Task RunAsync(TJob payload, JobClaim job, CancellationToken cancellationToken);
}
