namespace Loom;

/// <summary>How one step is tried. Its undo gets as many attempts, and the same time limit.</summary>
public sealed record StepOptions
{
    /// <summary>
    /// How often the step may throw. The waits between are those of the worker. An attempt that is lost with its worker
    /// is repeated, and does not count. Default null: <see cref="JobOptions.MaxAttempts"/>.
    /// </summary>
    public int? MaxAttempts { get; init; }

    /// <summary>How long one attempt may take. Then its token is cancelled. Default null: no limit. At most 40 days.</summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>
    /// True: after its last attempt, the step throws <see cref="StepFailedException"/> in the handler, which may go on.
    /// Default false: the job fails for good at once, and no further code of its handler runs.
    /// </summary>
    public bool MayFail { get; init; }
}
