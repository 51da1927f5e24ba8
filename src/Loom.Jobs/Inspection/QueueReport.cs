namespace Loom.Jobs;

/// <summary>
/// The counts and the health of one queue, as one replica sees them. Only add fields to it, as in <c>MemberReport</c>.
/// </summary>
internal sealed record QueueReport
{
    /// <summary>After how many seconds a stalled queue is worth a warning.</summary>
    public const int StalledTooLong = 300;

    public string Name { get; set; } = "";

    public long Waiting { get; set; }

    public long Running { get; set; }

    public long Parked { get; set; }

    /// <summary>How many of the dead jobs have an undo or a clean-up that has failed, or has not run.</summary>
    public long AwaitingUndo { get; set; }

    /// <inheritdoc cref="UnservedJobs.Count"/>
    public long WithoutWorker { get; set; }

    /// <inheritdoc cref="UnservedJobs.Kinds"/>
    public string? KindsWithoutWorker { get; set; }

    public long Done { get; set; }

    public long Dead { get; set; }

    public long Cancelled { get; set; }

    public bool IsPaused { get; set; }

    public int? Limit { get; set; }

    /// <summary>
    /// For how many seconds a job has been due while no job runs. It is 0 if a job runs, if none is due, or if the
    /// queue is paused or has a rate limit.
    /// </summary>
    public double StalledSeconds { get; set; }
}
