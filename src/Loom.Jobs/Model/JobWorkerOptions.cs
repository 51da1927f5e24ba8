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
    /// How long after its last confirmed heartbeat a worker is taken for dead, from 100 ms to 10 days. With the default
    /// of 17.5 s, it keeps its jobs through any pause of up to 15 s, and others take them over within 20 s of its death.
    /// With 1 s, the takeover needs only about 1.5 s. But then a pause of a second looks like a death, so the jobs run
    /// again, and each busy worker makes every member write about 18 GiB a day in place of 0.7 GiB.
    /// </summary>
    /// <remarks>
    /// While it holds jobs, the worker sends ten heartbeats in this time, and each is a flush on every member. If none is
    /// confirmed in time, it cancels its handlers, and the cluster frees its jobs a tenth later. This does not limit how
    /// long a job may run.
    /// </remarks>
    public TimeSpan SilenceTimeout { get; set; } = TimeSpan.FromSeconds(17.5);

    /// <summary>
    /// The kinds of job that this worker takes. By default it takes all. A host sets this from its handlers.
    /// </summary>
    public IReadOnlyCollection<string>? Kinds { get; set; }

    /// <summary>The version of the workflow for each kind. Only the worker of a host knows them before it claims a job.</summary>
    internal IReadOnlyDictionary<string, int>? WorkflowVersions { get; set; }

    /// <summary>The schedules that the worker's host has defined for the queue.</summary>
    internal IReadOnlyList<HostSchedule> Schedules { get; set; } = [];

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
    /// afterwards a worker runs only one such job at a time. Choose the time that your supervisor needs to restart a
    /// server. Default 30 s.
    /// </summary>
    public TimeSpan RepeatedCrashDelay { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// How long handlers may go on after a stop, before their tokens are cancelled. Keep it below the host's shutdown
    /// timeout. A step that runs when its job is cancelled, or fails, gets as long to finish.
    /// It counts real time, also in tests. Default 5 s; at most a day.
    /// </summary>
    public TimeSpan DrainTimeout { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// How long the store keeps a completed job with its result and its steps. It may keep the job up to
    /// 2 % longer. The default is 1 hour, and the minimum 1 minute.
    /// </summary>
    public TimeSpan DoneRetention { get; set; } = TimeSpan.FromHours(1);

    /// <summary>
    /// How long after its completion a job's <see cref="JobOptions.Id"/> stays taken, so that a message which comes
    /// again does not run twice. It lasts at least <see cref="DoneRetention"/>. The default is 7 days.
    /// </summary>
    /// <remarks>
    /// A queue remembers one id for each 8 KiB of the store's quota, which is 262,144 by default. Beyond that, a worker
    /// forgets the oldest tenth and logs a warning. Ids that Loom has generated are not remembered.
    /// </remarks>
    public TimeSpan IdRetention { get; set; } = TimeSpan.FromDays(7);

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

    /// <summary>Validates the options, and returns a copy that later changes by the caller do not affect.</summary>
    internal JobWorkerOptions Checked()
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(MaxConcurrency, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(MaxConcurrency, 10_000);
        ArgumentOutOfRangeException.ThrowIfLessThan(SilenceTimeout, TimeSpan.FromMilliseconds(100));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(SilenceTimeout, TimeSpan.FromDays(10));
        JobOptions.CheckWait(RetryDelay);
        JobOptions.CheckWait(MaxRetryDelay);
        ArgumentOutOfRangeException.ThrowIfLessThan(DoneRetention, TimeSpan.FromMinutes(1));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(DoneRetention, JobRecord.LongestWait);
        JobOptions.CheckWait(IdRetention);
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
