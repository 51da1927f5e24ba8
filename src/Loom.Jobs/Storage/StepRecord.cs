namespace Loom.Jobs;

/// <summary>
/// One entry of a job's journal: a step, a wait, a child or the cancel, with its result and the state of its undo.
/// </summary>
/// <remarks>
/// It is stored under <c>steps/KIND/NAME</c> in the job's data. Treat it as immutable: a property is set in place only
/// on an entry that was just read, made or written.
/// </remarks>
internal sealed record StepRecord
{
    /// <summary>
    /// The name of the entry that records at which point the workflow has received the cancel of its job.
    /// </summary>
    public const string CancelName = "job";

    public static readonly string CancelKey = KeyOf(JobStepKind.Cancel, CancelName);

    // Kind, Name and ModRevision come from the key, and are not stored in the value.
    public JobStepKind Kind { get; set; }

    public string Name { get; set; } = "";

    /// <summary>The revision of the entry's last write, or 0 if it is not stored yet.</summary>
    public long ModRevision { get; set; }

    /// <summary>
    /// The state of the call: Waiting until it ends, and then Done or Dead. Cancelled means that the
    /// workflow has given the call up, or that a retry of the job has withdrawn its end.
    /// </summary>
    public JobState State { get; set; }

    public JobUndoState Undo { get; set; }

    /// <summary>
    /// The position at which the workflow receives this call's result or failure. Each replay delivers them in this
    /// order (rule J12).
    /// </summary>
    public StepOrder Order { get; set; }

    /// <summary>
    /// The position of the last result or failure that the workflow had received when it made this call. It is the
    /// default value if the workflow had received none.
    /// </summary>
    public StepOrder After { get; set; }

    /// <summary>
    /// How often the job had been retried, revived or terminated (<see cref="JobRecord.Round"/>) when this journal
    /// entry was last written.
    /// </summary>
    public int Round { get; set; }

    public int Attempts { get; set; }

    public int UndoAttempts { get; set; }

    public DateTimeOffset StartedAt { get; set; }

    public DateTimeOffset? EndedAt { get; set; }

    public DateTimeOffset? DueAt { get; set; }

    public DateTimeOffset? UndoneAt { get; set; }

    public string? Worker { get; set; }

    public string? Error { get; set; }

    /// <summary>The names of the exception types that caused the error, separated by spaces.</summary>
    public string? Causes { get; set; }

    public ReadOnlyMemory<byte> Result { get; set; }

    /// <summary>
    /// Whether <see cref="Result"/> is there only for the undo, and the workflow never receives it. That happens if the
    /// step's function has returned but its own writes have failed, or if the step has finished after its branch or
    /// its job was stopped.
    /// </summary>
    public bool HasLateResult { get; set; }

    /// <summary>The progress that the step, or else its undo, has saved for its next attempt.</summary>
    public ReadOnlyMemory<byte> Progress { get; set; }

    /// <summary>The version of the workflow that first made this call.</summary>
    public int Version { get; set; }

    /// <summary>
    /// The version of the workflow that last wrote this entry. A later version may rewrite it, for example with another
    /// timeout.
    /// </summary>
    public int WrittenBy { get; set; }

    /// <summary>The value of <c>job.UtcNow</c> when the workflow made this call.</summary>
    public DateTimeOffset WorkflowTime { get; set; }

    /// <summary>The queue of the child, or null if the entry is not a child.</summary>
    public string? Queue { get; set; }

    /// <summary>
    /// The serialized record with which the child was enqueued. With it, the child can be enqueued again for its undo
    /// without running the parent's code.
    /// </summary>
    public ReadOnlyMemory<byte> Child { get; set; }

    /// <summary>For a child whose own undo has failed, the state in which it ends after that undo.</summary>
    public JobState? ChildEndsAs { get; set; }

    public int ChildRound { get; set; }

    public bool ChildHasSteps { get; set; }

    /// <summary>
    /// For a child job, the revision up to which the parent's journal had been read when the child was last enqueued.
    /// An outcome of the child that is not newer comes from an earlier enqueue, and is ignored.
    /// </summary>
    public long Begun { get; set; }

    /// <summary>
    /// For a child job, the revision up to which the parent's journal had been read (<see cref="Begun"/>) when the
    /// child was last called or retried. Enqueueing the child for its undo does not change it.
    /// </summary>
    public long CalledAt { get; set; }

    /// <summary>
    /// Whether this child has ended because an ancestor was stopped, or because its clean-up awaits a person. The
    /// parent's workflow receives neither as a failure.
    /// </summary>
    public bool IsCancelled { get; set; }

    /// <summary>The input that the step's undo gets. It is empty if that was null, or the step has no undo.</summary>
    public ReadOnlyMemory<byte> Input { get; set; }

    /// <summary>Whether <see cref="Input"/> is stored.</summary>
    public bool HasInput { get; set; }

    /// <summary>
    /// How often this step was undone before it had finished, and then ran again. It is part of the idempotency keys,
    /// because the other system would otherwise answer the new run with the work that was undone.
    /// </summary>
    public int Reruns { get; set; }

    /// <summary>
    /// Whether the workflow has made this call in reaction to a failure that a retry has withdrawn since. A replay need
    /// not make it again, and if it does, it gets the recorded result.
    /// </summary>
    public bool IsLeftOver { get; set; }

    /// <summary>
    /// Whether this step was withdrawn while its attempt had no recorded end, or this plain child has ended in doubt. If
    /// it may run at most once, a retry of the job must not simply run it again.
    /// </summary>
    public bool WasInterrupted { get; set; }

    /// <summary>
    /// Whether the attempt that has begun last is the last that this step may have. It is stored because another version
    /// of the workflow may allow more.
    /// </summary>
    public bool IsLastAttempt { get; set; }

    /// <summary>For a child, its <see cref="JobRecord.RetryRefusal"/>.</summary>
    public string? RetryRefusal { get; set; }

    /// <summary>
    /// What a person must learn although this call may count as undone: the <see cref="JobRecord.Report"/> of a child, or
    /// that a step has ignored its token. It is null if there is nothing.
    /// </summary>
    public string? Unfinished { get; set; }

    /// <summary>
    /// The answers that <c>IsVersionAtLeast</c> had given when this entry was written, separated by spaces. For
    /// example, "-2 3" means false for version 2 and true for version 3.
    /// </summary>
    public string? VersionAnswers { get; set; }

    /// <summary>Whether Loom has made this call for a race, a fan-out or a clean-up, and not the workflow itself.</summary>
    public bool IsBookkeeping => IsBookkeepingKind(Kind);

    public string Key
    {
        get => field ??= KeyOf(Kind, Name);
        set;
    }

    /// <summary>Whether this step, wait or child has a result or a failure to deliver to the workflow.</summary>
    public bool HasEnded => State == JobState.Done || (State == JobState.Dead && !IsCancelled);

    /// <summary>Whether this is a stored step whose last attempt has begun, and has no recorded end.</summary>
    public bool IsInFlight =>
        this is { Kind: JobStepKind.Step, State: JobState.Waiting, DueAt: null, ModRevision: > 0 };

    /// <summary>Whether this is a child that has not ended, or is being undone.</summary>
    public bool IsOpenChild => Kind == JobStepKind.Child && (State == JobState.Waiting || Undo == JobUndoState.Running);

    /// <summary>Whether this child gives its parent no result until a caller retries or skips its clean-up or undo.</summary>
    public bool IsHeldChild => IsCancelled && Undo == JobUndoState.Failed;

    public bool AwaitsUndo => Undo is not (JobUndoState.None or JobUndoState.Done);

    /// <summary>
    /// Whether an undo keeps the job from going on: it has started for a result that the workflow has received, or it
    /// has not ended. A step that was undone before it had finished can simply run again.
    /// </summary>
    public bool HasBegunUndo =>
        this
            is { State: JobState.Done, Undo: not (JobUndoState.None or JobUndoState.Possible) }
                or {
                    Kind: JobStepKind.Step,
                    State: not JobState.Cancelled,
                    Undo: JobUndoState.Running or JobUndoState.Failed
                };

    /// <summary>The entry as messages name it, such as <c>step 'charge'</c>.</summary>
    public string Subject => SubjectOf(Kind, Name);

    public static string SubjectOf(JobStepKind kind, string name) => $"{kind.ToString().ToLowerInvariant()} '{name}'";

    public static bool IsBookkeepingKind(JobStepKind kind) => kind is JobStepKind.Stop or JobStepKind.CleanUp;

    public static string KeyOf(JobStepKind kind, string name) => $"{kind}/{name}";

    /// <summary>Deserializes the entry that is stored under a key of the journal.</summary>
    /// <exception cref="LoomException">
    /// Corruption: the entry cannot be read. It must not count as missing, because its step would then run twice.
    /// </exception>
    public static StepRecord Read(string key, ReadOnlyMemory<byte> value, long revision)
    {
        if (
            key.Split('/', 2) is not [var text, var name]
            || !Enum.TryParse(text, out JobStepKind kind)
            || Fields.Read<StepRecord>(value, Layout) is not { } step
        )
        {
            throw Lost(key);
        }

        step.Key = key;
        step.Kind = kind;
        step.Name = name;
        step.ModRevision = revision;
        if (step.Order == default)
        {
            step.Order = new(step.ModRevision, 0);
        }

        return step;
    }

    public static LoomException Lost(string key) =>
        new(
            LoomErrorCode.Corruption,
            $"The entry {key} of the job cannot be read. Another program wrote it, or its value is lost. Check what the job has done, and remove it."
        );

    public byte[] ToBytes() => Fields.Write(this, Layout);

    /// <summary>Returns the entry as withdrawn, so that no replay receives its result, its failure or its cancel.</summary>
    public StepRecord Withdrawn() =>
        this with
        {
            State = JobState.Cancelled,
            DueAt = null,
            WasInterrupted = WasInterrupted || IsInFlight,
        };

    /// <summary>
    /// Rebuilds the record of a child job that has ended from this journal entry of its parent, for a retry or an undo.
    /// The entry does not say whether the child has saved a progress, so the record assumes that it has.
    /// </summary>
    public JobRecord ChildRecord() =>
        JobRecord.Read(Child) with
        {
            Round = ChildRound,
            EndsAs = null,
            UndoError = null,
            SkipsUndoBefore = 0,
            HasSteps = ChildHasSteps,
            HasProgress = true,
            InDoubt = WasInterrupted ? JobRecord.Handler : null,
        };

    /// <summary>
    /// Returns this journal entry of a child job, updated from the final record that the child wrote at
    /// <paramref name="revision"/>. If the entry had already ended, that record is the outcome of the child's undo.
    /// </summary>
    public StepRecord With(JobRecord outcome, long revision)
    {
        string? error =
            outcome.State == JobState.Done ? null : outcome.UndoError ?? outcome.Error ?? "It was cancelled.";
        JobUndoState undo = outcome switch
        {
            { EndsAs: not null } or { UndoError: not null } => JobUndoState.Failed,
            { HasUndo: true } => JobUndoState.Possible,
            _ when outcome.IsUndone || State != JobState.Waiting => JobUndoState.Done,
            _ => JobUndoState.None,
        };
        StepRecord known = this with
        {
            Undo = undo,
            ChildRound = outcome.Round,
            ChildHasSteps = outcome.HasSteps,
            RetryRefusal = outcome.RetryRefusal,
            Unfinished = outcome.Report ?? (IsPlainAndUnfinished(outcome) ? JobRecord.HandlerUnfinished : Unfinished),
            WasInterrupted = outcome is { InDoubt: JobRecord.Handler, Verdict: not JobVerdict.Repeat },
        };
        if (outcome.Restarts > 0 || outcome.HasMailbox)
        {
            known.Child = LastRunOf(outcome).ToBytes();
        }

        return State != JobState.Waiting
            ? known with
            {
                UndoneAt = outcome.EndedAt,
                Error = outcome.UndoError ?? Error,
            }
            : known with
            {
                State = error is null ? JobState.Done : JobState.Dead,
                Order = new(revision, 0),
                EndedAt = outcome.EndedAt,
                Error = error,
                Causes = error is null ? null : outcome.Causes,
                Result = outcome.Result,
                IsCancelled = error is not null && (outcome.IsStoppedByParent || HoldsParent(outcome)),
                ChildEndsAs = outcome.EndsAs,
            };
    }

    public JobStep ToInfo(JobRecord job) =>
        new()
        {
            Name = Name,
            Kind = Kind,
            State = StateIn(job),
            Attempts = Attempts,
            StartedAt = StartedAt,
            EndedAt = EndedAt,
            DueAt = DueAt,
            Worker = Worker,
            Error = Error,
            Result = Result,
            ChildQueue = Queue,
            UndoState = Undo,
            UndoneAt = UndoneAt,
        };

    /// <summary>
    /// Returns the child's stored record, updated with its mailbox and, if it has restarted, its last payload.
    /// An undo or a retry needs these to find the child's signals, and to replay the last run of a child that has
    /// continued as new.
    /// </summary>
    private JobRecord LastRunOf(JobRecord outcome)
    {
        JobRecord child = JobRecord.Read(Child) with { HasMailbox = outcome.HasMailbox, Restarts = outcome.Restarts };
        return outcome.Restarts == 0
            ? child
            : child with
            {
                Payload = outcome.Payload,
                HasPayload = outcome.HasPayload,
            };
    }

    /// <summary>
    /// Returns the state to show for this entry. An open step that is not waiting for a retry is shown as running while
    /// its job runs. An open entry of a job that is done or cancelled is shown as cancelled.
    /// </summary>
    private JobState StateIn(JobRecord job) =>
        State switch
        {
            JobState.Dead when IsCancelled && !IsHeldChild => JobState.Cancelled,
            JobState.Cancelled when Kind == JobStepKind.Condition => JobState.Done,
            JobState.Waiting when IsBookkeeping => JobState.Dead,
            not JobState.Waiting => State,
            _ when job.State is JobState.Done or JobState.Cancelled => JobState.Cancelled,
            _ when job is { State: JobState.Running, EndsAs: null }
                    && this is { Kind: JobStepKind.Step, DueAt: null } => JobState.Running,
            _ => State,
        };

    /// <summary>
    /// Returns whether a child has died of a failed clean-up, or belongs to a clean-up and has died of a failed undo. Its
    /// parent then waits for a person as it would for a clean-up of its own.
    /// </summary>
    private static bool HoldsParent(JobRecord child) =>
        child.UndoError is not null && (child.EndsAs is null || child.StopKeys is null);

    /// <summary>
    /// Returns whether the handler of a plain child had begun when its parent stopped it. It is like a step.
    /// </summary>
    private static bool IsPlainAndUnfinished(JobRecord child) =>
        child
            is {
                State: JobState.Cancelled,
                IsStoppedByParent: true,
                HasSteps: false,
                ClaimedVersion: 0,
                Worker: not null
            };

    private static void Layout(ref Fields fields, StepRecord step)
    {
        step.State = (JobState)fields.Of((int)step.State);
        step.Undo = (JobUndoState)fields.Of((int)step.Undo);
        step.Order = new(fields.Of(step.Order.Revision), fields.Of(step.Order.Sequence));
        step.Round = fields.Of(step.Round);
        step.Attempts = fields.Of(step.Attempts);
        step.UndoAttempts = fields.Of(step.UndoAttempts);
        step.StartedAt = fields.Of(step.StartedAt) ?? default;
        step.EndedAt = fields.Of(step.EndedAt);
        step.DueAt = fields.Of(step.DueAt);
        step.UndoneAt = fields.Of(step.UndoneAt);
        step.Worker = fields.Of(step.Worker);
        step.Error = fields.Of(step.Error);
        step.Result = fields.Of(step.Result);
        step.HasLateResult = fields.Of(step.HasLateResult);
        step.Progress = fields.Of(step.Progress);
        step.Version = fields.Of(step.Version);
        step.WrittenBy = fields.Of(step.WrittenBy);
        step.Causes = fields.Of(step.Causes);
        step.WorkflowTime = fields.Of(step.WorkflowTime) ?? default;
        step.Queue = fields.Of(step.Queue);
        step.Child = fields.Of(step.Child);
        step.ChildRound = fields.Of(step.ChildRound);
        step.ChildHasSteps = fields.Of(step.ChildHasSteps);
        step.Begun = fields.Of(step.Begun);
        step.CalledAt = fields.Of(step.CalledAt);
        step.IsCancelled = fields.Of(step.IsCancelled);
        step.After = new(fields.Of(step.After.Revision), fields.Of(step.After.Sequence));
        step.Input = fields.Of(step.Input);
        step.HasInput = fields.Of(step.HasInput);
        step.ChildEndsAs = fields.Of((int)(step.ChildEndsAs ?? 0)) is not 0 and var end ? (JobState)end : null;
        step.IsLeftOver = fields.Of(step.IsLeftOver);
        step.WasInterrupted = fields.Of(step.WasInterrupted);
        step.IsLastAttempt = fields.Of(step.IsLastAttempt);
        step.Reruns = fields.Of(step.Reruns);
        step.RetryRefusal = fields.Of(step.RetryRefusal);
        step.Unfinished = fields.Of(step.Unfinished);
        step.VersionAnswers = fields.Of(step.VersionAnswers);
    }
}

/// <summary>
/// A position in the order in which a workflow receives the results and failures of its calls (rule J12).
/// </summary>
/// <remarks>
/// A result that another process writes, as a child does, has the revision of that write. A result that the job's own
/// worker writes comes after everything that this worker has read. So the worker knows the position before its write,
/// and can store it in the entry.
/// </remarks>
/// <param name="Revision">
/// The revision of the other process's write, or of the worker's last read of the journal.
/// </param>
/// <param name="Sequence">
/// Counts the results that the worker has written under its claim, from 1. It is 0 for a write of another process.
/// </param>
internal readonly record struct StepOrder(long Revision, int Sequence) : IComparable<StepOrder>
{
    public int CompareTo(StepOrder other) => (Revision, Sequence).CompareTo((other.Revision, other.Sequence));
}
