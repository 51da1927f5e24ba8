namespace Loom.Jobs;

// How a job keeps track of work whose outcome is unknown (rule J17), and of steps that it has left unfinished (rule J18).
internal sealed partial record JobRecord
{
    public const string OnlyAttemptLost = "The only attempt of the job was interrupted.";

    /// <summary>
    /// The error of an undo whose outcome is unknown. Stored errors are searched for it (<see cref="IsUndoInDoubt"/>),
    /// so its words are part of the stored format, and must not change.
    /// </summary>
    public const string LastAttemptLost =
        "The last attempt that its MaxAttempts allow was interrupted, so it may or may not have done its work.";

    public const string HandlerUnfinished = "The handler has begun, and has not finished.";

    /// <summary>Names all steps that this run or an earlier one has left unfinished, or null if there are none.</summary>
    public string? Report => UnfinishedEarlier is null ? Unfinished : $"{UnfinishedEarlier} {Unfinished}".TrimEnd();

    /// <summary>Whether the job has left work half done, so that a person must look at it.</summary>
    public bool IsHalfDone => AwaitsUndo || Report is not null;

    /// <summary>
    /// Whether this claimed job may start only once, and is not known to be a workflow. A workflow may be replayed any
    /// number of times, because each of its steps sees to that limit itself.
    /// </summary>
    public bool IsHandlerAtMostOnce => this is { MaxAttempts: 1, HasSteps: false, ClaimedVersion: 0 };

    /// <summary>Whether the job is parked for an unknown outcome, so that no worker may claim it.</summary>
    public bool IsInDoubt => IsParked && InDoubt is not null;

    /// <summary>
    /// Whether the failed undo of this job, or of a child, has an unknown outcome. The error of a child reaches its
    /// parent only as text.
    /// </summary>
    public bool IsUndoInDoubt => UndoError?.Contains(LastAttemptLost, StringComparison.Ordinal) == true;

    /// <summary>Returns the record of a job that is parked until the outcome of its work is known.</summary>
    /// <param name="work">The value for <see cref="InDoubt"/>.</param>
    /// <param name="cause">A sentence that says what has happened.</param>
    public JobRecord InDoubtAbout(string work, string cause) =>
        this with
        {
            State = JobState.Waiting,
            DueAt = null,
            Suspects = null,
            InDoubt = work,
            Verdict = JobVerdict.None,
            Unread =
                $"{Cut(cause, MaxErrorLength / 2)} It may or may not have done its work, so Loom neither runs it again nor undoes it. Check the other system. If the work was done, confirm the job, and otherwise retry or cancel it.",
        };

    /// <summary>
    /// Returns the record of a running job whose handler may have begun, must not run again, and has no known outcome.
    /// The job is parked, even if it has passed its deadline or its parent has stopped it. If a caller has cancelled
    /// it, it ends with a report.
    /// </summary>
    /// <param name="cause">A sentence that says what has happened.</param>
    public JobRecord HandlerInterrupted(string cause) =>
        IsCancelledByCaller
            ? this with
            {
                State = JobState.Waiting,
                InDoubt = Handler,
                Unfinished = HandlerUnfinished,
            }
            : Unstopped().InDoubtAbout(Handler, cause);

    /// <summary>Returns the record of a plain job without the stop that has reached it while its handler ran.</summary>
    public JobRecord Unstopped() =>
        EndsAs is null ? this : this with { EndsAs = null, IsStoppedByParent = false, Error = null };

    /// <summary>
    /// Returns the record of a job that a caller has cancelled, which ends any wait for a person's decision.
    /// </summary>
    /// <param name="error">The error to show if the job was not stopped before, or null to keep its own.</param>
    public JobRecord CancelledByCaller(string? error = null)
    {
        JobRecord cancelled = Stopping(JobState.Cancelled, error) with { IsCancelledByCaller = true };
        return IsInDoubt ? cancelled with { Unread = null } : cancelled;
    }

    /// <summary>Returns the record of a job in doubt that a worker may claim, to act on a person's decision.</summary>
    public JobRecord Decided(JobVerdict verdict) => this with { Verdict = verdict, Unread = null, Attempts = 0 };

    /// <summary>Returns the record with no trace of a doubt. A job that was parked for one is no longer parked.</summary>
    public JobRecord WithoutDoubt() =>
        InDoubt is null
            ? this
            : this with
            {
                InDoubt = null,
                Verdict = JobVerdict.None,
                Unread = null,
                Result = default,
            };

    /// <summary>
    /// Returns the record of a waiting job after a worker that had lost it has recorded the end of a step.
    /// </summary>
    public JobRecord WithLateStep(string key, DateTimeOffset now) =>
        (InDoubt == key ? WithoutDoubt() : this).Woken(now) with
        {
            HasSteps = true,
        };

    /// <summary>
    /// Returns the record of a job that follows <paramref name="earlier"/> under its id, and keeps its report.
    /// </summary>
    public JobRecord WithReportOf(JobRecord earlier) =>
        earlier.Report is { } report ? this with { UnfinishedEarlier = Cut(report), Unfinished = null } : this;
}
