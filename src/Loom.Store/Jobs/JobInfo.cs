namespace Loom.Store;

/// <summary>What the store knows of a job, without its payload and progress.</summary>
/// <param name="Queue">The job's queue.</param>
/// <param name="Id">The job's id in that queue.</param>
/// <param name="State">Where the job stands.</param>
public sealed record JobInfo(string Queue, string Id, JobState State)
{
    /// <summary>A higher priority goes first.</summary>
    public int Priority { get; init; }

    /// <summary>How often the job was begun.</summary>
    public int Attempts { get; init; }

    /// <summary>How often the job may be begun.</summary>
    public int MaxAttempts { get; init; }

    /// <summary>How often a worker took the job over from one whose claim had ended.</summary>
    public int Takeovers { get; init; }

    /// <summary>When the job was enqueued, by the caller's wall clock. For a scheduled job: when it fell due.</summary>
    public DateTimeOffset CreatedAt { get; init; }

    /// <summary>No worker begins the job before this time. Null: it is due.</summary>
    public DateTimeOffset? DueAt { get; init; }

    /// <summary>When the job ended. Null: it has not.</summary>
    public DateTimeOffset? EndedAt { get; init; }

    /// <summary>The worker that began the job last. Null: none has.</summary>
    public string? Worker { get; init; }

    /// <summary>Why the last failed attempt failed, in at most 2,000 characters. Null: none has failed.</summary>
    public string? Error { get; init; }
}
