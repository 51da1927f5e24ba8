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

    public StepOptions Options { get; init; } = new();

    /// <summary>The length of a delay, or the timeout of a wait for a signal.</summary>
    public TimeSpan Delay { get; init; }

    /// <summary>The kind of signal that the call waits for, or null if it is not such a wait.</summary>
    public string? SignalKind { get; init; }

    /// <summary>Runs the step's function, and returns a function that serializes its result.</summary>
    public Func<CancellationToken, Task<Func<byte[]>>>? Run { get; init; }

    public Func<object?, CancellationToken, Task>? Undo { get; init; }

    /// <summary>Whether the undo takes the step's result, and so can run only for a step that has finished.</summary>
    public bool UndoNeedsResult { get; init; }

    public (string Queue, NewJob Job) Child { get; init; }

    /// <summary>Deserializes a stored result to the type that the workflow expects.</summary>
    public Func<ReadOnlyMemory<byte>, object?> Read { get; set; } = null!;

    /// <summary>The task that the workflow awaits for this step, wait or child.</summary>
    public Task Task { get; set; } = null!;

    /// <summary>
    /// Completes <see cref="Task"/> with a value, or with an exception if that is not null. A null value stands for the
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
    /// Whether this step is running or queued to run, or the journal entry of this step, wait or child is being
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

    /// <summary>Whether any code had awaited the call's task before its result was delivered.</summary>
    public bool WasAwaited { get; set; }

    /// <summary>
    /// If this is a wait for a signal, which code of the workflow awaits it and would receive the signal. While no code
    /// does, the wait takes no signal.
    /// </summary>
    public Receiver Receiver { get; set; } = Receiver.Workflow;

    public StepRecord NewEntry(int version, DateTimeOffset startedAt) =>
        new()
        {
            Kind = kind,
            Name = name,
            StartedAt = startedAt,
            After = After,
            WorkflowTime = WorkflowTime,
            Version = version,
        };
}
