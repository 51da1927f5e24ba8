namespace Loom;

/// <summary>A queue at one revision. A child counts as a job, unless it is dead or cancelled.</summary>
public sealed record JobQueueStatus
{
    /// <summary>Jobs that wait for a time, a signal, a child or a worker.</summary>
    public long Waiting { get; init; }

    /// <summary>Jobs that a worker holds.</summary>
    public long Running { get; init; }

    /// <summary>Jobs that are done, and that the store still remembers.</summary>
    public long Done { get; init; }

    /// <summary>Jobs that have failed for good, and have not expired.</summary>
    public long Dead { get; init; }

    /// <summary>Jobs that were cancelled, and have not expired.</summary>
    public long Cancelled { get; init; }

    /// <summary>No worker begins a job.</summary>
    public bool IsPaused { get; init; }

    /// <summary>The most jobs that run at once over all servers. Null: no limit.</summary>
    public int? Limit { get; init; }

    /// <summary>How often handlers may begin over all servers. Null: no limit.</summary>
    public JobRate? Rate { get; init; }
}

/// <summary>So many runs in a period, evenly spread. Those of a tenth of a second may begin together.</summary>
/// <param name="Count">At least 1.</param>
/// <param name="Period">More than zero; at most 40 days.</param>
public readonly record struct JobRate(int Count, TimeSpan Period);
