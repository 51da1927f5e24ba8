namespace Loom.Store;

/// <summary>A queue at one revision. Graphs and steps count as one job each.</summary>
public sealed record JobQueueStatus
{
    /// <summary>Jobs that wait for a worker, for their time or for other steps, and graphs that have not ended.</summary>
    public long Waiting { get; init; }

    /// <summary>Jobs that a worker holds.</summary>
    public long Running { get; init; }

    /// <summary>Jobs that are done, and that the store still remembers.</summary>
    public long Done { get; init; }

    /// <summary>Jobs that have used up their attempts, and have not expired.</summary>
    public long Dead { get; init; }

    /// <summary>Jobs that were cancelled, and have not expired.</summary>
    public long Cancelled { get; init; }

    /// <summary>No worker begins a job.</summary>
    public bool IsPaused { get; init; }

    /// <summary>The most jobs that run at once over all servers. Null: no limit.</summary>
    public int? Limit { get; init; }
}
