namespace Loom.Jobs;

/// <summary>
/// One way in which a worker gives up its claim on a job, such as a completion, a failure or a suspension. It is a
/// function of the job's record, so that <see cref="HeldJob"/> can apply it again if another process has changed the
/// job.
/// </summary>
/// <param name="Outcome">The name of this end, which the metrics show as the tag <c>outcome</c>.</param>
/// <param name="Change">
/// Gets the job's newest record and the date, and returns the record to store. It may run several times.
/// </param>
internal sealed record RunEnd(string Outcome, Func<JobRecord, DateTimeOffset, JobRecord> Change)
{
    public const string Done = "done";
    public const string Waits = "waiting";
    public const string Continues = "continued";
    public const string Fails = "failed";
    public const string Postpones = "postponed";

    /// <summary>The outcome of a job's run that returns the job to its queue without using an attempt.</summary>
    public static RunEnd GivenBack { get; } = new("given_back", (job, _) => job.GivenBack());

    /// <summary>
    /// The outcome for a stopped job that has nothing more to undo. The job becomes dead or cancelled, as its
    /// <see cref="JobRecord.EndsAs"/> says.
    /// </summary>
    public static RunEnd Stopped { get; } =
        new("undone", (job, now) => job.Ended(job.EndsAs!.Value, now) with { HasUndo = false });

    /// <summary>
    /// The revision of the workflow's recorded steps on which it has based its decision to wait. If the job's record is
    /// newer, something has happened since, and the job is due again at once.
    /// </summary>
    public long Seen { get; init; } = long.MaxValue;

    /// <summary>
    /// Whether this outcome of a job's run says that the handler has finished its work. Such an outcome is refused if
    /// the job was stopped while it ran.
    /// </summary>
    public bool IsCompletion => Outcome is Done or Continues;

    /// <summary>
    /// Whether this outcome says what has become of the handler's work. It is stored even if the worker has lost the
    /// job, unless another worker has claimed it since (rule J17).
    /// </summary>
    public bool IsResult => Outcome is Done or Fails or Postpones;

    /// <summary>
    /// Gets the record of a job that has a mailbox, and returns a condition that fails if a signal has come which this
    /// outcome would lose. The outcome is then not written, and the workflow runs again.
    /// </summary>
    public Func<JobRecord, Compare?>? SignalGuard { get; init; }

    /// <summary>
    /// Adds the workflow's own writes to the transaction that stores this outcome of the job's run. It is null if there
    /// are none.
    /// </summary>
    public Func<LoomTransaction, Task>? Commit { get; init; }

    /// <summary>
    /// Gets the job's new record, and returns further writes for the transaction that stores this outcome of its run.
    /// </summary>
    public Func<JobRecord, Operation[]>? Writes { get; init; }

    /// <summary>
    /// Returns this outcome of a job's run with a further change of the job's record, which is applied after its own.
    /// </summary>
    public RunEnd Then(Func<JobRecord, DateTimeOffset, JobRecord> more) =>
        this with
        {
            Change = (job, now) => more(Change(job, now), now),
        };

    /// <summary>Returns this outcome with the report of the job's unfinished steps, if there is one.</summary>
    public RunEnd Reporting(string? unfinished) =>
        unfinished is null ? this : Then((job, _) => job with { Unfinished = JobRecord.Cut(unfinished) });

    /// <summary>Returns this outcome with the reason why a retry of the job is refused, which may be null.</summary>
    public RunEnd RefusingRetry(string? reason, bool isUndone) =>
        Then(
            (job, _) => job with { RetryRefusal = reason is null ? null : JobRecord.Cut(reason), IsUndone = isUndone }
        );

    /// <summary>
    /// Returns the outcome of a job's run for <c>ContinueAsNewAsync</c>, which starts the job again from the top with
    /// another payload.
    /// </summary>
    public static RunEnd Continued(JobKeys keys, ReadOnlyMemory<byte> payload) =>
        new(Continues, (job, now) =>
            (
                job.Restarted() with
                {
                    State = JobState.Waiting,
                    Attempts = 0,
                    Error = null,
                    WokenAt = now,
                    Payload = default,
                    HasPayload = false,
                }
            ).With(payload)
        )
        {
            Writes = job => [.. WritesOfContinued(keys, job, payload)],
        };

    /// <summary>
    /// Returns the outcome of a job's run that marks the job as done, and keeps it for the time
    /// <paramref name="kept"/>. A job with a journal of steps keeps that for its timeline, so it gets an expiry time,
    /// at which a worker deletes both. A shared lease deletes the record of any other job.
    /// </summary>
    public static RunEnd Completed(ReadOnlyMemory<byte> result, bool hasUndo, TimeSpan kept) => new(Done, (job, now) =>
        {
            // If a child has continued as new, its parent needs the last payload to replay the child for an undo.
            // And a test needs the payload to replay a journal.
            bool keepsPayload = job is { ParentData: not null, Restarts: > 0 } or { HasSteps: true };
            return job with
            {
                State = JobState.Done,
                EndedAt = now,
                Payload = keepsPayload ? job.Payload : default,
                HasPayload = keepsPayload && job.HasPayload,
                Result = result,
                HasUndo = hasUndo,
                Suspects = null,
                ExpiresAt = job.ParentData is null && (job.HasSteps || job.HasJournal) ? now + kept : null,
            };
        });

    /// <summary>
    /// Returns the outcome of a job's run that records a failed attempt, after which the job is retried or has failed
    /// for good.
    /// </summary>
    /// <param name="error">Why the attempt has failed.</param>
    /// <param name="retryAt">When the next attempt may start, or null if the job has failed for good.</param>
    public static RunEnd Failed(string error, DateTimeOffset? retryAt) =>
        new(Fails, (job, now) => job.AttemptFailed(error, retryAt, now));

    /// <summary>
    /// Returns the outcome of a run that has asked to run again later. It has not failed, so the job gets all its attempts
    /// again. Otherwise rare errors would add up, and end a job that polls for months.
    /// </summary>
    public static RunEnd Postponed(TimeSpan delay) =>
        new(Postpones, (job, now) => job.GivenBack() with { DueAt = now + delay, Attempts = 0, Suspects = null });

    /// <summary>
    /// Returns the outcome of a job's run that suspends its workflow until <paramref name="due"/>, or until a signal or
    /// a child wakes it. <paramref name="childDeadline"/> is the earliest deadline of its open children.
    /// </summary>
    public static RunEnd Waiting(string what, DateTimeOffset? due, long seen, DateTimeOffset? childDeadline = null) =>
        new(Waits, (job, now) => StrandedChildren.Watched(job.Suspended(what, due), childDeadline, now))
        {
            Seen = seen,
        };

    /// <summary>
    /// Returns the outcome for a job that this worker's code cannot run. The job is parked: it goes back to the queue
    /// without using an attempt, because another version of the application may be able to run it (rule J14).
    /// </summary>
    public static RunEnd Parked(string error) =>
        new("parked", (job, _) => job.GivenBack() with { Unread = JobRecord.Cut(error) });

    /// <inheritdoc cref="JobRecord.InDoubtAbout"/>
    public static RunEnd InDoubt(string work, string cause) => new("parked", (job, _) => job.InDoubtAbout(work, cause));

    /// <inheritdoc cref="JobRecord.HandlerInterrupted"/>
    public static RunEnd HandlerInterrupted(string cause = JobRecord.OnlyAttemptLost) =>
        new("parked", (job, _) => job.HandlerInterrupted(cause));

    /// <summary>
    /// Returns the outcome that marks a job as dead, and keeps it until a person retries or skips its failed undo or
    /// clean-up.
    /// </summary>
    public static RunEnd UndoFailed(string error) =>
        new("dead", (job, now) => job.UndoFailed(error, now) with { HasUndo = true });

    /// <summary>
    /// Returns the outcome of a job's run that marks the job as dead and undoes nothing, so that a retry can continue
    /// it once the cause is fixed. For a job that is being undone, it counts as a failed undo.
    /// </summary>
    public static RunEnd PutAside(string error, bool hasUndo) =>
        new("dead", (job, now) =>
            job.EndsAs is null
                ? job.Ended(JobState.Dead, now) with
                {
                    Error = JobRecord.Cut(error),
                    HasUndo = hasUndo,
                }
                : job.UndoFailed(error, now)
        );

    private static IEnumerable<Operation> WritesOfContinued(JobKeys keys, JobRecord job, ReadOnlyMemory<byte> payload)
    {
        // If another job waits to replace this one, it takes over now, and the new payload is not needed.
        if (job.HasPayload && job.Successor() is null)
        {
            yield return keys.DataOf(job).Put(JobWrites.Payload, payload);
        }

        // No retry goes back to before this point, so the signals that were read are no longer needed.
        if (job.HasMailbox)
        {
            yield return new DeleteOperation(keys.TakenSignalsOf(job).Part(job.Restarts - 1).All);
        }
    }
}
