namespace Loom.Jobs;

/// <summary>
/// Chooses the jobs to list, cancel, retry or purge. A job must match every property that is not null.
/// </summary>
public sealed record JobFilter
{
    /// <summary>Matches the jobs in this state.</summary>
    public JobState? State { get; init; }

    /// <summary>Matches the jobs whose id starts with this text.</summary>
    public string? IdPrefix { get; init; }

    /// <summary>Matches the jobs of this kind.</summary>
    public string? Kind { get; init; }

    /// <summary>
    /// Matches the jobs that have this <see cref="JobOptions.OrderKey"/> or <see cref="JobOptions.ConcurrencyKey"/>.
    /// </summary>
    public string? OrderOrConcurrencyKey { get; init; }

    /// <summary>Matches the jobs whose last error contains this text, ignoring case.</summary>
    public string? ErrorContains { get; init; }

    /// <summary>Matches the jobs whose <see cref="JobInfo.IsHalfDone"/> has this value.</summary>
    public bool? IsHalfDone { get; init; }

    /// <summary>Creates a filter that matches all jobs in one state.</summary>
    public static implicit operator JobFilter(JobState state) => new() { State = state };

    /// <summary>
    /// Returns whether a job matches. It does not check <see cref="IdPrefix"/>, because the caller reads only the keys
    /// with that prefix.
    /// </summary>
    internal bool Matches(JobRecord job) =>
        (State is null || State == job.ShownState)
        && (Kind ?? job.Kind) == job.Kind
        && (IsHalfDone ?? job.IsHalfDone) == job.IsHalfDone
        && (
            OrderOrConcurrencyKey is null
            || OrderOrConcurrencyKey == job.OrderKey
            || OrderOrConcurrencyKey == job.ConcurrencyKey
        )
        && (
            ErrorContains is null
            || $"{(job.IsParked ? job.Unread : null)}\n{job.UndoError}\n{job.Error}\n{job.Report}".Contains(
                ErrorContains,
                StringComparison.OrdinalIgnoreCase
            )
        );
}
