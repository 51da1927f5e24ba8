using System.Diagnostics;
using System.Runtime.CompilerServices;
using Loom.Store.Jobs;

namespace Loom;

/// <summary>How one job is enqueued.</summary>
public sealed record JobOptions
{
    internal const int DefaultAttempts = 30;

    private const int HighestConcurrencyLimit = 1000;

    private static long sequence;

    // Null: not set, so a child takes the value of its parent.
    private readonly int? priority;
    private readonly int? maxAttempts;

    /// <summary>
    /// The job's id, which makes it unique. It is taken while the queue knows a job with this id, also one that has ended.
    /// So a caller can repeat an enqueue whose outcome is unknown. 1 to 512 characters. Default: a new id.
    /// </summary>
    public string? Key { get; init; }

    /// <summary>
    /// With a <see cref="Key"/> that is taken: this job takes the other's place. If that one runs, or has finished steps, it
    /// ends first. Only a dead job whose steps are not undone stays. Default false.
    /// </summary>
    public bool Replace { get; init; }

    /// <summary>With a <see cref="Key"/> that is taken: a transaction commits without this job. Default false: it fails.</summary>
    public bool SkipIfTaken { get; init; }

    /// <summary>
    /// Chooses the handler: 1 to 200 characters, without '/'. Default: the kind of the payload's type
    /// (<see cref="JobKindAttribute"/>). Text, numbers, lists and bytes have none, so they need this.
    /// </summary>
    public string? Kind { get; init; }

    /// <summary>
    /// How long the handler may run at a stretch. Then its token is cancelled, and the attempt fails when it throws. Default null:
    /// <see cref="JobWorkerOptions.Timeout"/>. At most 40 days.
    /// </summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>
    /// How long the whole job may take from its enqueue, with all attempts and waits. Then its steps are undone, and it is
    /// dead. A retry counts it anew. Default null: no limit. At most 100 years.
    /// </summary>
    public TimeSpan? Deadline { get; init; }

    /// <summary>
    /// Jobs with this key run in the order of their enqueues. Each begins when the one before it has ended, so one that waits
    /// holds up the later ones. A job with a delay enters the order when it is due. 1 to 512 characters. Default: none.
    /// </summary>
    public string? OrderKey { get; init; }

    /// <summary>
    /// At most <see cref="ConcurrencyLimit"/> jobs with this key run at once, over all servers. One that waits does not
    /// count. 1 to 512 characters. Default: none.
    /// </summary>
    public string? ConcurrencyKey { get; init; }

    /// <summary>How many jobs of the <see cref="ConcurrencyKey"/> may run at once. Default 1; at most 1,000.</summary>
    public int ConcurrencyLimit { get; init; } = 1;

    /// <summary>No worker begins the job before this time has passed, by the cluster's date. Default 0; at most 100 years.</summary>
    public TimeSpan Delay { get; init; }

    /// <summary>Among the jobs that are due, a higher priority goes first. Default 0.</summary>
    public int Priority
    {
        get => priority ?? 0;
        init => priority = value;
    }

    /// <summary>
    /// How often the job is begun before it has failed for good. It is also the default of each step. An attempt whose worker
    /// died counts, unless it had recorded a step. One that a stopping worker gave back does not.
    /// Default 30, which lasts more than a day with the default delays.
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

    /// <summary>The record of a new job. A job without a delay is due on every clock, however far the clocks are apart.</summary>
    internal JobRecord ToRecord(DateTimeOffset now, JobRecord? parent = null)
    {
        Check();
        return new JobRecord
        {
            Kind = Kind,
            Nonce = Random.Shared.NextInt64(1, long.MaxValue),
            Priority = priority ?? parent?.Priority ?? 0,
            MaxAttempts = maxAttempts ?? parent?.MaxAttempts ?? DefaultAttempts,
            CreatedAt = now,
            DueAt = Delay > TimeSpan.Zero ? now + Delay : null,
            Timeout = Timeout,
            Deadline = Deadline,
            DeadlineAt = now + Deadline,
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
        CheckWait(Deadline ?? default, nameof(Deadline));
        CheckTimeout(Timeout);
        ArgumentOutOfRangeException.ThrowIfLessThan(MaxAttempts, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(ConcurrencyLimit, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(ConcurrencyLimit, HighestConcurrencyLimit);
        JobKeys.CheckName(Kind!, "kind");
        JobKeys.CheckNewId(Key ?? "-", nameof(Key));
        JobKeys.CheckId(OrderKey ?? "-", nameof(OrderKey));
        JobKeys.CheckId(ConcurrencyKey ?? "-", nameof(ConcurrencyKey));
        string? wrong =
            (Replace || SkipIfTaken) && Key is null ? "Replace and SkipIfTaken need a Key"
            : Replace && SkipIfTaken ? "Replace and SkipIfTaken exclude each other"
            : ConcurrencyKey is null && ConcurrencyLimit != 1 ? "ConcurrencyLimit needs a ConcurrencyKey"
            : Deadline <= Delay ? "Deadline must be longer than Delay, and than zero"
            : null;
        if (wrong is not null)
        {
            throw new ArgumentException($"JobOptions.{wrong}. Nothing was written.");
        }
    }
}
