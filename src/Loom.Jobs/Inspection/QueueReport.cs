namespace Loom.Jobs;

/// <summary>
/// The counts and the health of one queue, as one replica sees them. Only add fields to it, as in <c>MemberReport</c>.
/// </summary>
internal sealed record QueueReport
{
    /// <summary>After how many seconds a job that is due is worth a warning.</summary>
    public const int DueTooLong = 300;

    public string Name { get; set; } = "";

    public long Waiting { get; set; }

    public long Running { get; set; }

    public long Parked { get; set; }

    /// <summary>How many jobs are half done (<see cref="JobInfo.IsHalfDone"/>).</summary>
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
    /// For how many seconds the oldest due job has waited (see <see cref="OverdueJobs"/>). It is 0 if none is due, or if
    /// the queue is paused.
    /// </summary>
    public double OldestDueSeconds { get; set; }

    /// <inheritdoc cref="OverdueJob.Subject"/>
    public string? OldestDue { get; set; }

    /// <inheritdoc cref="OverdueJob.Cause"/>
    public string? OldestDueCause { get; set; }
}
