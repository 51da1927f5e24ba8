using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;

namespace Loom.Jobs;

/// <summary>One run of the function of a step or an undo, with its own time limit, scope of services and progress.</summary>
/// <param name="job">The claim.</param>
/// <param name="journal">Takes the entry that shows the attempt, and its progress.</param>
/// <param name="begun">The step's entry while the attempt runs.</param>
/// <param name="isUndo">Whether the function is the undo.</param>
[SuppressMessage(
    "Design",
    "CA1001",
    Justification = "Its semaphore has no handle, and a function that was abandoned may still use it."
)]
internal sealed class StepAttempt(JobContext job, Journal journal, StepRecord begun, bool isUndo)
{
    /// <summary>An attempt that runs longer gets an entry for the timeline. A shorter one without an undo stays one write.</summary>
    private static readonly TimeSpan ShownAfter = TimeSpan.FromMilliseconds(250);

    private static readonly AsyncLocal<StepAttempt?> Current = new();

    private readonly Lock gate = new();
    private readonly SemaphoreSlim writing = new(1);
    private AsyncServiceScope? scope;
    private bool isOver;

    public string Name => begun.Name;

    public bool IsUndo => isUndo;

    public required TimeSpan? Timeout { get; init; }

    /// <summary>The step's entry, with the last progress.</summary>
    public StepRecord Begun => begun;

    /// <summary>Whether it has saved a progress that differs from the one that it began with.</summary>
    public bool HasProgressed { get; private set; }

    /// <summary>Whether its function has ignored its token, and may still run.</summary>
    public bool WasAbandoned { get; private set; }

    /// <summary>The writes that the function has added to the record of its end.</summary>
    public Func<LoomTransaction, Task>? Commit { get; private set; }

    public IServiceProvider Services
    {
        get
        {
            IServiceProvider root = job.Services
                ?? throw new InvalidOperationException(
                    "This worker has no services. Register the workflow with AddJobHandler."
                );
            lock (gate)
            {
                scope ??= root.CreateAsyncScope();
                return scope.Value.ServiceProvider;
            }
        }
    }

    public HeldJob Held => job.Held;

    /// <summary>The attempt whose function is the caller, or null if the caller is in no step of this job.</summary>
    public static StepAttempt? Of(JobContext job) => Of(job.Held.Keys.Queue, job.Id);

    /// <inheritdoc cref="Of(JobContext)"/>
    public static StepAttempt? Of(string queue, string id) =>
        Current.Value is { } attempt && attempt.Held.Id == id && attempt.Held.Keys.Queue == queue ? attempt : null;

    /// <summary>Until the calling async method returns, its code is in no step. A worker may have been started inside one.</summary>
    public static void Leave() => Current.Value = null;

    public static void RequireOutside(JobContext job)
    {
        if (Of(job) is { } attempt)
        {
            throw new WorkflowFaultException(
                $"The step '{attempt.Name}' cannot take a step, wait or end its job. Nothing was written. Move the call into the workflow, or call a child."
            );
        }
    }

    public void Add(Func<LoomTransaction, Task> build)
    {
        lock (gate)
        {
            Func<LoomTransaction, Task>? earlier = Commit;
            Commit = async transaction =>
            {
                // It belongs to the step, and so has the step's idempotency key.
                Current.Value = this;
                await (earlier?.Invoke(transaction) ?? Task.CompletedTask).ConfigureAwait(false);
                await build(transaction).ConfigureAwait(false);
            };
        }
    }

    /// <summary>Stores a progress in the step's entry, together with the caller's own writes.</summary>
    public async Task SaveAsync(ReadOnlyMemory<byte> progress, Func<LoomTransaction, Task>? build)
    {
        await writing.WaitAsync().ConfigureAwait(false);
        try
        {
            if (isOver)
            {
                throw new InvalidOperationException(
                    $"The attempt of the step '{Name}' has ended. Nothing was written."
                );
            }

            StepRecord next = begun with { Progress = progress };
            await journal.WriteStepAsync(next, build).ConfigureAwait(false);
            HasProgressed |= !progress.Span.SequenceEqual(begun.Progress.Span);
            begun = next;
        }
        finally
        {
            writing.Release();
        }
    }

    /// <summary>Runs the function. Afterwards it can save no more progress.</summary>
    /// <param name="function">The user's code.</param>
    /// <param name="context">The ambient values of the call.</param>
    /// <param name="stop">Cancels the function's token, as its time limit does.</param>
    public async Task<T> RunAsync<T>(
        Func<CancellationToken, Task<T>> function,
        ExecutionContext? context,
        CancellationToken stop
    )
    {
        using CancellationTokenSource over = new(Timeout ?? System.Threading.Timeout.InfiniteTimeSpan, Held.Store.Time);
        using CancellationTokenSource ending = CancellationTokenSource.CreateLinkedTokenSource(stop, over.Token);
        CancellationToken token = ending.Token;

        // On another thread, because the function may block.
        Task<T> running = Task.Run(() => CallAsync(function, context, token), CancellationToken.None);
        try
        {
            await ShowIfSlowAsync(running, token).ConfigureAwait(false);
            await AwaitOrAbandonAsync(running, token).ConfigureAwait(false);
            return await running.ConfigureAwait(false);
        }
        catch (Exception exception) when (over.IsCancellationRequested)
        {
            throw new TimeoutException($"The attempt took longer than its time limit of {Timeout}.", exception);
        }
        finally
        {
            await writing.WaitAsync(CancellationToken.None).ConfigureAwait(false);
            isOver = true;
            writing.Release();
        }
    }

    /// <summary>Ends its scope of services. The writes that it has added may need them, so this comes after its record.</summary>
    public ValueTask DisposeScopeAsync() => scope?.DisposeAsync() ?? default;

    /// <summary>A method of its own, so that the attempt is current only in the user's code.</summary>
    private async Task<T> CallAsync<T>(
        Func<CancellationToken, Task<T>> function,
        ExecutionContext? context,
        CancellationToken token
    )
    {
        // A replay that was kept has made the call under an earlier claim, whose span has ended.
        Activity? claim = Activity.Current;
        if (context is not null)
        {
            ExecutionContext.Restore(context);
            Activity.Current = Activity.Current is { IsStopped: false } own ? own : claim;
        }

        Current.Value = this;
        return await function(token).ConfigureAwait(false);
    }

    private async Task ShowIfSlowAsync(Task running, CancellationToken token)
    {
        await running
            .WaitAsync(ShownAfter, Held.Store.Time, token)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        // Only once: a write counts as progress, and this step may be what kills its workers (J4).
        if (!running.IsCompleted && !journal.Shows(begun))
        {
            await writing.WaitAsync(CancellationToken.None).ConfigureAwait(false);

            // The write of the attempt's end meets the same fault, and acts on it.
            await journal.WriteStepAsync(begun, null).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            writing.Release();
        }
    }

    /// <summary>A function that ignores its token must not hold its job for ever. The job goes on without it.</summary>
    private async Task AwaitOrAbandonAsync(Task running, CancellationToken token)
    {
        await running.WaitAsync(token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await running
            .WaitAsync(Held.Worker.Options.DrainTimeout, CancellationToken.None)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!running.IsCompleted)
        {
            WasAbandoned = true;
            Held.Worker.Log.StepAbandoned(Name, Held.Id, Held.Keys.Queue);
            throw new OperationCanceledException($"The step '{Name}' ignores its token, and may still run.", token);
        }
    }
}
