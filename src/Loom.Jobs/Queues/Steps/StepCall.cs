namespace Loom.Jobs;

/// <summary>
/// One step, wait or child that a handler has asked for. Its task ends only by <see cref="StepCalls.TryDeliver"/>. If the
/// run is over before, the task never ends. So no <c>catch</c> and no <c>finally</c> of the handler runs (J12).
/// </summary>
internal sealed class StepCall(JobStepKind kind, string name)
{
    public JobStepKind Kind => kind;

    public string Name => name;

    public string Key { get; } = StepRecord.KeyOf(kind, name);

    /// <summary>So a step runs in the trace and the log scopes of its caller.</summary>
    public ExecutionContext? Context { get; } = ExecutionContext.Capture();

    public StepOptions Options { get; set; } = new();

    /// <summary>The length of a sleep, or the time limit of a signal.</summary>
    public TimeSpan Delay { get; init; }

    /// <summary>Runs the step, and returns a function that gives its result as bytes.</summary>
    public Func<CancellationToken, Task<Func<byte[]>>>? Run { get; init; }

    public Func<object?, CancellationToken, Task>? Undo { get; init; }

    /// <summary>Gives the value of a stored result.</summary>
    public Func<ReadOnlyMemory<byte>, object?> Read { get; set; } = null!;

    /// <summary>Ends its task, with a value or a failure. A null value gives the default.</summary>
    public Action<object?, Exception?> End { get; set; } = null!;

    public (string Queue, NewJob Job) Child { get; init; }

    /// <inheritdoc cref="StepRecord.After"/>
    public StepOrder After { get; set; }

    /// <summary>The place of an end that is being written for it.</summary>
    public StepOrder? Writing { get; set; }

    public StepRecord NewEntry(DateTimeOffset now) =>
        new()
        {
            Kind = kind,
            Name = name,
            StartedAt = now,
            After = After,
            MayFail = Options.MayFail,
        };
}
