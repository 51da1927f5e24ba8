using System.Text.Json;

namespace Loom.Jobs;

// All the ways in which a job changes. Each gives a new record, and JobWrites.Move stores it.
internal sealed partial record JobRecord
{
    private const int LongestError = 2_000;

    // Each claim writes the whole record again, and each worker keeps it in memory.
    private const int LongestInlinePayload = 512;
    private const int FailuresKept = 10;
    private const int LongestInFailure = 200;

    // A worker that dies once says nothing about its jobs (J4).
    private const int DeathsBeforeAlone = 2;
    private const int DeathsBeforeDead = 4;

    // Servers may die beside a long job for other reasons. Its pauses double, so these deaths take two hours.
    private const int DeathsWithProgressBeforeDead = 10;

    /// <summary>A delayed job goes to the workers so long before it is due, so the move does not delay it.</summary>
    private static readonly TimeSpan Lead = TimeSpan.FromMinutes(1);

    /// <summary>Since when a job that waits could have run. Null: unknown, as after a takeover.</summary>
    public DateTimeOffset? DueSince => DueAt ?? WokenAt ?? (Worker is null ? CreatedAt : null);

    public bool IsOpen => State is JobState.Waiting or JobState.Running;

    /// <summary>The job may be what kills its workers, so no other job shall run beside it.</summary>
    public bool RunsAlone => Suspects.AsSpan().Count(' ') + 1 >= DeathsBeforeAlone;

    /// <summary>To forget this job would leave what its steps have done.</summary>
    public bool AwaitsUndo => State == JobState.Dead && (HasUndo || EndsAs is not null);

    /// <summary>When a parked job goes to the workers. Null: never by time.</summary>
    public DateTimeOffset? ReleaseAt =>
        DueAt == Never ? null
        : IsReleasedOnTime ? DueAt
        : DueAt - Lead;

    /// <summary>A job that waits takes no memory, and one with an order key must not enter its order early.</summary>
    private bool IsReleasedOnTime => WaitsFor is not null || (OrderKey is not null && Turn == 0);

    public static string Cut(string text, int most = LongestError) => text.Length <= most ? text : text[..most];

    /// <summary>Of the jobs in an order, only one that has run may be parked. It is the first (J7).</summary>
    public bool IsParked(DateTimeOffset now) =>
        State == JobState.Waiting
        && DueAt - now > (IsReleasedOnTime ? TimeSpan.Zero : 2 * Lead)
        && this is not { OrderKey: not null, Turn: > 0, Worker: null };

    public JobRecord With(ReadOnlyMemory<byte> payload) =>
        payload.Length > LongestInlinePayload ? this with { HasPayload = true } : this with { Payload = payload };

    public JobRecord Begun(string worker, long workerId, int slot, DateTimeOffset now) =>
        Overdue(now) with
        {
            State = JobState.Running,
            Attempts = Attempts + (WaitsFor is null && EndsAs is null ? 1 : 0),
            DueAt = null,
            WaitsFor = null,
            WokenAt = null,
            Unread = null,
            ClaimedAt = now,
            Worker = worker,
            WorkerId = workerId,
            Slot = slot,
        };

    /// <summary>The attempt does not count.</summary>
    public JobRecord GivenBack() =>
        this with
        {
            State = JobState.Waiting,
            Attempts = Attempts - (EndsAs is null ? 1 : 0),
        };

    /// <param name="what">For people.</param>
    /// <param name="due">Null: until a signal or a child wakes the job.</param>
    public JobRecord Suspended(string what, DateTimeOffset? due) =>
        this with
        {
            State = JobState.Waiting,
            WaitsFor = Cut(what, LongestInFailure),
            DueAt = due ?? Never,
            Suspects = null,
        };

    public JobRecord Woken(DateTimeOffset now) =>
        WaitsFor is null || DueAt is null ? this : this with { DueAt = null, WokenAt = now };

    /// <param name="error">Why.</param>
    /// <param name="retryAt">Null: the job has failed for good.</param>
    /// <param name="now">The date.</param>
    public JobRecord AttemptFailed(string error, DateTimeOffset? retryAt, DateTimeOffset now)
    {
        JobRecord failed = Noted(error, now) with { DueAt = retryAt, Error = Cut(error), Suspects = null };
        return retryAt is null ? failed.Stopping(JobState.Dead) : failed;
    }

    /// <summary>The worker has died (J4).</summary>
    /// <param name="suspects">The workers that count against the job, with this one.</param>
    /// <param name="hasProgressed">Whether the job has recorded a progress or a step under that worker.</param>
    /// <param name="delay">Lets a supervisor bring the dead server back, before the job can end another one.</param>
    /// <param name="now">The date.</param>
    public JobRecord Orphaned(string[] suspects, bool hasProgressed, TimeSpan delay, DateTimeOffset now)
    {
        string error = $"The worker {Worker} stopped answering during the last attempt.";
        JobRecord lost = Noted("The worker died, or lost its lease.", now) with
        {
            Suspects = string.Join(' ', suspects),
            Takeovers = Takeovers + 1,
        };
        bool killsWorkers = suspects.Length >= (hasProgressed ? DeathsWithProgressBeforeDead : DeathsBeforeDead);
        if (EndsAs is not null && killsWorkers)
        {
            return lost.UndoFailed(error, now);
        }

        if (EndsAs is null && (killsWorkers || Attempts >= MaxAttempts))
        {
            // A crash says nothing about the steps, so it undoes none. A retry continues the job, and a cancel undoes it.
            return HasSteps
                ? lost.Ended(JobState.Dead, now) with
                {
                    Error = error,
                    HasUndo = true,
                }
                : lost.Stopping(JobState.Dead, error);
        }

        TimeSpan pause = hasProgressed ? delay * Math.Pow(2, suspects.Length - DeathsBeforeAlone) : delay;
        return lost.RunsAlone ? lost with { DueAt = now + pause, Error = lost.Error ?? error } : lost;
    }

    /// <summary>A job that waits shows the failure of its step as its own.</summary>
    public JobRecord WithStepFailure(string error, DateTimeOffset now) => Noted(error, now) with { Error = Cut(error) };

    public JobRecord StoppedByParent() => Stopping(JobState.Cancelled) with { IsStoppedByParent = true };

    /// <summary>The job is ended by force. If it runs, its worker loses it.</summary>
    public JobRecord Terminated(JobTermination how, DateTimeOffset now) =>
        (IsOpen ? this : Revived(now)).Stopping(JobState.Cancelled, "A caller has ended the job by force.") with
        {
            State = JobState.Waiting,
            Termination = how > Termination ? how : Termination,
            Round = Round + 1,
            DueAt = null,
            Next = default,
        };

    /// <summary>The job goes no further. The first reason stands.</summary>
    public JobRecord Stopping(JobState end, string? error = null) =>
        EndsAs is not null
            ? this
            : this with
            {
                EndsAs = end,
                Error = error is null ? Error : Cut(error),
                DueAt = null,
                WaitsFor = null,
            };

    public JobRecord UndoFailed(string error, DateTimeOffset now) =>
        Ended(JobState.Dead, now) with
        {
            EndsAs = EndsAs,
            UndoError = Cut(error),
        };

    public JobRecord Ended(JobState state, DateTimeOffset now) =>
        this with
        {
            State = state,
            DueAt = null,
            WaitsFor = null,
            EndsAs = null,
            UndoError = null,
            EndedAt = now,
        };

    /// <summary>Notes why a child has failed for good, for <see cref="StepFailedException.IsCausedBy"/> in its parent.</summary>
    public JobRecord CausedBy(Exception? cause) =>
        cause is null || ParentData is null || EndsAs is null
            ? this
            : this with
            {
                Causes = StepFailedException.CausesOf(cause),
            };

    /// <summary>What follows by itself: the deadline, and the end of a job that has no steps to undo.</summary>
    public JobRecord Settled(DateTimeOffset now) =>
        Overdue(now) is var job && job is { State: JobState.Waiting, EndsAs: { } end, HasSteps: false }
            ? job.Ended(end, now)
            : job;

    /// <summary>Null: no job waits to take this one's place.</summary>
    public JobRecord? Replacement() => Next.IsEmpty ? null : Read(Next);

    /// <summary>Null: no job takes this one's place now.</summary>
    public JobRecord? Successor() =>
        AwaitsUndo || State == JobState.Running || (IsOpen && HasSteps) ? null : Replacement();

    /// <summary>A job that has ended goes on. One whose undo has failed repeats only that.</summary>
    public JobRecord Revived(DateTimeOffset now) =>
        this with
        {
            State = JobState.Waiting,
            Round = Round + 1,
            Revival = Round + 1,
            Attempts = 0,
            Turn = 0,
            Suspects = null,
            Causes = null,
            IsStoppedByParent = false,
            Termination = EndsAs is null ? JobTermination.None : Termination,
            DueAt = null,
            WokenAt = now,
            DeadlineAt = DeadlineAt > now ? DeadlineAt : now + TimeAllowed,
            EndedAt = null,
            ExpiresAt = null,
        };

    /// <summary>The job begins anew. Storing this deletes its steps and its progress.</summary>
    public JobRecord Restarted() =>
        this with
        {
            Restarts = Restarts + 1,
            IsUndone = false,
            HasProgress = false,
            HasSteps = false,
            HasJournal = true,
        };

    /// <summary>This new job as the next run of one that has ended, so that it gets the ids of the signals in that job's data.</summary>
    public JobRecord InPlaceOf(JobRecord ended) =>
        this with
        {
            Nonce = ended.Nonce,
            Restarts = ended.Restarts + 1,
            Signals = ended.Signals,
        };

    private static string FirstLine(string? text) =>
        Cut((text ?? "").TrimStart(), LongestInFailure).Split('\r', '\n')[0];

    private JobRecord Overdue(DateTimeOffset now) =>
        DeadlineAt <= now && IsOpen
            ? Stopping(JobState.Dead, $"The job has passed its deadline of {DeadlineAt:u}.")
            : this;

    private JobRecord Noted(string error, DateTimeOffset now) =>
        this with
        {
            State = JobState.Waiting,
            Failures = JsonSerializer.SerializeToUtf8Bytes(
                [
                    .. ReadFailures().TakeLast(FailuresKept - 1),
                    new()
                    {
                        Attempt = Attempts,
                        EndedAt = now,
                        Worker = FirstLine(Worker),
                        Error = FirstLine(error),
                    },
                ],
                JobJson.Default.JobFailureArray
            ),
        };
}
