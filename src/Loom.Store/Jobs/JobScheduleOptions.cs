namespace Loom.Store;

/// <summary>How a schedule enqueues its jobs.</summary>
public sealed record JobScheduleOptions
{
    /// <summary>
    /// The time zone of the cron expression, such as <c>Europe/Berlin</c>. Every worker's machine must know it.
    /// Default <c>UTC</c>.
    /// </summary>
    public string TimeZone { get; init; } = "UTC";

    /// <summary>What happens to times that passed while no worker ran. Default: one job for all of them.</summary>
    public JobCatchUp CatchUp { get; init; }

    /// <summary>As <see cref="JobOptions.Priority"/>. Default 0.</summary>
    public int Priority { get; init; }

    /// <summary>As <see cref="JobOptions.MaxAttempts"/>. Default 10.</summary>
    public int MaxAttempts { get; init; } = JobOptions.Default.MaxAttempts;
}
