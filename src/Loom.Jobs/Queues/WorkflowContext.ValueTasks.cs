using System.Runtime.CompilerServices;

namespace Loom.Jobs;

// Steps whose function or undo returns a ValueTask, as the reads of a store do. An async lambda fits all of these
// overloads, so their priorities send it to those that take a Task. The two overloads of one priority differ only in
// whether the step has a result, which the compiler decides by itself.
public sealed partial class WorkflowContext
{
    /// <inheritdoc cref="StepAsync{T}(string, Func{CancellationToken, Task{T}}, Func{T, CancellationToken, Task}, StepOptions)"/>
    [OverloadResolutionPriority(-1)]
    public Task<T> StepAsync<T>(
        string name,
        Func<CancellationToken, Task<T>> run,
        Func<T, CancellationToken, ValueTask>? undo,
        StepOptions? options = null
    ) => StepAsync(name, run, undo is null ? null : (result, token) => undo(result, token).AsTask(), options);

    /// <inheritdoc cref="StepAsync(string, Func{CancellationToken, Task}, Func{CancellationToken, Task}, StepOptions)"/>
    [OverloadResolutionPriority(-1)]
    public Task StepAsync(
        string name,
        Func<CancellationToken, Task> run,
        Func<CancellationToken, ValueTask>? undo,
        StepOptions? options = null
    ) => StepAsync(name, run, undo is null ? null : token => undo(token).AsTask(), options);

    /// <inheritdoc cref="StepAsync{T}(string, Func{CancellationToken, Task{T}}, Func{T, CancellationToken, Task}, StepOptions)"/>
    [OverloadResolutionPriority(-2)]
    public Task<T> StepAsync<T>(
        string name,
        Func<CancellationToken, ValueTask<T>> run,
        Func<T, CancellationToken, Task>? undo = null,
        StepOptions? options = null
    )
    {
        ArgumentNullException.ThrowIfNull(run);
        return StepAsync(name, token => run(token).AsTask(), undo, options);
    }

    /// <inheritdoc cref="StepAsync(string, Func{CancellationToken, Task}, Func{CancellationToken, Task}, StepOptions)"/>
    [OverloadResolutionPriority(-2)]
    public Task StepAsync(
        string name,
        Func<CancellationToken, ValueTask> run,
        Func<CancellationToken, Task>? undo = null,
        StepOptions? options = null
    )
    {
        ArgumentNullException.ThrowIfNull(run);
        return StepAsync(name, token => run(token).AsTask(), undo, options);
    }

    /// <inheritdoc cref="StepAsync{T}(string, Func{CancellationToken, Task{T}}, Func{T, CancellationToken, Task}, StepOptions)"/>
    [OverloadResolutionPriority(-3)]
    public Task<T> StepAsync<T>(
        string name,
        Func<CancellationToken, ValueTask<T>> run,
        Func<T, CancellationToken, ValueTask>? undo,
        StepOptions? options = null
    )
    {
        ArgumentNullException.ThrowIfNull(run);
        return StepAsync(
            name,
            token => run(token).AsTask(),
            undo is null ? null : (result, token) => undo(result, token).AsTask(),
            options
        );
    }

    /// <inheritdoc cref="StepAsync(string, Func{CancellationToken, Task}, Func{CancellationToken, Task}, StepOptions)"/>
    [OverloadResolutionPriority(-3)]
    public Task StepAsync(
        string name,
        Func<CancellationToken, ValueTask> run,
        Func<CancellationToken, ValueTask>? undo,
        StepOptions? options = null
    )
    {
        ArgumentNullException.ThrowIfNull(run);
        return StepAsync(
            name,
            token => run(token).AsTask(),
            undo is null ? null : token => undo(token).AsTask(),
            options
        );
    }
}
