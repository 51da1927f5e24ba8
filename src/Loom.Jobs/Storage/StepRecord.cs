namespace Loom.Jobs;

/// <summary>One entry of a job's journal, under <c>steps/KIND/NAME</c>. Only its reader sets a property in place.</summary>
internal sealed record StepRecord
{
    /// <summary>The name of the entry that says where the workflow has got the cancel.</summary>
    public const string CancelName = "job";

    public static readonly string CancelKey = KeyOf(JobStepKind.Cancel, CancelName);

    // These three come from the key.
    public JobStepKind Kind { get; set; }

    public string Name { get; set; } = "";

    /// <summary>0: it is not stored yet.</summary>
    public long ModRevision { get; set; }

    /// <summary>Waiting, Done or Dead.</summary>
    public JobState State { get; set; }

    public JobUndoState Undo { get; set; }

    /// <summary>Its place among the ends that the handler gets (J12).</summary>
    public StepOrder Order { get; set; }

    /// <summary>The last end that the handler had got when it made this call. Default: none.</summary>
    public StepOrder After { get; set; }

    /// <summary>The round of the job in which it was written.</summary>
    public int Round { get; set; }

    public int Attempts { get; set; }

    public int UndoAttempts { get; set; }

    public DateTimeOffset StartedAt { get; set; }

    public DateTimeOffset? EndedAt { get; set; }

    public DateTimeOffset? DueAt { get; set; }

    public DateTimeOffset? UndoneAt { get; set; }

    public string? Worker { get; set; }

    public string? Error { get; set; }

    /// <summary>The names of the exception types behind the error, with spaces between.</summary>
    public string? Causes { get; set; }

    public ReadOnlyMemory<byte> Result { get; set; }

    /// <summary>
    /// Whether it has a result that only its undo gets. Its function has returned, but its own writes have failed. Or it has
    /// run again after its job was stopped.
    /// </summary>
    public bool HasLateResult { get; set; }

    /// <summary>What the step, or else its undo, has saved for its next attempt.</summary>
    public ReadOnlyMemory<byte> Progress { get; set; }

    /// <summary>The version of the workflow that first made this call.</summary>
    public int Version { get; set; }

    /// <summary>The version of the workflow that has last written this entry, for example with another timeout.</summary>
    public int WrittenBy { get; set; }

    /// <summary>The time that the workflow saw when it made this call.</summary>
    public DateTimeOffset WorkflowTime { get; set; }

    public string? Queue { get; set; }

    /// <summary>The record with which the child was enqueued. So an undo needs no handler of the parent.</summary>
    public ReadOnlyMemory<byte> Child { get; set; }

    public int ChildRound { get; set; }

    public bool ChildHasSteps { get; set; }

    /// <summary>The revision of the journal when the child was enqueued. An older outcome is that of an earlier run.</summary>
    public long Begun { get; set; }

    /// <summary>As <see cref="Begun"/>, but an undo does not change it.</summary>
    public long CalledAt { get; set; }

    /// <summary>Whether the stop of an ancestor has ended this child. That is no failure of the child.</summary>
    public bool IsCancelled { get; set; }

    public string Key => KeyOf(Kind, Name);

    /// <summary>The handler gets its result, or its failure.</summary>
    public bool HasEnded => State == JobState.Done || (State == JobState.Dead && !IsCancelled);

    public bool IsOpenChild => Kind == JobStepKind.Child && (State == JobState.Waiting || Undo == JobUndoState.Running);

    public bool AwaitsUndo => Undo is not (JobUndoState.None or JobUndoState.Done);

    /// <summary>Whether what this call has done may be gone, so that its job cannot go on from it.</summary>
    public bool HasBegunUndo =>
        Undo is not (JobUndoState.None or JobUndoState.Possible)
        && (Kind == JobStepKind.Step || State == JobState.Done);

    public string Subject => SubjectOf(Kind, Name);

    public static string SubjectOf(JobStepKind kind, string name) => $"{kind.ToString().ToLowerInvariant()} '{name}'";

    public static string KeyOf(JobStepKind kind, string name) => $"{kind}/{name}";

    /// <exception cref="LoomException">Corruption. Read as missing, the step would run twice.</exception>
    public static StepRecord Read(string key, KeyValue pair)
    {
        if (
            key.Split('/', 2) is not [var text, var name]
            || !Enum.TryParse(text, out JobStepKind kind)
            || Fields.Read<StepRecord>(pair.Value, Layout) is not { } step
        )
        {
            throw Lost(key);
        }

        (step.Kind, step.Name, step.ModRevision) = (kind, name, pair.ModRevision.Number);
        step.Order = step.Order == default ? new(step.ModRevision, 0) : step.Order;
        return step;
    }

    public static LoomException Lost(string key) =>
        new(
            LoomErrorCode.Corruption,
            $"The entry {key} of the job cannot be read. Another program wrote it, or its value is lost. Check what the job has done, and remove it."
        );

    public byte[] ToBytes() => Fields.Write(this, Layout);

    /// <summary>The record of a child that has ended, with all that it may have stored.</summary>
    public JobRecord ChildRecord() =>
        JobRecord.Read(Child) with
        {
            Round = ChildRound,
            HasSteps = ChildHasSteps,
            HasProgress = true,
        };

    /// <summary>The entry of a child that has ended, from the child's last record.</summary>
    public StepRecord With(JobRecord outcome, long revision)
    {
        string? error =
            outcome.State == JobState.Done ? null : outcome.UndoError ?? outcome.Error ?? "It was cancelled.";
        JobUndoState undo =
            outcome.EndsAs is not null ? JobUndoState.Failed
            : outcome.HasUndo ? JobUndoState.Possible
            : outcome.IsUndone || State != JobState.Waiting ? JobUndoState.Done
            : JobUndoState.None;
        StepRecord known = this with { Undo = undo, ChildRound = outcome.Round, ChildHasSteps = outcome.HasSteps };
        if (outcome.Restarts > 0 || outcome.Signals > 0)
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
                IsCancelled = error is not null && outcome.IsStoppedByParent,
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

    /// <summary>An undo or a retry of a child must find its signals, and replay its last run if it has continued as new.</summary>
    private JobRecord LastRunOf(JobRecord outcome)
    {
        JobRecord child = JobRecord.Read(Child) with { Signals = outcome.Signals, Restarts = outcome.Restarts };
        return outcome.Restarts == 0
            ? child
            : child with
            {
                Payload = outcome.Payload,
                HasPayload = outcome.HasPayload,
            };
    }

    /// <summary>A step that has begun, and waits for no time, runs while its job does. A wait ends with its job.</summary>
    private JobState StateIn(JobRecord job) =>
        State switch
        {
            JobState.Dead when IsCancelled => JobState.Cancelled,
            not JobState.Waiting => State,
            _ when job.State is JobState.Done or JobState.Cancelled => JobState.Cancelled,
            _ when job is { State: JobState.Running, EndsAs: null }
                    && this is { Kind: JobStepKind.Step, DueAt: null } => JobState.Running,
            _ => State,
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
    }
}

/// <summary>An end that the holder writes comes after all that it has read. One that another writes has its own revision.</summary>
/// <param name="Revision">Of the holder's last read of the journal, or of the other's write.</param>
/// <param name="Sequence">Counts the holder's writes, from 1.</param>
internal readonly record struct StepOrder(long Revision, int Sequence) : IComparable<StepOrder>
{
    public int CompareTo(StepOrder other) => (Revision, Sequence).CompareTo((other.Revision, other.Sequence));
}
