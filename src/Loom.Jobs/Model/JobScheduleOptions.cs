namespace Loom.Jobs;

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

    /// <summary>The <see cref="JobOptions.Priority"/> of each job. The default is 0.</summary>
    public int Priority { get; init; }

    /// <summary>How many attempts each job may use before it fails for good. The default is 30.</summary>
    public int MaxAttempts { get; init; } = JobOptions.DefaultAttempts;

    /// <summary>
    /// The name that chooses the handler of the jobs. By default it comes from the type of the payload.
    /// </summary>
    public string? Kind { get; init; }

    /// <summary>
    /// How long one run of a job's handler may take. The default is the worker's
    /// <see cref="JobWorkerOptions.Timeout"/>.
    /// </summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>
    /// Whether the schedule skips a due time, and enqueues no job for it, while its previous job is still waiting or
    /// running. The default is false.
    /// </summary>
    public bool SkipIfRunning { get; init; }

    /// <summary>
    /// Makes a definition count as new. A starting host stores a schedule only if that exact definition was never
    /// stored before, so that an old server cannot put its old schedule back. If you do want to return to an earlier
    /// definition, change this number. The numbers are not compared. The default is 0.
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

    /// <summary>
    /// Returns options that have a kind: their own if they name one, and otherwise the kind of the type.
    /// </summary>
    internal static JobScheduleOptions For<T>(JobScheduleOptions? options) =>
        (options ?? new()) with
        {
            Kind = JobKindAttribute.Or<T>(options?.Kind),
        };
}
