namespace Loom.Jobs;

/// <summary>
/// How many handlers of a queue may start in a period, over all servers. The starts are spread evenly over the period,
/// except that those of a tenth of a second may come together.
/// </summary>
public readonly record struct JobRateLimit
{
    /// <summary>Creates a limit, such as 100 starts a minute.</summary>
    /// <param name="count">How many handlers may start in each period. At least 1.</param>
    /// <param name="period">The length of the period: more than zero, and at most 40 days.</param>
    public JobRateLimit(int count, TimeSpan period)
    {
        Count = count;
        Period = period;
    }

    /// <summary>How many handlers may start in each period.</summary>
    public int Count { get; init; }

    /// <summary>The length of the period.</summary>
    public TimeSpan Period { get; init; }
}
