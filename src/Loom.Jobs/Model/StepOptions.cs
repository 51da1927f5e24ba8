namespace Loom.Jobs;

/// <summary>The options of one step. Its undo gets as many attempts, and the same timeout.</summary>
public sealed record StepOptions
{
    internal static StepOptions Default { get; } = new();

    /// <summary>
    /// How often the step may run before it has failed for good. An attempt that is lost with its worker counts too, so
    /// with 1 the step runs at most once. That costs a write before each attempt. If you do not set this, the step may
    /// throw as often as <see cref="JobOptions.MaxAttempts"/> says, and lost attempts do not count.
    /// </summary>
    public int? MaxAttempts { get; init; }

    /// <summary>
    /// How long one attempt may take before its token is cancelled and it has failed, at most 40 days. By default there
    /// is no limit.
    /// </summary>
    public TimeSpan? Timeout { get; init; }
}
