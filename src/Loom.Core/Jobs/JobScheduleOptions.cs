namespace Loom;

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

    /// <summary>As <see cref="JobOptions.MaxAttempts"/>. Default 30.</summary>
    public int MaxAttempts { get; init; } = JobOptions.DefaultAttempts;

    /// <summary>As <see cref="JobOptions.Kind"/>. Default: the kind of the payload's type.</summary>
    public string? Kind { get; init; }

    /// <summary>As <see cref="JobOptions.Timeout"/>. Default null: the worker's.</summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>A time is left out while the schedule's last job still waits or runs. Default false.</summary>
    public bool SkipIfRunning { get; init; }

    /// <summary>
    /// A host stores each definition only once, so that an old server does not put its old schedule back. To return to
    /// an earlier definition, raise this number. Default 0.
    /// </summary>
    public int Version { get; init; }

    internal JobOptions ForJobs() =>
        new()
        {
            Priority = Priority,
            MaxAttempts = MaxAttempts,
            Kind = Kind,
            Timeout = Timeout,
        };

    /// <summary>The options, with the kind of the type unless they name one.</summary>
    internal static JobScheduleOptions For<T>(JobScheduleOptions? options) =>
        (options ?? new()) with
        {
            Kind = JobKindAttribute.Or<T>(options?.Kind),
        };
}
