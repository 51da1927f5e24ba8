using System.Text.Json;

namespace Loom.Jobs;

// All the ways in which a job changes. Each method returns a new record and writes nothing. JobWrites.Move stores it.
internal sealed partial record JobRecord
{
    private const int MaxErrorLength = 2_000;

    // A record must stay small, because each claim writes all of it again, and each worker keeps it in memory.
    private const int MaxInlinePayloadBytes = 512;
    private const int FailuresKept = 10;
    private const int MaxShortTextLength = 200;

    // One death of a worker says nothing about its jobs. Only repeated deaths make a job suspect (rule J4).
    private const int DeathsBeforeSuspect = 2;
    private const int DeathsBeforeDead = 4;

    // A job that has made progress, or has run beside others, gets a higher limit, because its servers may die for other
    // reasons. Its wait doubles after each death, so by default these deaths take at least two hours.
    private const int DeathsWithOtherCausesBeforeDead = 10;

    // A job that freezes its process without killing it leaves no dead worker behind. So that it still ends, further
    // takeovers use up its attempts.
    private const int TakeoversWithoutAttempt = 10;

    /// <summary>
    /// How long before its due time a delayed job moves into the folder that workers watch, so that the move does not
    /// delay its start.
    /// </summary>
    private static readonly TimeSpan ReleaseLeadTime = TimeSpan.FromMinutes(1);

    /// <summary>Since when this waiting job could have run, or null if that is unknown.</summary>
    public DateTimeOffset? DueSince => DueAt ?? WokenAt ?? (Worker is null ? CreatedAt : null);

    /// <summary>Whether the job has not ended: it is waiting or running.</summary>
    public bool IsOpen => State is JobState.Waiting or JobState.Running;

    /// <summary>
    /// Whether the job may be what kills its workers, and so must not run beside another such job (rule J4).
    /// </summary>
    public bool IsSuspect => Suspects.AsSpan().Count(' ') + 1 >= DeathsBeforeSuspect;

    /// <summary>
    /// Whether the job is dead with steps that are not undone. Such a job must be kept, because it is the only record
    /// of what those steps have done.
    /// </summary>
    public bool AwaitsUndo => State == JobState.Dead && (HasUndo || EndsAs is not null);

    /// <summary>
    /// When a delayed or suspended job must move from <see cref="JobKeys.Later"/> to the ready jobs that workers
    /// watch, or null if only a signal or a child can wake it.
    /// </summary>
    public DateTimeOffset? ReleaseAt
    {
        get
        {
            if (DueAt == Never)
            {
                return null;
            }

            return IsReleasedOnTime ? DueAt : DueAt - ReleaseLeadTime;
        }
    }

    /// <summary>
    /// Whether the job becomes ready exactly at its due time, and not ahead of it. A suspended workflow does, so that
    /// it takes no memory in the workers. A delayed job with an order key does, because it must not join its order
    /// early.
    /// </summary>
    private bool IsReleasedOnTime => WaitsFor is not null || (OrderKey is not null && Turn == 0);

    public bool IsParked => State == JobState.Waiting && Unread is not null;

    /// <summary>The state that callers see, and by which they filter.</summary>
    public JobState ShownState => IsParked ? JobState.Parked : State;

    /// <summary>Whether a sender may append a signal to the job without changing its record.</summary>
    public bool IsMailboxOpen => HasMailbox && IsOpen && EndsAs is null;

    public static string Cut(string text, int maxLength = MaxErrorLength) =>
        text.Length <= maxLength ? text : text[..maxLength];

    /// <summary>
    /// Returns whether the job is not due soon, and so is stored under <see cref="JobKeys.Later"/>, which workers do
    /// not watch.
    /// </summary>
    /// <remarks>
    /// A job that has joined the jobs of its order key may move there only if it has run. It is then the first of them,
    /// and a mark can hold its place (rule J7).
    /// </remarks>
    public bool IsDueLater(DateTimeOffset now) =>
        State == JobState.Waiting
        && DueAt - now > (IsReleasedOnTime ? TimeSpan.Zero : 2 * ReleaseLeadTime)
        && this is not { OrderKey: not null, Turn: > 0, Worker: null };

    /// <summary>
    /// Returns the record with a small payload inside. For a large payload it only sets <see cref="HasPayload"/>, and
    /// the caller must write the payload's key.
    /// </summary>
    public JobRecord With(ReadOnlyMemory<byte> payload) =>
        payload.Length > MaxInlinePayloadBytes ? this with { HasPayload = true } : this with { Payload = payload };

    /// <summary>
    /// Returns the record of the job as a worker claims it. This counts an attempt, unless the job continues after a
    /// suspension, has passed its deadline, or runs only to be undone.
    /// </summary>
    public JobRecord Begun(string worker, long workerId, int slot, DateTimeOffset now, int version = 0)
    {
        JobRecord job = Overdue(now);
        return job with
        {
            State = JobState.Running,
            Attempts = Attempts + (job.WaitsFor is null && job.EndsAs is null ? 1 : 0),
            DueAt = null,
            WaitsFor = null,
            WokenAt = null,
            Unread = null,
            InDoubt = null,
            Verdict = JobVerdict.None,
            Result = default,
            ClaimedAt = now,
            Worker = worker,
            WorkerId = workerId,
            Slot = slot,
            ClaimedVersion = version,
        };
    }

    /// <summary>Returns the record of a running job that goes back to its queue without using an attempt.</summary>
    public JobRecord GivenBack() =>
        this with
        {
            State = JobState.Waiting,
            Attempts = Attempts - (EndsAs is null ? 1 : 0),
        };

    /// <summary>Returns the record of a workflow that leaves its worker to wait.</summary>
    /// <param name="what">What the workflow waits for, as text for people.</param>
    /// <param name="due">When the job must run again, or null if only a signal or a child wakes it.</param>
    public JobRecord Suspended(string what, DateTimeOffset? due) =>
        this with
        {
            State = JobState.Waiting,
            WaitsFor = Cut(what, MaxShortTextLength),
            DueAt = due ?? Never,
            Suspects = null,
        };

    /// <summary>
    /// Returns the record of a suspended job that is due now. Any other record is returned unchanged.
    /// </summary>
    public JobRecord Woken(DateTimeOffset now) =>
        WaitsFor is null || DueAt is null ? this : this with { DueAt = null, WokenAt = now };

    /// <summary>Returns the record of the job after an attempt has failed.</summary>
    /// <param name="error">Why the attempt has failed.</param>
    /// <param name="retryAt">When the next attempt may start, or null if the job has failed for good.</param>
    /// <param name="now">The cluster's date.</param>
    public JobRecord AttemptFailed(string error, DateTimeOffset? retryAt, DateTimeOffset now)
    {
        JobRecord failed = Noted(error, now) with { DueAt = retryAt, Error = Cut(error), Suspects = null };
        return retryAt is null ? failed.Stopping(JobState.Dead) : failed;
    }

    /// <summary>
    /// Returns the record of a running job whose worker has died. The more workers have died with the job in a row, the
    /// more carefully it is treated: it runs again at once, or after a wait as a suspect, or it is dead (rule J4).
    /// The lost run does not count as an attempt.
    /// </summary>
    /// <param name="suspects">The ids of the workers whose deaths count against the job, including this worker.</param>
    /// <param name="hasProgressed">Whether the job has saved a progress or recorded a step under this worker.</param>
    /// <param name="delay">
    /// The wait after repeated deaths. It lets a supervisor restart the dead server before the job can crash another
    /// one.
    /// </param>
    /// <param name="now">The cluster's date.</param>
    /// <param name="hadNeighbours">Whether the worker has held other jobs too.</param>
    public JobRecord Orphaned(
        string[] suspects,
        bool hasProgressed,
        TimeSpan delay,
        DateTimeOffset now,
        bool hadNeighbours = false
    )
    {
        string error = $"The worker {Worker} stopped answering during the last attempt.";

        // A running job is bound to die only at its deadline, or because its record is forged (rule J15).
        bool isForged = EndsAs == JobState.Dead && !(DeadlineAt <= now);
        if (IsHandlerAtMostOnce && !isForged)
        {
            return HandlerInterrupted(error) with { Takeovers = Takeovers + 1 };
        }

        bool isFree = EndsAs is null && (hasProgressed || Takeovers < TakeoversWithoutAttempt);
        JobRecord lost = Noted("The worker died, or lost its lease.", now) with
        {
            Suspects = string.Join(' ', suspects),
            Takeovers = Takeovers + 1,
            Attempts = isFree ? Math.Max(0, Attempts - 1) : Attempts,
        };
        bool mayHaveOtherCause = hasProgressed || hadNeighbours;
        bool killsWorkers = suspects.Length >= (mayHaveOtherCause ? DeathsWithOtherCausesBeforeDead : DeathsBeforeDead);
        if (EndsAs is not null && killsWorkers)
        {
            return lost.UndoFailed(error, now);
        }

        if (EndsAs is null && (killsWorkers || lost.Attempts >= MaxAttempts))
        {
            // A crash says nothing about the steps, so none is undone. A retry continues the job, and a cancel undoes
            // it.
            return HasSteps
                ? lost.Ended(JobState.Dead, now) with
                {
                    Error = error,
                    HasUndo = true,
                }
                : lost.Stopping(JobState.Dead, error);
        }

        TimeSpan pause = mayHaveOtherCause ? delay * Math.Pow(2, suspects.Length - DeathsBeforeSuspect) : delay;
        return lost.IsSuspect ? lost with { DueAt = now + pause, Error = lost.Error ?? error } : lost;
    }

    /// <summary>
    /// Returns the record with the failed attempt of a step noted as the job's own, so that the job shows the error
    /// while it waits for the retry.
    /// </summary>
    public JobRecord WithStepFailure(string error, DateTimeOffset now) => Noted(error, now) with { Error = Cut(error) };

    public JobRecord WithMailbox() => this with { HasMailbox = true, HasJournal = true };

    public JobRecord StoppedByParent() => Stopping(JobState.Cancelled) with { IsStoppedByParent = true };

    /// <summary>
    /// Returns the record of a job that a caller ends by force. If the job is running, storing this record ends its
    /// worker's claim.
    /// </summary>
    public JobRecord Terminated(JobTermination how, DateTimeOffset now)
    {
        JobRecord open = IsOpen ? this : Revived(now);
        return open.CancelledByCaller("A caller has ended the job by force.") with
        {
            State = JobState.Waiting,
            Termination = how > Termination ? how : Termination,
            Round = Round + 1,
            DueAt = null,
            Next = default,
            RetryRefusal =
                EndsAs is not null && HasSteps
                    ? "It was ended by force while it was being stopped, so an undo or a clean-up may have run."
                    : null,
        };
    }

    /// <summary>
    /// Returns the record of a job that makes no further progress, and ends in the given state once its steps are
    /// undone. If the job is already stopped, the first reason stays.
    /// </summary>
    public JobRecord Stopping(JobState end, string? error = null) =>
        EndsAs is not null
            ? this
            : this with
            {
                EndsAs = end,
                Unfinished = InDoubt == Handler && Verdict != JobVerdict.Repeat ? HandlerUnfinished : Unfinished,
                Error = error is null ? Error : Cut(error),
                DueAt = null,
                WaitsFor = null,
            };

    /// <summary>
    /// Returns the record of a job that is dead because an undo has failed. It keeps <see cref="EndsAs"/>, so that a
    /// retry repeats only the undo (rule J13).
    /// </summary>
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

    /// <summary>
    /// Returns the record of a child that has failed for good, with the types of its exception, which its parent needs
    /// for <see cref="StepFailedException.IsCausedBy"/>. Any other record is returned unchanged.
    /// </summary>
    public JobRecord CausedBy(Exception? cause) =>
        cause is null || ParentData is null || EndsAs is null
            ? this
            : this with
            {
                Causes = StepFailedException.CausesOf(cause),
            };

    /// <summary>
    /// Returns the record after the changes that need no handler. A job that has passed its deadline is stopped, and a
    /// stopped job that is waiting and has no steps to undo ends.
    /// </summary>
    public JobRecord Settled(DateTimeOffset now) =>
        Overdue(now) is var job && job is { State: JobState.Waiting, EndsAs: { } end, HasSteps: false }
            ? job.Ended(end, now)
            : job;

    /// <summary>Returns the job that waits to replace this one, or null if there is none.</summary>
    public JobRecord? Replacement() => Next.IsEmpty ? null : Read(Next).WithReportOf(this);

    /// <summary>
    /// Returns the job that replaces this one now. It returns null if there is none, or if the replacement must still
    /// wait, because this job is running, is in the middle of its steps, is in doubt, or needs an undo.
    /// </summary>
    public JobRecord? Successor() =>
        AwaitsUndo || State == JobState.Running || (IsOpen && (HasSteps || InDoubt is not null)) ? null : Replacement();

    /// <summary>
    /// Returns the record of an ended job that runs again, with all its attempts. If an undo has failed, the job stays
    /// stopped, and so repeats only that undo.
    /// </summary>
    public JobRecord Revived(DateTimeOffset now) =>
        this with
        {
            State = JobState.Waiting,
            Round = Round + 1,
            // The retry of a clean-up must not also retry the failure that it cleans up after.
            Revival = UndoError is null ? Round + 1 : Revival,
            Attempts = 0,
            Turn = 0,
            Suspects = null,
            Causes = null,
            RetryRefusal = null,
            IgnoresCleanUp = IgnoresCleanUp && UndoError is not null,
            UndoError = EndsAs is null ? null : UndoError,
            IsStoppedByParent = false,
            IsCancelledByCaller = IsCancelledByCaller && EndsAs is not null,
            Termination = EndsAs is null ? JobTermination.None : Termination,
            DueAt = null,
            WokenAt = now,
            DeadlineAt = DeadlineAt > now ? DeadlineAt : now + TimeAllowed,
            EndedAt = null,
            Unread = null,
            CheckChildrenAt = null,
            ExpiresAt = null,
        };

    /// <summary>
    /// Returns the record of an ended job that a caller has retried. Its unfinished steps run again, so they are
    /// reported anew if it ends with them once more. A handler that may run only once is first parked for a decision.
    /// </summary>
    /// <param name="now">The cluster's date.</param>
    /// <param name="ignoresCleanUp">The value for <see cref="IgnoresCleanUp"/>.</param>
    public JobRecord Retried(DateTimeOffset now, bool ignoresCleanUp)
    {
        JobRecord revived = Revived(now);
        if (InDoubt == Handler && Verdict == JobVerdict.None)
        {
            revived = revived.InDoubtAbout(Handler, OnlyAttemptLost);
        }

        return revived with
        {
            RetryRound = revived.Round,
            IgnoresCleanUp = revived.IgnoresCleanUp || ignoresCleanUp,
            Unfinished = UndoError is null ? null : Unfinished,
        };
    }

    /// <summary>
    /// Returns the record of a job that starts anew. Storing it deletes the job's journal and its
    /// progress.
    /// </summary>
    public JobRecord Restarted() =>
        this with
        {
            Restarts = Restarts + 1,
            LostVersion = 0,
            IsUndone = false,
            HasProgress = false,
            HasSteps = false,
            HasJournal = true,
        };

    /// <summary>
    /// Returns this new job as a restart of one that has ended. It takes over that job's key prefix for data, so it
    /// still knows the ids of the signals that were sent to that job.
    /// </summary>
    public JobRecord InPlaceOf(JobRecord ended) =>
        WithReportOf(ended) with
        {
            Nonce = ended.Nonce,
            Restarts = ended.Restarts + 1,
            CreatedAt = ended.CreatedAt,
            WokenAt = CreatedAt,
        };

    /// <summary>
    /// Returns what is kept of a done job while its id stays taken: its kind, its times and its attempts.
    /// </summary>
    public JobRecord OnlyId() =>
        new()
        {
            State = JobState.Done,
            IsOnlyId = true,
            Kind = Kind,
            Nonce = Nonce,
            Restarts = Restarts,
            CreatedAt = CreatedAt,
            EndedAt = EndedAt,
            Attempts = Attempts,
            MaxAttempts = MaxAttempts,
        };

    private static string FirstLine(string? text) =>
        Cut((text ?? "").TrimStart(), MaxShortTextLength).Split('\r', '\n')[0];

    /// <remarks>A job in doubt waits for its person, because the deadline would undo an order that may be paid.</remarks>
    private JobRecord Overdue(DateTimeOffset now) =>
        DeadlineAt <= now && IsOpen && InDoubt is null
            ? Stopping(JobState.Dead, $"The job has passed its deadline of {DeadlineAt:u}.")
            : this;

    /// <summary>
    /// Returns the job's record as waiting, with this error added to its list of failed attempts
    /// (<see cref="Failures"/>).
    /// </summary>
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
