namespace Loom.Jobs;

/// <summary>A queue of jobs on one replica. Fields are only added, as in <c>MemberReport</c>.</summary>
internal sealed record QueueReport
{
    /// <summary>After so many seconds, a queue that stands still is worth a warning.</summary>
    public const int StalledTooLong = 300;

    public string Name { get; set; } = "";

    public long Waiting { get; set; }

    public long Running { get; set; }

    public long Done { get; set; }

    public long Dead { get; set; }

    public long Cancelled { get; set; }

    public bool IsPaused { get; set; }

    public int? Limit { get; set; }

    /// <summary>How long a job has been due while none runs. 0: a job runs, none is due, or the queue is paused.</summary>
    public double StalledSeconds { get; set; }
}
