using System.Runtime.CompilerServices;

namespace Loom.Jobs;

// Steps with an input. Their priorities are below those of the other steps, so that a function is never taken
// for an input.
public sealed partial class WorkflowContext
{
    /// <summary>
    /// Runs a function as a durable step, and stores its result. When Loom replays the workflow, a
    /// finished step returns its stored result and does not run again.
    /// </summary>
    /// <param name="name">Identifies the step in a replay. Each step of a job needs its own name.</param>
    /// <param name="input">
    /// What the step works on, such as a record. It is serialized at this call, and both functions get a copy of that.
    /// It is stored only if the step has an undo, and must then fit into one request together with the result. From its
    /// first attempt on, such a step keeps that input, even if a replay gives another.
    /// </param>
    /// <param name="run">
    /// The work. If it throws, it is retried with backoff. It also runs again if its worker dies before the result is
    /// stored, so give other systems <see cref="IdempotencyKey"/>.
    /// </param>
    /// <param name="undo">
    /// The compensation, for a job that fails or is cancelled, and for a step that a race or a fan-out interrupts.
    /// An undo that also takes the result runs only for a step that has finished. Any other runs for each step that has
    /// started.
    /// </param>
    /// <param name="options">The attempts and the timeout of the step.</param>
    /// <exception cref="StepFailedException">The last attempt has failed.</exception>
    /// <exception cref="JobCanceledException">The job was cancelled, or has passed its deadline.</exception>
    [OverloadResolutionPriority(-4)]
    public Task<T> StepAsync<TInput, T>(
        string name,
        TInput input,
        Func<TInput, CancellationToken, Task<T>> run,
        Func<TInput, CancellationToken, Task>? undo = null,
        StepOptions? options = null
    ) =>
        AddStepWithInput(
            name,
            input,
            run,
            undo is null ? null : (given, _, token) => undo(given, token),
            undoNeedsResult: false,
            options
        );

    /// <inheritdoc cref="StepAsync{TInput, T}(string, TInput, Func{TInput, CancellationToken, Task{T}}, Func{TInput, CancellationToken, Task}, StepOptions)"/>
    [OverloadResolutionPriority(-4)]
    public Task<T> StepAsync<TInput, T>(
        string name,
        TInput input,
        Func<TInput, CancellationToken, Task<T>> run,
        Func<TInput, T, CancellationToken, Task> undo,
        StepOptions? options = null
    )
    {
        ArgumentNullException.ThrowIfNull(undo);
        return AddStepWithInput(
            name,
            input,
            run,
            (given, result, token) => undo(given, (T)result!, token),
            undoNeedsResult: true,
            options
        );
    }

    /// <inheritdoc cref="StepAsync{TInput, T}(string, TInput, Func{TInput, CancellationToken, Task{T}}, Func{TInput, CancellationToken, Task}, StepOptions)"/>
    [OverloadResolutionPriority(-4)]
    public Task StepAsync<TInput>(
        string name,
        TInput input,
        Func<TInput, CancellationToken, Task> run,
        Func<TInput, CancellationToken, Task>? undo = null,
        StepOptions? options = null
    )
    {
        ArgumentNullException.ThrowIfNull(run);
        return StepAsync<TInput, NoResult?>(name, input, RunAsync, undo, options);

        async Task<NoResult?> RunAsync(TInput given, CancellationToken token)
        {
            await run(given, token).ConfigureAwait(false);
            return null;
        }
    }

    /// <inheritdoc cref="StepAsync{TInput, T}(string, TInput, Func{TInput, CancellationToken, Task{T}}, Func{TInput, CancellationToken, Task}, StepOptions)"/>
    [OverloadResolutionPriority(-5)]
    public Task<T> StepAsync<TInput, T>(
        string name,
        TInput input,
        Func<TInput, CancellationToken, ValueTask<T>> run,
        Func<TInput, CancellationToken, Task>? undo = null,
        StepOptions? options = null
    )
    {
        ArgumentNullException.ThrowIfNull(run);
        return StepAsync(name, input, (given, token) => run(given, token).AsTask(), undo, options);
    }

    /// <inheritdoc cref="StepAsync{TInput, T}(string, TInput, Func{TInput, CancellationToken, Task{T}}, Func{TInput, CancellationToken, Task}, StepOptions)"/>
    [OverloadResolutionPriority(-5)]
    public Task StepAsync<TInput>(
        string name,
        TInput input,
        Func<TInput, CancellationToken, ValueTask> run,
        Func<TInput, CancellationToken, Task>? undo = null,
        StepOptions? options = null
    )
    {
        ArgumentNullException.ThrowIfNull(run);
        return StepAsync(name, input, (given, token) => run(given, token).AsTask(), undo, options);
    }

    private Task<T> AddStepWithInput<TInput, T>(
        string name,
        TInput input,
        Func<TInput, CancellationToken, Task<T>> run,
        Func<TInput, object?, CancellationToken, Task>? undo,
        bool undoNeedsResult,
        StepOptions? options
    )
    {
        ArgumentNullException.ThrowIfNull(run);
        string subject = $"The input of the step '{name}'";
        StepInput recorded = new();

        // A finished step does not run again, so a replay need not serialize its input.
        StepRecord? entry = replay.Entries.Find(StepRecord.KeyOf(JobStepKind.Step, name));
        bool isHistory = entry is { State: JobState.Done } && (undo is null || entry.HasInput);
        try
        {
            recorded.Bytes = isHistory ? entry!.Input : JobValues.Write(input, Job.Json);
        }
        catch (NotSupportedException refusal)
        {
            replay.Stop(WorkflowFaults.NotStored(subject, JobValues.WhyNotStored(refusal)!));
        }

        return AddStep(
            name,
            token => run(Read(recorded.Bytes), token),
            undo is null ? null : (result, token) => undo(Read(recorded.Bytes), result, token),
            undoNeedsResult,
            options,
            recorded
        );

        TInput Read(ReadOnlyMemory<byte> bytes) => JobValues.Read<TInput>(subject, bytes, Job.Json);
    }
}
