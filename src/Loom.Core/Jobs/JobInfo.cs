namespace Loom.Store;

/// <summary>What the store knows of a job, without its payload and progress.</summary>
/// <param name="Queue">The job's queue.</param>
/// <param name="Id">The job's id in that queue.</param>
/// <param name="State">Where the job stands.</param>
public sealed record JobInfo(string Queue, string Id, JobState State)
{
    private readonly ByItems<string> after = new([]);
    private readonly ByItems<JobFailure> failures = new([]);

    /// <summary>What the payload is, and so which handler runs the job. Null: it has no kind.</summary>
    public string? Kind { get; init; }

    /// <summary>See <see cref="JobOptions.ConcurrencyKey"/>. Null: it has none.</summary>
    public string? ConcurrencyKey { get; init; }

    /// <summary>The job has steps, and ends when they have. <see cref="LoomJobs.ListStepsAsync"/> gives them.</summary>
    public bool IsGraph { get; init; }

    /// <summary>For a step: the id of its graph. Null: the job is no step.</summary>
    public string? Graph { get; init; }

    /// <summary>For a step: the names of the steps that it waits for.</summary>
    public IReadOnlyList<string> After
    {
        get => after.Items;
        init => after = new(value);
    }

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

    /// <summary>The last ten attempts that failed or were lost with their worker, oldest first.</summary>
    public IReadOnlyList<JobFailure> Failures
    {
        get => failures.Items;
        init => failures = new(value);
    }

    /// <summary>Makes two infos equal whose lists have the same items.</summary>
    private readonly record struct ByItems<T>(IReadOnlyList<T> Items)
    {
        public bool Equals(ByItems<T> other) => Items.SequenceEqual(other.Items);

        public override int GetHashCode() => Items.Count;
    }
}
