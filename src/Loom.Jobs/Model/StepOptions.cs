namespace Loom.Jobs;

/// <summary>The options of one step. Its undo gets as many attempts, and the same timeout.</summary>
public sealed record StepOptions
{
    /// <summary>
    /// How often the step may throw before it has failed for good. An attempt that is lost with its worker does not
    /// count. The default is the job's <see cref="JobOptions.MaxAttempts"/>.
    /// </summary>
    public int? MaxAttempts { get; init; }

    /// <summary>
    /// How long one attempt may take before its token is cancelled and it has failed, at most 40 days. By default there
    /// is no limit.
    /// </summary>
    public TimeSpan? Timeout { get; init; }
}
