namespace Loom.Jobs;

/// <summary>
/// One step, wait or child that a workflow has called. It is the counterpart in memory of a <see cref="StepRecord"/>,
/// and has what cannot be stored: the functions to run, and the task that the workflow awaits.
/// </summary>
/// <remarks>
/// Only <see cref="Replay"/> completes that task. If the job leaves its worker first, the task never completes, so no
/// <c>catch</c> and no <c>finally</c> of the workflow runs (rule J12).
/// </remarks>
internal sealed class StepCall(JobStepKind kind, string name)
{
    public JobStepKind Kind => kind;

    public string Name => name;

    public string Key { get; } = StepRecord.KeyOf(kind, name);

    public string Subject => StepRecord.SubjectOf(kind, name);

    /// <summary>
    /// The execution context of the call. The step runs in it, so that it has the log scopes of its caller.
    /// </summary>
    public ExecutionContext? Context { get; } = ExecutionContext.Capture();

    public StepOptions Options { get; init; } = StepOptions.Default;

    /// <summary>The length of a delay, or the timeout of a wait for a signal.</summary>
    public TimeSpan Delay { get; set; }

    /// <summary>The signals that a call of the kind Signal waits for. A handler ignores the key.</summary>
    public SignalAddress Address { get; init; }

    /// <summary>Runs the step's function, and returns a function that serializes its result.</summary>
    public Func<CancellationToken, Task<Func<byte[]>>>? Run { get; init; }

    /// <summary>The input that the workflow has given to the step, or null if it has given none.</summary>
    public StepInput? Input { get; init; }

    public Func<object?, CancellationToken, Task>? Undo { get; init; }

    /// <summary>Whether the undo takes the step's result, and so can run only for a step that has finished.</summary>
    public bool UndoNeedsResult { get; init; }

    public (string Queue, NewJob Job) Child { get; init; }

    /// <summary>Whether the workflow gets a value from this call.</summary>
    public bool HasResult { get; set; }

    /// <summary>Deserializes a stored result to the type that the workflow expects.</summary>
    public Func<ReadOnlyMemory<byte>, object?> Read { get; set; } = null!;

    /// <summary>
    /// Completes the call's task with a value, or with an exception if that is not null. A null value stands for the
    /// default of the result's type.
    /// </summary>
    public Action<object?, Exception?> End { get; set; } = null!;

    /// <summary>The position of this call among all calls of the workflow, from 1.</summary>
    public int Number { get; set; }

    /// <inheritdoc cref="StepRecord.After"/>
    public StepOrder After { get; set; }

    /// <inheritdoc cref="StepRecord.WorkflowTime"/>
    public DateTimeOffset WorkflowTime { get; set; }

    /// <summary>
    /// Whether the result or failure of this step, wait or child is known, whether or not the workflow has received it
    /// yet.
    /// </summary>
    public bool HasEnded { get; set; }

    /// <summary>
    /// Whether this step is running, or the journal entry of this step, wait or child is being
    /// written.
    /// </summary>
    public bool IsBusy { get; set; }

    /// <summary>
    /// When the worker must next do something for this step, wait or child (<see cref="StepWork"/>), or null if it
    /// waits for no time.
    /// </summary>
    public DateTimeOffset? DueAt { get; set; }

    /// <summary>
    /// The position that is reserved for this call's result in the order in which the workflow receives results. It is
    /// null unless that result is being written to the journal.
    /// </summary>
    public StepOrder? Writing { get; set; }

    /// <summary>Whether this step is due, and waits for its turn to run.</summary>
    public bool IsQueued { get; set; }

    /// <summary>Cancels the token of this step's running attempt. It is null while no attempt runs.</summary>
    public CancellationTokenSource? Interruption { get; set; }

    /// <summary>Whether the running attempt is being interrupted because its branch or its job was stopped.</summary>
    public bool IsInterrupted { get; set; }

    /// <summary>The branch of the workflow that has made this call.</summary>
    public Branch Branch { get; set; } = null!;

    /// <summary>Whether the workflow is still to receive the result of this call.</summary>
    public bool IsOpen { get; set; }

    /// <summary>Whether the workflow has given this call up, for example because its branch has lost a race.</summary>
    public bool IsWithdrawn { get; set; }

    /// <summary>Whether this wait for a signal is made for a handler, so that no code of the workflow awaits it.</summary>
    public bool IsHandler { get; init; }

    /// <summary>What a call of the kind Condition waits for. Its entry in the journal is only its timeout.</summary>
    public Func<bool>? Condition { get; init; }

    /// <summary>The calls that a call of the kind Stop must stop and undo.</summary>
    public List<StepCall>? Targets { get; init; }

    /// <summary>Why this clean-up, undo or child cannot end without a person, or null if it can.</summary>
    public string? Problem { get; set; }

    /// <summary>The key of the entry that records <see cref="Problem"/>. A child needs one beside its own.</summary>
    public string ReportKey => IsBookkeeping ? Key : StepRecord.KeyOf(JobStepKind.CleanUp, name);

    /// <summary>For a failed clean-up, the entry whose failure has ended it, or null if it has thrown by itself.</summary>
    public StepRecord? FailedEntry { get; init; }

    /// <summary>For a failed clean-up, the branch in which it has run.</summary>
    public Branch? FailedBranch { get; init; }

    /// <summary>Whether this is a step or a child, and not only a wait.</summary>
    public bool HasEffects => kind is JobStepKind.Step or JobStepKind.Child;

    /// <inheritdoc cref="StepRecord.IsBookkeeping"/>
    public bool IsBookkeeping => StepRecord.IsBookkeepingKind(kind);

    /// <summary>Whether this call continues when its job is cancelled.</summary>
    public bool OutlastsCancel => IsBookkeeping || Branch.IsInCleanUp;

    /// <summary>
    /// Returns how many attempts this step may have if interrupted ones count too, or null if they do not. Each attempt
    /// of such a step is recorded before it runs.
    /// </summary>
    public int? CountedAttempts(JobRecord job) => Options.MaxAttempts ?? (job.MaxAttempts == 1 ? 1 : null);

    /// <summary>
    /// Takes the input with which an earlier run has begun this step, if its undo is still owed. Further attempts and the
    /// undo then work on the same thing, whatever this run has passed.
    /// </summary>
    public void KeepInputOf(StepRecord recorded)
    {
        if (Input is not null && recorded is { HasInput: true, AwaitsUndo: true })
        {
            Input.Bytes = recorded.Input;
        }
    }

    public StepRecord NewEntry(int version, DateTimeOffset startedAt) =>
        new()
        {
            Key = Key,
            Kind = kind,
            Name = name,
            StartedAt = startedAt,
            After = After,
            WorkflowTime = WorkflowTime,
            Version = version,
        };
}

/// <summary>The result type of a call that has no result. Its only value is null.</summary>
internal abstract class NoResult;
