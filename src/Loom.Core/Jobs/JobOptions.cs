using System.Diagnostics;
using Loom.Store.Jobs;

namespace Loom.Store;

/// <summary>How one job is enqueued.</summary>
public sealed record JobOptions
{
    private const int HighestConcurrencyLimit = 1000;

    private static long sequence;

    // Null: not set, so a step takes the value of its graph.
    private readonly int? priority;
    private readonly int? maxAttempts;

    internal static JobOptions Default { get; } = new();

    /// <summary>
    /// The job's id, which makes it unique: enqueueing does nothing while a job with this id waits, runs or is done. So a
    /// caller can repeat an enqueue whose outcome is unknown. A dead or cancelled job is replaced, with its progress.
    /// 1 to 512 characters. Default: a new id.
    /// </summary>
    public string? Key { get; init; }

    /// <summary>
    /// With a <see cref="Key"/>: this job takes the place of one that waits or has ended, also of one that is done. A job
    /// that runs stays, as does a graph that has not ended. Nothing is added then. Default false.
    /// </summary>
    public bool Replace { get; init; }

    /// <summary>
    /// Chooses the handler: 1 to 200 characters, without '/'. Default: the kind of the payload's type
    /// (<see cref="JobKindAttribute"/>), and none for bytes.
    /// </summary>
    public string? Kind { get; init; }

    /// <summary>
    /// How long one attempt may take. Then its token is cancelled, and the attempt has failed. Default null:
    /// <see cref="JobWorkerOptions.Timeout"/>. At most 40 days.
    /// </summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>
    /// Jobs with this key run in the order in which they were enqueued, one at a time over all servers. A job that waits
    /// for its next attempt holds up the later ones. One with a delay enters the order when it is due. Default: none.
    /// </summary>
    public string? ConcurrencyKey { get; init; }

    /// <summary>How many jobs of the <see cref="ConcurrencyKey"/> may run at once. Default 1; at most 1,000.</summary>
    public int ConcurrencyLimit { get; init; } = 1;

    /// <summary>
    /// No worker begins the job before this time has passed, by the wall clocks of the caller and the worker. Default 0;
    /// at most 100 years.
    /// </summary>
    public TimeSpan Delay { get; init; }

    /// <summary>Among the jobs that are due, a higher priority goes first. Default 0.</summary>
    public int Priority
    {
        get => priority ?? 0;
        init => priority = value;
    }

    /// <summary>
    /// How often the job is begun before it is put aside as <see cref="JobState.Dead"/>. An attempt whose worker died
    /// counts, because the job may be what killed it. An attempt that a stopping worker gave back does not.
    /// Default 30, which lasts more than a day with the default delays.
    /// </summary>
    public int MaxAttempts
    {
        get => maxAttempts ?? 30;
        init => maxAttempts = value;
    }

    /// <summary>The options of a step: what the caller has not set comes from its graph.</summary>
    internal JobOptions Within(JobRecord graph) =>
        this with
        {
            Priority = priority ?? graph.Priority,
            MaxAttempts = maxAttempts ?? graph.MaxAttempts,
            Timeout = Timeout ?? graph.Timeout,
        };

    /// <summary>The record of a new job. A job without a delay is due on every clock, however far the clocks are apart.</summary>
    internal JobRecord ToRecord(DateTimeOffset now)
    {
        Check();
        return new JobRecord
        {
            Priority = Priority,
            MaxAttempts = MaxAttempts,
            CreatedAt = now,
            DueAt = Delay > TimeSpan.Zero ? now + Delay : null,
            Kind = Kind,
            Timeout = Timeout,
            ConcurrencyKey = ConcurrencyKey,
            ConcurrencyLimit = ConcurrencyKey is null ? 0 : ConcurrencyLimit,
            Sequence = ConcurrencyKey is null ? 0 : Interlocked.Increment(ref sequence),
            Trace = Activity.Current is { IdFormat: ActivityIdFormat.W3C } current ? current.Id : null,
        };
    }

    internal static void CheckTimeout(TimeSpan? timeout)
    {
        if (timeout is { } limit)
        {
            ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(limit, TimeSpan.Zero, nameof(Timeout));
            ArgumentOutOfRangeException.ThrowIfGreaterThan(limit, TimeSpan.FromDays(40), nameof(Timeout));
        }
    }

    internal void Check()
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(Delay, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(Delay, JobRecord.LongestWait);
        ArgumentOutOfRangeException.ThrowIfLessThan(MaxAttempts, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(ConcurrencyLimit, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(ConcurrencyLimit, HighestConcurrencyLimit);
        CheckTimeout(Timeout);
        if (Kind is not null)
        {
            JobKeys.CheckName(Kind, "kind");
        }

        if (Key is not null)
        {
            JobKeys.CheckNewId(Key, "options");
        }

        string? wrong =
            Replace && Key is null ? "Replace needs a Key"
            : ConcurrencyKey is null && ConcurrencyLimit != 1 ? "ConcurrencyLimit needs a ConcurrencyKey"
            : ConcurrencyKey?.Length is 0 or > 512 ? "ConcurrencyKey must have 1 to 512 characters"
            : null;
        if (wrong is not null)
        {
            throw new ArgumentException($"JobOptions.{wrong}. Nothing was written.");
        }
    }
}
