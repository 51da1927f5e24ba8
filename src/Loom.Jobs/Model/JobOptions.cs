using System.Diagnostics;
using System.Runtime.CompilerServices;

namespace Loom.Jobs;

/// <summary>
/// The options of one job: its id, when it runs, how often it is tried, and which jobs may run beside it.
/// </summary>
public sealed record JobOptions
{
    internal const int DefaultAttempts = 30;

    private const int MaxConcurrencyLimit = 1000;

    private static long sequence;

    // These are null unless the caller sets them, so that a child can inherit the values of its parent.
    private readonly int? priority;
    private readonly int? maxAttempts;

    /// <summary>
    /// The id of the job, which prevents duplicates: 1 to 512 characters. It stays taken after the job is done, by
    /// default for 7 days (<see cref="JobWorkerOptions.IdRetention"/>). So a repeated enqueue adds no second job. By
    /// default Loom generates an id.
    /// </summary>
    public string? Id { get; init; }

    /// <summary>
    /// Whether this job replaces an existing job with the same <see cref="Id"/>. If the existing job is running or has
    /// finished steps, it ends first. A dead job whose steps still need their undo is never replaced. The default is
    /// false.
    /// </summary>
    public bool ReplaceExisting { get; init; }

    /// <summary>
    /// Whether an enqueue succeeds without this job if a job with the same <see cref="Id"/> exists. Set it where the
    /// enqueue may be repeated. By default the call or its transaction fails with JobAlreadyExists.
    /// </summary>
    public bool SkipIfExists { get; init; }

    /// <summary>
    /// The name that chooses the handler: 1 to 200 characters, without '/'. By default it comes from the type of the
    /// payload (see <see cref="JobKindAttribute"/>). Set it if the payload is text, a number, a list or bytes.
    /// </summary>
    public string? Kind { get; init; }

    /// <summary>
    /// How long one run of the handler may take, at most 40 days. After that its token is cancelled, and the attempt
    /// fails when the handler throws. The default is the worker's <see cref="JobWorkerOptions.Timeout"/>.
    /// </summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>
    /// The date by which the whole job must have ended, with all its attempts and waits. After that its steps are
    /// undone, and it is dead. It may be up to 100 years ahead. By default a job has no deadline.
    /// </summary>
    /// <remarks>
    /// The cluster's date counts (<see cref="ILoomStore.Time"/>). A job whose deadline has already passed is enqueued,
    /// and dies without running. A retry before the deadline keeps it. A retry after the deadline gives the job as much
    /// time again as it had at its enqueue, or no deadline if it had no time then.
    /// </remarks>
    public DateTimeOffset? Deadline { get; init; }

    /// <summary>
    /// Jobs with the same order key run one after the other, in the order of their enqueues. A job that waits holds up
    /// the later ones. A job with a <see cref="Delay"/> or <see cref="RunAt"/> joins the order when it is due. The key
    /// has 1 to 512 characters. By default a job has none.
    /// </summary>
    public string? OrderKey { get; init; }

    /// <summary>
    /// At most <see cref="ConcurrencyLimit"/> jobs with the same concurrency key run at once, over all servers. Waiting
    /// jobs do not count. The key has 1 to 512 characters. By default a job has none.
    /// </summary>
    public string? ConcurrencyKey { get; init; }

    /// <summary>How many jobs of the <see cref="ConcurrencyKey"/> may run at once. Default 1; at most 1,000.</summary>
    public int ConcurrencyLimit { get; init; } = 1;

    /// <summary>
    /// How long after the enqueue the job may start at the earliest, up to 100 years. The default is zero. Set either
    /// this or <see cref="RunAt"/>.
    /// </summary>
    public TimeSpan Delay { get; init; }

    /// <summary>
    /// The earliest date at which the job may start, up to 100 years ahead. The cluster's date counts
    /// (<see cref="ILoomStore.Time"/>), and a date that has passed means at once. Set either this or
    /// <see cref="Delay"/>.
    /// </summary>
    public DateTimeOffset? RunAt { get; init; }

    /// <summary>Among the jobs that are due, a higher priority goes first. Default 0.</summary>
    public int Priority
    {
        get => priority ?? 0;
        init => priority = value;
    }

    /// <summary>
    /// How many attempts the job may use before it has failed for good. It is also the default for each step. An
    /// attempt whose worker stopped, died or was cut off does not count, unless the value is 1. That means at most once,
    /// for the handler and for each step: the job is then parked with <see cref="JobInfo.IsOutcomeUnknown"/>.
    /// The default is 30, which lasts more than a day with the default delays.
    /// </summary>
    public int MaxAttempts
    {
        get => maxAttempts ?? DefaultAttempts;
        init => maxAttempts = value;
    }

    internal static void CheckTimeout(TimeSpan? timeout, string name = nameof(Timeout))
    {
        if (timeout is { } limit)
        {
            ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(limit, TimeSpan.Zero, name);
            ArgumentOutOfRangeException.ThrowIfGreaterThan(limit, TimeSpan.FromDays(40), name);
        }
    }

    internal static void CheckWait(TimeSpan wait, [CallerArgumentExpression(nameof(wait))] string? name = null)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(wait, TimeSpan.Zero, name);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(wait, JobRecord.LongestWait, name);
    }

    /// <summary>
    /// Checks the options, and returns the record of a new job. A job without a delay gets no due time, so it is due on
    /// every worker, however far their clocks are apart.
    /// </summary>
    internal JobRecord ToRecord(DateTimeOffset now, JobRecord? parent = null)
    {
        Check();
        CheckDate(RunAt, now, nameof(RunAt));
        CheckDate(Deadline, now, nameof(Deadline));
        DateTimeOffset start = RunAt ?? now + Delay;
        return new JobRecord
        {
            Kind = Kind,
            Nonce = Random.Shared.NextInt64(1, long.MaxValue),
            Priority = priority ?? parent?.Priority ?? 0,
            MaxAttempts = maxAttempts ?? parent?.MaxAttempts ?? DefaultAttempts,
            CreatedAt = now,
            DueAt = start > now ? start.ToUniversalTime() : null,
            Timeout = Timeout,
            TimeAllowed = Deadline > now ? Deadline - now : null,
            DeadlineAt = Deadline?.ToUniversalTime(),
            OrderKey = OrderKey,
            ConcurrencyKey = ConcurrencyKey,
            ConcurrencyLimit = ConcurrencyKey is null ? 0 : ConcurrencyLimit,
            Sequence = Interlocked.Increment(ref sequence),
            Trace = Activity.Current is { IdFormat: ActivityIdFormat.W3C } current ? current.Id : null,
        };
    }

    internal void Check()
    {
        CheckWait(Delay);
        CheckTimeout(Timeout);
        ArgumentOutOfRangeException.ThrowIfLessThan(MaxAttempts, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(ConcurrencyLimit, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(ConcurrencyLimit, MaxConcurrencyLimit);
        JobKeys.CheckName(Kind!, "kind");
        JobKeys.CheckNewId(Id ?? "-", nameof(Id));
        JobKeys.CheckId(OrderKey ?? "-", nameof(OrderKey));
        JobKeys.CheckId(ConcurrencyKey ?? "-", nameof(ConcurrencyKey));
        Refuse((ReplaceExisting || SkipIfExists) && Id is null, "ReplaceExisting and SkipIfExists need an Id");
        Refuse(ReplaceExisting && SkipIfExists, "ReplaceExisting and SkipIfExists exclude each other");
        Refuse(ConcurrencyKey is null && ConcurrencyLimit != 1, "ConcurrencyLimit needs a ConcurrencyKey");
        Refuse(RunAt is not null && Delay != TimeSpan.Zero, "RunAt and Delay exclude each other");
        Refuse(Deadline <= RunAt, "Deadline must be later than RunAt");
    }

    private static void Refuse(bool isWrong, string rule)
    {
        if (isWrong)
        {
            throw new ArgumentException($"JobOptions.{rule}. Nothing was written.");
        }
    }

    /// <summary>
    /// Throws if a date is before 1970, which suggests a variable that was never set, or more than 100 years ahead. A
    /// date that has passed is valid, because a replay or a repeated enqueue passes the same date again later.
    /// </summary>
    private static void CheckDate(DateTimeOffset? date, DateTimeOffset now, string name)
    {
        if (date is { } given)
        {
            ArgumentOutOfRangeException.ThrowIfLessThan(given, DateTimeOffset.UnixEpoch, name);
            ArgumentOutOfRangeException.ThrowIfGreaterThan(given, now + JobRecord.LongestWait, name);
        }
    }
}
