namespace Loom.Jobs;

/// <summary>
/// One step, wait or child that a workflow has asked for. Only <see cref="Replay"/> ends its task. If the job leaves its
/// worker before, the task never ends, so no <c>catch</c> and no <c>finally</c> of the workflow runs (J12).
/// </summary>
internal sealed class StepCall(JobStepKind kind, string name)
{
    public JobStepKind Kind => kind;

    public string Name => name;

    public string Key { get; } = StepRecord.KeyOf(kind, name);

    public string Subject => StepRecord.SubjectOf(kind, name);

    /// <summary>With this, a step runs in the log scopes of its caller.</summary>
    public ExecutionContext? Context { get; } = ExecutionContext.Capture();

    public StepOptions Options { get; init; } = new();

    /// <summary>The length of a sleep, or the time limit of a wait for a signal.</summary>
    public TimeSpan Delay { get; init; }

    /// <summary>The kind of signal that it waits for.</summary>
    public string? SignalKind { get; init; }

    /// <summary>Runs the step, and returns a function that gives its result as bytes.</summary>
    public Func<CancellationToken, Task<Func<byte[]>>>? Run { get; init; }

    public Func<object?, CancellationToken, Task>? Undo { get; init; }

    /// <summary>Whether the undo takes the step's result, and so can run only for a step that has finished.</summary>
    public bool UndoNeedsResult { get; init; }

    public (string Queue, NewJob Job) Child { get; init; }

    /// <summary>Gives the value of a stored result.</summary>
    public Func<ReadOnlyMemory<byte>, object?> Read { get; set; } = null!;

    /// <summary>What the workflow awaits.</summary>
    public Task Task { get; set; } = null!;

    /// <summary>Ends its task, with a value or a failure. A null value gives the default.</summary>
    public Action<object?, Exception?> End { get; set; } = null!;

    /// <summary>Its position among all calls of the workflow.</summary>
    public int Number { get; set; }

    /// <inheritdoc cref="StepRecord.After"/>
    public StepOrder After { get; set; }

    /// <inheritdoc cref="StepRecord.WorkflowTime"/>
    public DateTimeOffset WorkflowTime { get; set; }

    /// <summary>Whether its end is known, and waits to be delivered or has been.</summary>
    public bool HasEnded { get; set; }

    /// <summary>Whether its step runs, or its entry is being written.</summary>
    public bool IsBusy { get; set; }

    /// <summary>When it must be looked at again.</summary>
    public DateTimeOffset? DueAt { get; set; }

    /// <summary>The place of an end that is being written for it.</summary>
    public StepOrder? Writing { get; set; }

    /// <summary>Whether the workflow has awaited its task at some time.</summary>
    public bool WasAwaited { get; set; }

    /// <summary>For a wait for a signal: who would get that. With no receiver it takes none, until it is awaited.</summary>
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
