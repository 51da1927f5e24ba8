using System.Text.Json;

namespace Loom.Store.Jobs;

/// <summary>
/// A job's state as the store keeps it: JSON, so that <c>etcdctl get</c> shows it. The methods are all the ways in which
/// it changes.
/// </summary>
internal sealed record JobRecord
{
    public static readonly TimeSpan LongestWait = TimeSpan.FromDays(36_500);
    private const int LongestError = 2_000;

    // Each claim writes the whole record again, and each worker keeps it in memory.
    private const int FailuresKept = 10;
    private const int LongestInFailure = 200;

    // A worker that dies once says nothing about its jobs (J4).
    private const int DeathsBeforeAlone = 2;
    private const int DeathsBeforeDead = 4;

    /// <summary>Running without a claim key means that the worker's lease has ended.</summary>
    public JobState State { get; init; }

    public int Priority { get; init; }

    public int Attempts { get; init; }

    public int MaxAttempts { get; init; }

    public int Takeovers { get; init; }

    /// <summary>The attempts in a row that ended with their worker's lease. One that has just ended so is not counted yet.</summary>
    public int Deaths { get; init; }

    public DateTimeOffset CreatedAt { get; init; }

    public DateTimeOffset? DueAt { get; init; }

    public DateTimeOffset? EndedAt { get; init; }

    /// <summary>The time of the timer that forgets a job which has ended. Null: it has a lease, or no worker has set it yet.</summary>
    public DateTimeOffset? ExpiresAt { get; init; }

    public string? Worker { get; init; }

    public string? Error { get; init; }

    /// <summary>Null: no attempt has failed.</summary>
    public IReadOnlyList<JobFailure>? Failures { get; init; }

    /// <summary>The claim that completed the job. By it a worker that got no response recognises its own write.</summary>
    public long Claim { get; init; }

    public string? Kind { get; init; }

    public TimeSpan? Timeout { get; init; }

    public string? ConcurrencyKey { get; init; }

    public int ConcurrencyLimit { get; init; }

    /// <summary>Orders the jobs of one concurrency key that one transaction has enqueued.</summary>
    public long Sequence { get; init; }

    /// <summary>The W3C <c>traceparent</c> of the enqueue.</summary>
    public string? Trace { get; init; }

    /// <summary>No handler runs this job any more. It stays parked until its steps have ended (J7).</summary>
    public bool IsGraph { get; init; }

    public bool IsStep { get; init; }

    /// <summary>The names of the steps that this step waits for.</summary>
    public IReadOnlyList<string>? After { get; init; }

    /// <summary>Of a step: it counts from the end of the steps that it waits for.</summary>
    public TimeSpan Delay { get; init; }

    /// <summary>
    /// Of a released step: the revision from which its age counts, which is its graph's. So a backlog of graphs ends one
    /// by one, and does not fill the quota with graphs that are half done (J5).
    /// </summary>
    public long Turn { get; init; }

    /// <summary>This step runs only when its graph has failed.</summary>
    public bool RunsOnFailure { get; init; }

    /// <summary>How often the graph was retried. A step that failed in an earlier round runs again.</summary>
    public int Round { get; init; }

    public bool HasAttemptsLeft => Attempts < MaxAttempts;

    /// <summary>The job may be what kills its workers, so no other job shall run beside it.</summary>
    public bool RunsAlone => Deaths >= DeathsBeforeAlone;

    /// <summary>Its workers have also died while it ran alone.</summary>
    public bool KillsWorkers => Deaths >= DeathsBeforeDead;

    /// <summary>Bytes that no queue wrote read as a job without attempts, which a worker puts aside.</summary>
    public static JobRecord Read(ReadOnlyMemory<byte> bytes)
    {
        try
        {
            if (JsonSerializer.Deserialize(bytes.Span, JobJson.Default.JobRecord) is { } record)
            {
                return record;
            }
        }
        catch (JsonException) { }

        return new JobRecord { Error = "The job's record cannot be read: another program wrote its key." };
    }

    public byte[] ToBytes() => JsonSerializer.SerializeToUtf8Bytes(this, JobJson.Default.JobRecord);

    public JobRecord Begun(string worker) =>
        this with
        {
            State = JobState.Running,
            Attempts = Attempts + 1,
            DueAt = null,
            Worker = worker,
        };

    /// <summary>The worker of the last attempt has died.</summary>
    public JobRecord Orphaned(DateTimeOffset now) =>
        this with
        {
            State = JobState.Waiting,
            Deaths = Deaths + 1,
            Failures = FailuresWith("The worker died, or lost its lease.", now),
        };

    /// <summary>The worker has reported this, so the row of deaths ends.</summary>
    public JobRecord AttemptFailed(string error, DateTimeOffset now) =>
        Failed(error) with
        {
            Deaths = 0,
            Failures = FailuresWith(error, now),
        };

    public JobRecord TakenOver() => this with { Takeovers = Takeovers + 1 };

    /// <summary>The attempt does not count.</summary>
    public JobRecord GivenBack() => this with { State = JobState.Waiting, Attempts = Attempts - 1 };

    public JobRecord WaitingUntil(DateTimeOffset? due) => this with { State = JobState.Waiting, DueAt = due };

    public JobRecord Failed(string error) => this with { Error = Cut(error, LongestError) };

    public JobRecord Ended(JobState state, DateTimeOffset now) =>
        this with
        {
            State = state,
            DueAt = null,
            EndedAt = now,
        };

    public JobRecord Revived() =>
        this with
        {
            State = JobState.Waiting,
            Attempts = 0,
            Deaths = 0,
            MaxAttempts = Math.Max(1, MaxAttempts),
            EndedAt = null,
            ExpiresAt = null,
        };

    public JobInfo ToInfo(string queue, string id, JobState state) =>
        new(queue, id, state)
        {
            Priority = Priority,
            Attempts = Attempts,
            MaxAttempts = MaxAttempts,
            Takeovers = Takeovers,
            CreatedAt = CreatedAt,
            DueAt = DueAt,
            EndedAt = EndedAt,
            Worker = Worker,
            Error = Error,
            Kind = Kind,
            ConcurrencyKey = ConcurrencyKey,
            Graph = IsStep ? JobKeys.GraphOf(id) : null,
            IsGraph = IsGraph,
            After = After ?? [],
            Failures = Failures is null ? [] : [.. LastFailures(FailuresKept)],
        };

    private static string Cut(string text, int most) => text.Length <= most ? text : text[..most];

    private static string FirstLine(string? text) =>
        Cut((text ?? "").TrimStart(), LongestInFailure).Split('\r', '\n')[0];

    private JobFailure[] FailuresWith(string error, DateTimeOffset now) =>
        [.. LastFailures(FailuresKept - 1), new(Attempts, now, FirstLine(Worker), FirstLine(error))];

    /// <summary>Another program may have written the record, with nulls and without bounds.</summary>
    private IEnumerable<JobFailure> LastFailures(int count) =>
        (Failures ?? [])
            .OfType<JobFailure>()
            .TakeLast(count)
            .Select(one => one with { Worker = FirstLine(one.Worker), Error = FirstLine(one.Error) });
}
