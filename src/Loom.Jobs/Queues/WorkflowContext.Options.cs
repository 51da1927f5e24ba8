using System.Runtime.CompilerServices;

namespace Loom.Jobs;

// Steps whose options follow their function directly, where the other overloads have the undo.
public sealed partial class WorkflowContext
{
    /// <summary>Runs a function as a durable step that has options and no undo.</summary>
    [OverloadResolutionPriority(-6)]
    public Task<T> StepAsync<T>(string name, Func<CancellationToken, Task<T>> run, StepOptions options) =>
        AddStep(name, run, undo: null, undoNeedsResult: false, options);

    /// <summary>Runs a function as a durable step that has options and no undo.</summary>
    [OverloadResolutionPriority(-6)]
    public Task StepAsync(string name, Func<CancellationToken, Task> run, StepOptions options) =>
        StepAsync(name, run, undo: null, options);

    /// <summary>Runs a function as a durable step that has options and no undo.</summary>
    [OverloadResolutionPriority(-6)]
    public Task<T> StepAsync<TInput, T>(
        string name,
        TInput input,
        Func<TInput, CancellationToken, Task<T>> run,
        StepOptions options
    ) => AddStepWithInput(name, input, run, undo: null, undoNeedsResult: false, options);

    /// <summary>Runs a function as a durable step that has options and no undo.</summary>
    [OverloadResolutionPriority(-6)]
    public Task StepAsync<TInput>(
        string name,
        TInput input,
        Func<TInput, CancellationToken, Task> run,
        StepOptions options
    ) => StepAsync(name, input, run, undo: null, options);
}
