using Microsoft.Extensions.Logging;

namespace Loom.Jobs;

/// <summary>The options of the worker that runs the jobs of one queue in one process.</summary>
public sealed class JobWorkerOptions
{
    /// <summary>
    /// How many jobs this worker runs at once, from 1 to 10,000. Suspended jobs do not count. The default is 16.
    /// </summary>
    public int MaxConcurrency { get; set; } = 16;

    /// <summary>
    /// How long a worker that has died or is cut off keeps its jobs at most. <see cref="SilenceTimeout"/> usually ends
    /// them sooner. A healthy worker renews its lease, so this does not limit how long a job may run. The default is
    /// 4 s. Use whole seconds, and at least one and a half election timeouts.
    /// </summary>
    public TimeSpan LeaseTimeToLive { get; set; } = TimeSpan.FromSeconds(4);

    /// <summary>
    /// How long a worker that holds jobs may be out of touch with the cluster. It then cancels its handlers, and others
    /// take its jobs over a tenth later. Choose more than the longest pause of your process and a change of leader.
    /// The default is a quarter of <see cref="LeaseTimeToLive"/>, so 1 s, and the minimum is 100 ms.
    /// </summary>
    /// <remarks>
    /// The worker sends ten heartbeats in this time, and each is a small write. It sends none, and relies on its lease
    /// alone, if this time is at least <see cref="LeaseTimeToLive"/> or a minute, or if the store has a test's clock.
    /// </remarks>
    public TimeSpan? SilenceTimeout { get; set; }

    /// <summary>
    /// The kinds of job that this worker takes. By default it takes all. A host sets this from its handlers.
    /// </summary>
    public IReadOnlyCollection<string>? Kinds { get; set; }

    /// <summary>The version of the workflow for each kind. Only the worker of a host knows them before it claims a job.</summary>
    internal IReadOnlyDictionary<string, int>? WorkflowVersions { get; set; }

    /// <summary>
    /// How long one run of a handler may take, for jobs without their own <see cref="JobOptions.Timeout"/>. It is at
    /// most 40 days. By default there is no limit.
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
    /// Your own backoff, in place of <see cref="RetryDelay"/>. It gets the job and the exception, if there is one, and
    /// returns the wait before the next attempt, or null for no further attempt. For a step, the attempts in the info
    /// are those of the step. If the function throws, the usual wait applies.
    /// </summary>
    public Func<JobInfo, Exception?, TimeSpan?>? RetryPolicy { get; set; }

    /// <summary>
    /// Called after this worker has marked a job as dead. A process that dies at that moment misses the call. For work
    /// that must follow a failure, give a step an undo.
    /// </summary>
    public Func<JobInfo, CancellationToken, Task>? OnDead { get; set; }

    /// <summary>
    /// How long a job waits when its worker has died twice in a row. The job may be what kills the process, so
    /// afterwards it runs with no other job beside it. Choose the time that your supervisor needs to restart a server.
    /// Default 30 s.
    /// </summary>
    public TimeSpan RepeatedCrashDelay { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// How long handlers may go on after a stop, before their tokens are cancelled. Keep it below the host's shutdown
    /// timeout. A step that runs when its job is cancelled, or fails, gets as long to finish.
    /// It counts real time, also in tests. Default 5 s; at most a day.
    /// </summary>
    public TimeSpan DrainTimeout { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// How long the store keeps a completed job, and so how long its <see cref="JobOptions.Id"/> stays taken. Like any
    /// time to live, it lasts about a tenth longer. The default is 1 hour, and the minimum 1 minute.
    /// </summary>
    public TimeSpan DoneRetention { get; set; } = TimeSpan.FromHours(1);

    /// <summary>
    /// How long the store keeps a dead or cancelled job. The first worker that sees the end of the job applies its own
    /// value. The default is 14 days, and the minimum 1 minute.
    /// </summary>
    public TimeSpan DeadRetention { get; set; } = TimeSpan.FromDays(14);

    /// <summary>
    /// The name of the worker, which <see cref="JobInfo.Worker"/> shows. The default is the member and its datacenter,
    /// such as <c>east1@east</c>, or else the machine and the process.
    /// </summary>
    public string? Name { get; set; }

    /// <summary>
    /// Where the worker logs, with the category <c>Loom.Jobs</c>. In a host the default is the host's factory. Without
    /// a host, nothing is logged by default.
    /// </summary>
    public ILoggerFactory? LoggerFactory { get; set; }

    /// <summary>The silence timeout with its default, or null if the worker sends no heartbeats.</summary>
    internal TimeSpan? EffectiveSilenceTimeout
    {
        get
        {
            // A shorter lease must not push the default below what a change of leader takes.
            TimeSpan timeout = SilenceTimeout ?? TimeSpan.FromSeconds(Math.Max(4, LeaseTimeToLive.TotalSeconds) / 4);
            return timeout < LeaseTimeToLive && timeout < TimeSpan.FromMinutes(1) ? timeout : null;
        }
    }

    /// <summary>Validates the options, and returns a copy that later changes by the caller do not affect.</summary>
    internal JobWorkerOptions Checked()
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(MaxConcurrency, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(MaxConcurrency, 10_000);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(LeaseTimeToLive, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(LeaseTimeToLive, JobRecord.LongestWait);
        if (SilenceTimeout is { } silence)
        {
            ArgumentOutOfRangeException.ThrowIfLessThan(
                silence,
                TimeSpan.FromMilliseconds(100),
                nameof(SilenceTimeout)
            );
        }

        JobOptions.CheckWait(RetryDelay);
        JobOptions.CheckWait(MaxRetryDelay);
        ArgumentOutOfRangeException.ThrowIfLessThan(DoneRetention, TimeSpan.FromMinutes(1));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(DoneRetention, JobRecord.LongestWait);
        JobOptions.CheckWait(RepeatedCrashDelay);
        ArgumentOutOfRangeException.ThrowIfLessThan(DrainTimeout, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(DrainTimeout, TimeSpan.FromDays(1));
        ArgumentOutOfRangeException.ThrowIfLessThan(DeadRetention, TimeSpan.FromMinutes(1));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(DeadRetention, JobRecord.LongestWait);
        JobOptions.CheckTimeout(Timeout);
        JobWorkerOptions copy = (JobWorkerOptions)MemberwiseClone();
        copy.Kinds = Kinds?.ToHashSet(StringComparer.Ordinal);
        return copy;
    }

    /// <summary>Returns the default wait after so many failed attempts: exponential backoff with jitter.</summary>
    internal TimeSpan DelayAfter(int attempts) =>
        TimeSpan.FromSeconds(
            Math.Min(MaxRetryDelay.TotalSeconds, RetryDelay.TotalSeconds * Math.Pow(2, Math.Min(attempts - 1, 60)))
                * (1 - (Random.Shared.NextDouble() / 5))
        );
}
