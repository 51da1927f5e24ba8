namespace Loom.Jobs;

/// <summary>
/// The state, attempts and times of a job. <see cref="JobDetails"/> adds its payload, progress and result.
/// </summary>
public sealed record JobInfo
{
    private readonly ByItems<JobFailure> failures = new([]);

    /// <summary>The name of the queue that has the job.</summary>
    public required string Queue { get; init; }

    /// <summary>The id of the job in its queue.</summary>
    public required string Id { get; init; }

    /// <summary>Whether the job is waiting, running or has ended.</summary>
    public required JobState State { get; init; }

    /// <summary>The name that chooses the handler, or null if the stored job is unreadable.</summary>
    public string? Kind { get; init; }

    /// <summary>The job's <see cref="JobOptions.OrderKey"/>, or null if it has none.</summary>
    public string? OrderKey { get; init; }

    /// <summary>The job's <see cref="JobOptions.ConcurrencyKey"/>, or null if it has none.</summary>
    public string? ConcurrencyKey { get; init; }

    /// <summary>The id of the job that called this one as a child, or null if this job is no child.</summary>
    public string? ParentId => JobKeys.ParentOf(Id);

    /// <summary>The queue of the parent, or null if this job is no child.</summary>
    public string? ParentQueue { get; init; }

    /// <summary>
    /// What the suspended workflow awaits, as text for people, such as <c>signal 'approve#1'</c>. It is null if the job
    /// awaits nothing, or only a worker.
    /// </summary>
    public string? WaitDescription { get; init; }

    /// <summary>
    /// The state that the job will have once its steps are undone: Dead or Cancelled. It is null unless the job is
    /// being stopped. If a dead job still has this value, an undo has failed.
    /// </summary>
    public JobState? EndsAs { get; init; }

    /// <summary>
    /// Whether finished steps of the job or of its children were undone. Such a job cannot be retried, but only restarted.
    /// </summary>
    public bool IsUndone { get; init; }

    /// <summary>Why <see cref="JobQueue.RetryAsync"/> would refuse this ended job, or null if it would not.</summary>
    public string? RetryRefusal { get; init; }

    /// <summary>
    /// Whether the job has left work half done, so that a person must look at it: an undo or a clean-up has failed or
    /// has not run, or a step has begun and is neither finished nor undone. <see cref="Error"/> says which. Even a job
    /// that is done can have such a step, if a race has interrupted it.
    /// </summary>
    public bool IsHalfDone { get; init; }

    /// <summary>
    /// Whether the job is parked because the last attempt that its handler or a step may have was interrupted. Check
    /// whether that work was done, and then call <c>ConfirmAsync</c>, <c>RetryAsync</c> or <c>CancelAsync</c>.
    /// </summary>
    public bool IsOutcomeUnknown { get; init; }

    /// <summary>The date at which the job fails unless it has ended, or null if it has no deadline.</summary>
    public DateTimeOffset? Deadline { get; init; }

    /// <summary>The priority of the job. Among the jobs that are due, a higher one starts first.</summary>
    public int Priority { get; init; }

    /// <summary>How many attempts the job has used, including one that is running.</summary>
    public int Attempts { get; init; }

    /// <summary>How many attempts the job may use before it fails for good.</summary>
    public int MaxAttempts { get; init; }

    /// <summary>How often the job was taken over from a worker that had died or was cut off.</summary>
    public int Takeovers { get; init; }

    /// <summary>When the job was enqueued. For the job of a schedule, this is the time that fell due.</summary>
    public DateTimeOffset CreatedAt { get; init; }

    /// <summary>
    /// When the job starts or continues at the latest. It is null if the job is due now, or waits only for children.
    /// </summary>
    public DateTimeOffset? DueAt { get; init; }

    /// <summary>When the job ended, or null if it is waiting or running.</summary>
    public DateTimeOffset? EndedAt { get; init; }

    /// <summary>The name of the worker that started the job last, or null if none has.</summary>
    public string? Worker { get; init; }

    /// <summary>
    /// Why the last failed attempt failed, cut to 2,000 characters. It may instead say why the job is parked, was
    /// stopped or cannot take a signal. It is null if nothing has gone wrong.
    /// </summary>
    public string? Error { get; init; }

    /// <summary>The last ten attempts that failed or were lost with their worker, oldest first.</summary>
    public IReadOnlyList<JobFailure> Failures
    {
        get => failures.Items;
        init => failures = new(value);
    }

    /// <summary>
    /// Wraps a list, so that two <see cref="JobInfo"/> records are equal if their lists have the same items.
    /// </summary>
    private readonly record struct ByItems<T>(IReadOnlyList<T> Items)
    {
        public bool Equals(ByItems<T> other) => Items.SequenceEqual(other.Items);

        public override int GetHashCode() => Items.Count;
    }
}
