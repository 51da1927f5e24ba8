using Loom.Store.Jobs;

namespace Loom;

/// <summary>What the store knows of a job, without its payload and progress.</summary>
/// <param name="Queue">The job's queue.</param>
/// <param name="Id">The job's id in that queue.</param>
/// <param name="State">Where the job stands.</param>
public sealed record JobInfo(string Queue, string Id, JobState State)
{
    private readonly ByItems<JobFailure> failures = new([]);

    /// <summary>What the payload is, and so which handler runs the job. Null: its record cannot be read.</summary>
    public string? Kind { get; init; }

    /// <summary>See <see cref="JobOptions.OrderKey"/>. Null: it has none.</summary>
    public string? OrderKey { get; init; }

    /// <summary>See <see cref="JobOptions.ConcurrencyKey"/>. Null: it has none.</summary>
    public string? ConcurrencyKey { get; init; }

    /// <summary>The id of the job that has called this one. Null: it is no child.</summary>
    public string? Parent => JobKeys.ParentOf(Id);

    /// <summary>The queue of <see cref="Parent"/>.</summary>
    public string? ParentQueue { get; init; }

    /// <summary>What its handler awaits, for people: <c>signal 'approve'</c>. Null: nothing, or only a worker.</summary>
    public string? WaitsFor { get; init; }

    /// <summary>Dead or Cancelled: the job goes no further, and ends so after its undo. In a dead job, that undo has failed.</summary>
    public JobState? EndsAs { get; init; }

    /// <summary>Steps of the job were undone, so a retry begins anew.</summary>
    public bool IsUndone { get; init; }

    /// <summary>When the job fails, unless it has ended. Null: never.</summary>
    public DateTimeOffset? Deadline { get; init; }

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

    /// <summary>When the job goes on at the latest. Null: it is due, or waits only for children.</summary>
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
