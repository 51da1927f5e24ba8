namespace Loom.Store;

/// <summary>How one job is enqueued.</summary>
public sealed record JobOptions
{
    internal static JobOptions Default { get; } = new();

    /// <summary>
    /// The job's id, which makes it unique: enqueueing does nothing while a job with this id waits, runs or is done. So a
    /// caller can repeat an enqueue whose outcome is unknown. A dead or cancelled job is replaced, with its progress.
    /// 1 to 512 characters. Default: a new id.
    /// </summary>
    public string? Key { get; init; }

    /// <summary>
    /// No worker begins the job before this time has passed, by the wall clocks of the caller and the worker. Default 0;
    /// at most 100 years.
    /// </summary>
    public TimeSpan Delay { get; init; }

    /// <summary>Among the jobs that are due, a higher priority goes first. Default 0.</summary>
    public int Priority { get; init; }

    /// <summary>
    /// How often the job is begun before it is put aside as <see cref="JobState.Dead"/>. An attempt whose worker died
    /// counts, because the job may be what killed it. An attempt that a stopping worker gave back does not. Default 10.
    /// </summary>
    public int MaxAttempts { get; init; } = 10;

    internal void Check()
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(Delay, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(Delay, Jobs.JobRecord.LongestWait);
        ArgumentOutOfRangeException.ThrowIfLessThan(MaxAttempts, 1);
    }
}
