namespace Loom.Jobs;

/// <summary>The options of one step. Its undo gets as many attempts, and the same timeout.</summary>
public sealed record StepOptions
{
    internal static StepOptions Default { get; } = new();

    /// <summary>
    /// How often the step may run before it has failed for good. An attempt that is interrupted counts too, so with 1
    /// the step runs at most once. If the last attempt is interrupted, by a crash or a deployment, or the only one
    /// times out, the job is parked with <see cref="JobInfo.IsOutcomeUnknown"/>. That costs a write before each
    /// attempt. If you do not set this, the step may throw as often as <see cref="JobOptions.MaxAttempts"/> says, and
    /// interrupted attempts count only if that is 1.
    /// </summary>
    public int? MaxAttempts { get; init; }

    /// <summary>
    /// How long one attempt may take before its token is cancelled and it has failed, at most 40 days. By default there
    /// is no limit.
    /// </summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>
    /// Declares that no one needs to know if a race, a cancel or a failure leaves this step unfinished, as for a step
    /// that only reads. By default such a step makes its job <see cref="JobInfo.IsHalfDone"/>, unless it is undone.
    /// With this option, a timeout of its only attempt is an ordinary failure too.
    /// </summary>
    public bool MayStayUnfinished { get; init; }
}
