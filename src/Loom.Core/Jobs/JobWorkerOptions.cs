using Loom.Store.Jobs;
using Microsoft.Extensions.Logging;

namespace Loom;

/// <summary>Settings of a worker.</summary>
public sealed class JobWorkerOptions
{
    /// <summary>How many jobs the worker runs at once. Those that wait do not count. Default 16; 1 to 10,000.</summary>
    public int Concurrency { get; set; } = 16;

    /// <summary>
    /// How long a worker that cannot be heard keeps its jobs. The worker renews its lease three times as often, so this
    /// does not limit how long a job may run. Default 4 s; whole seconds, at least one and a half election timeouts.
    /// </summary>
    public TimeSpan TimeToLive { get; set; } = TimeSpan.FromSeconds(4);

    /// <summary>The kinds of job that this worker claims. Default null: all. A host sets it from its handlers.</summary>
    public IReadOnlyCollection<string>? Kinds { get; set; }

    /// <summary>
    /// How long one attempt may take, unless <see cref="JobOptions.Timeout"/> says it. Default null: no limit. At most
    /// 40 days.
    /// </summary>
    public TimeSpan? Timeout { get; set; }

    /// <summary>
    /// The wait after a job's first failure. It doubles with each further attempt. Each wait is up to a fifth shorter,
    /// at random, so that jobs which failed together do not return together. Default 1 s.
    /// </summary>
    public TimeSpan RetryDelay { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>The longest wait between two attempts. Default 2 hours.</summary>
    public TimeSpan MaxRetryDelay { get; set; } = TimeSpan.FromHours(2);

    /// <summary>
    /// Gives the wait after a failed attempt, in place of <see cref="RetryDelay"/>. It gets the job and the exception, if
    /// there is one. For a step, the attempts are the step's. Null as its result means no further attempt. If it throws, the usual wait applies.
    /// </summary>
    public Func<JobInfo, Exception?, TimeSpan?>? RetryPolicy { get; set; }

    /// <summary>
    /// Called after this worker has put a job aside as dead. A process that dies at that moment misses the call. For work
    /// that must follow a failure, give a step an undo.
    /// </summary>
    public Func<JobInfo, CancellationToken, Task>? OnDead { get; set; }

    /// <summary>
    /// How long a job waits when its worker has died twice in a row. Then it runs alone in its worker. Give your
    /// supervisor this time to bring a server back. Default 30 s.
    /// </summary>
    public TimeSpan TakeoverDelay { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// How long handlers may go on after a stop, before their tokens are cancelled. Keep it below the host's shutdown
    /// timeout. A step that runs when its job is cancelled, or fails, gets as long to finish.
    /// It counts real time, also in tests. Default 5 s; at most a day.
    /// </summary>
    public TimeSpan DrainTimeout { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// How long the store remembers a job that is done, and so its <see cref="JobOptions.Key"/>. It may take 2 % and 3 s
    /// longer. Default 1 hour; at least 1 minute.
    /// </summary>
    public TimeSpan KeepDone { get; set; } = TimeSpan.FromHours(1);

    /// <summary>
    /// How long the store keeps a job that is dead or cancelled. The first worker that sees its end applies its own time.
    /// Default 14 days; at least 1 minute.
    /// </summary>
    public TimeSpan KeepDead { get; set; } = TimeSpan.FromDays(14);

    /// <summary>What <see cref="JobInfo.Worker"/> shows. Default: the member and its datacenter, <c>east1@east</c>, or else the machine and the process.</summary>
    public string? Name { get; set; }

    /// <summary>Where failed jobs and lost claims are logged, as <c>Loom.Store.Jobs</c>. Default null: nowhere.</summary>
    public ILoggerFactory? LoggerFactory { get; set; }

    /// <summary>A checked copy, which later changes by the caller do not reach.</summary>
    internal JobWorkerOptions Checked()
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(Concurrency, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(Concurrency, 10_000);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(TimeToLive, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(TimeToLive, JobRecord.LongestWait);
        JobOptions.CheckWait(RetryDelay);
        JobOptions.CheckWait(MaxRetryDelay);
        ArgumentOutOfRangeException.ThrowIfLessThan(KeepDone, TimeSpan.FromMinutes(1));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(KeepDone, JobRecord.LongestWait);
        JobOptions.CheckWait(TakeoverDelay);
        ArgumentOutOfRangeException.ThrowIfLessThan(DrainTimeout, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(DrainTimeout, TimeSpan.FromDays(1));
        ArgumentOutOfRangeException.ThrowIfLessThan(KeepDead, TimeSpan.FromMinutes(1));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(KeepDead, JobRecord.LongestWait);
        JobOptions.CheckTimeout(Timeout);
        JobWorkerOptions copy = (JobWorkerOptions)MemberwiseClone();
        copy.Kinds = Kinds?.ToHashSet(StringComparer.Ordinal);
        return copy;
    }

    internal TimeSpan DelayAfter(int attempts) =>
        TimeSpan.FromSeconds(
            Math.Min(MaxRetryDelay.TotalSeconds, RetryDelay.TotalSeconds * Math.Pow(2, Math.Min(attempts - 1, 60)))
                * (1 - (Random.Shared.NextDouble() / 5))
        );
}
