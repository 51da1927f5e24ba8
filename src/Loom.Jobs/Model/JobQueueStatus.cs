namespace Loom.Jobs;

/// <summary>
/// The counts and limits of a queue at one revision of the store. A child counts as a job, unless it is dead or
/// cancelled.
/// </summary>
public sealed record JobQueueStatus
{
    /// <summary>The number of jobs that wait for a time, a signal, a child or a worker.</summary>
    public long Waiting { get; init; }

    /// <summary>The number of jobs that are running.</summary>
    public long Running { get; init; }

    /// <summary>The number of jobs that wait for a fix of the application (<see cref="JobState.Parked"/>).</summary>
    public long Parked { get; init; }

    /// <summary>The number of completed jobs that the store still keeps.</summary>
    public long Done { get; init; }

    /// <summary>The number of jobs that have failed for good, and that the store still keeps.</summary>
    public long Dead { get; init; }

    /// <summary>The number of cancelled jobs that the store still keeps.</summary>
    public long Cancelled { get; init; }

    /// <summary>
    /// Whether the queue is paused, so that no worker starts a job. A restore pauses all queues until <c>loom resume</c>
    /// (<see cref="StoreInfo.IsPausedAfterRestore"/>).
    /// </summary>
    public bool IsPaused { get; init; }

    /// <summary>How many jobs may run at once over all servers, or null if there is no limit.</summary>
    public int? ConcurrencyLimit { get; init; }

    /// <summary>How often handlers may start over all servers, or null if there is no limit.</summary>
    public JobRateLimit? RateLimit { get; init; }
}
