using Microsoft.Extensions.Logging;

namespace Loom.Store;

/// <summary>Settings of a worker.</summary>
public sealed class JobWorkerOptions
{
    /// <summary>How many jobs <c>LoomJobs.RunAsync</c> runs at once. Default 16; 1 to 10,000.</summary>
    public int Concurrency { get; set; } = 16;

    /// <summary>
    /// How long a worker that cannot be heard keeps its jobs. The worker renews its lease three times as often, so this
    /// does not limit how long a job may run. Default 8 s; whole seconds, at least one and a half election timeouts.
    /// </summary>
    public TimeSpan TimeToLive { get; set; } = TimeSpan.FromSeconds(8);

    /// <summary>The wait after a job's first failure. It doubles with each further attempt. Default 1 s.</summary>
    public TimeSpan RetryDelay { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>The longest wait between two attempts. Default 10 minutes.</summary>
    public TimeSpan MaxRetryDelay { get; set; } = TimeSpan.FromMinutes(10);

    /// <summary>
    /// How long a job waits when its worker has died twice in a row. Then it runs alone in its worker. Give your
    /// supervisor this time to bring a server back. Default 30 s.
    /// </summary>
    public TimeSpan TakeoverDelay { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// How long handlers may go on after a stop, before their tokens are cancelled. Keep it below the host's shutdown
    /// timeout. It counts real time, also in tests. Default 5 s; at most a day.
    /// </summary>
    public TimeSpan DrainTimeout { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// How long the store remembers a job that is done, and so its <see cref="JobOptions.Key"/>. It may take 2 % and 3 s
    /// longer. Default 1 hour; at least 1 minute.
    /// </summary>
    public TimeSpan KeepDone { get; set; } = TimeSpan.FromHours(1);

    /// <summary>What <see cref="JobInfo.Worker"/> shows. Default: the member and its datacenter, <c>east1@east</c>.</summary>
    public string? Name { get; set; }

    /// <summary>Where failed jobs and lost claims are logged, as <c>Loom.Store.Jobs</c>. Default null: nowhere.</summary>
    public ILoggerFactory? LoggerFactory { get; set; }

    /// <summary>A checked copy, which later changes by the caller do not reach.</summary>
    internal JobWorkerOptions Checked()
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(Concurrency, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(Concurrency, 10_000);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(TimeToLive, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(TimeToLive, Jobs.JobRecord.LongestWait);
        ArgumentOutOfRangeException.ThrowIfLessThan(RetryDelay, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfLessThan(MaxRetryDelay, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(MaxRetryDelay, Jobs.JobRecord.LongestWait);
        ArgumentOutOfRangeException.ThrowIfLessThan(KeepDone, TimeSpan.FromMinutes(1));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(KeepDone, Jobs.JobRecord.LongestWait);
        ArgumentOutOfRangeException.ThrowIfLessThan(TakeoverDelay, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(TakeoverDelay, Jobs.JobRecord.LongestWait);
        ArgumentOutOfRangeException.ThrowIfLessThan(DrainTimeout, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(DrainTimeout, TimeSpan.FromDays(1));
        return (JobWorkerOptions)MemberwiseClone();
    }

    internal TimeSpan DelayAfter(int attempts) =>
        TimeSpan.FromSeconds(
            Math.Min(MaxRetryDelay.TotalSeconds, RetryDelay.TotalSeconds * Math.Pow(2, Math.Min(attempts - 1, 60)))
        );
}
