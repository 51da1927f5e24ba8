using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;

namespace Loom.Jobs;

/// <summary>
/// One run of the function of a step or an undo, with its own time limit, scope of services and progress.
/// </summary>
/// <remarks>
/// The function uses the same <c>job</c> object as the workflow, and several steps may run at once. So the attempt
/// flows with the function in an <c>AsyncLocal</c>, which tells members such as <c>job.IdempotencyKey</c> from which
/// step they are called.
/// </remarks>
/// <param name="job">The job under its current claim.</param>
/// <param name="journal">
/// The journal, which gets the attempt's progress, and an entry that shows a slow attempt.
/// </param>
/// <param name="begun">The step's entry as it is while the attempt runs.</param>
/// <param name="isUndo">Whether the function is the step's undo.</param>
[SuppressMessage(
    "Design",
    "CA1001",
    Justification = "Its semaphore has no handle, and a function that was abandoned may still use it."
)]
internal sealed class StepAttempt(JobContext job, Journal journal, StepRecord begun, bool isUndo)
{
    /// <summary>
    /// A step whose attempt runs longer than this is written to the job's journal while it runs, so that the timeline
    /// shows it. A faster step without an undo costs only one write, at its end.
    /// </summary>
    private static readonly TimeSpan ShownAfter = TimeSpan.FromMilliseconds(250);

    private static readonly AsyncLocal<StepAttempt?> Current = new();

    private readonly Lock gate = new();
    private readonly SemaphoreSlim writing = new(1);
    private AsyncServiceScope? scope;
    private bool isOver;

    public string Name => begun.Name;

    public bool IsUndo => isUndo;

    public required TimeSpan? Timeout { get; init; }

    /// <summary>The step's journal entry as it is while this attempt runs, with the last saved progress.</summary>
    public StepRecord Begun => begun;

    /// <summary>Whether the attempt has saved a progress that differs from the one before.</summary>
    public bool HasProgressed { get; private set; }

    /// <summary>
    /// Whether the step's function has ignored its cancelled token, so that the worker no longer waits for it. It may
    /// still be running.
    /// </summary>
    public bool WasAbandoned { get; private set; }

    /// <summary>
    /// The writes that the step's function has added with <c>CommitWithStep</c>, or null if it has added none.
    /// </summary>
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

    /// <summary>
    /// Returns the attempt inside which the calling code runs, or null if it runs in no step of this job.
    /// </summary>
    public static StepAttempt? Of(string queue, string id) =>
        Current.Value is { } attempt && attempt.Held.Id == id && attempt.Held.Keys.Queue == queue ? attempt : null;

    /// <summary>
    /// Makes the calling async method count as outside of any step, until it returns. That is needed because the worker
    /// itself may have been started inside a step.
    /// </summary>
    public static void Leave() => Current.Value = null;

    /// <summary>Adds writes to the transaction that will record the end of this attempt.</summary>
    public void Add(Func<LoomTransaction, Task> build)
    {
        lock (gate)
        {
            Func<LoomTransaction, Task>? earlier = Commit;
            Commit = async transaction =>
            {
                // This code belongs to the step, so it must see the step's idempotency key.
                Current.Value = this;
                await (earlier?.Invoke(transaction) ?? Task.CompletedTask).ConfigureAwait(false);
                await build(transaction).ConfigureAwait(false);
            };
        }
    }

    /// <summary>
    /// Stores the step's progress in its journal entry, in one transaction with the writes that
    /// <paramref name="build"/> adds.
    /// </summary>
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

            bool isNew = !progress.Span.SequenceEqual(begun.Progress.Span);
            StepRecord next = begun with
            {
                Progress = progress,
                Attempts = isNew && !isUndo ? Math.Min(begun.Attempts, 1) : begun.Attempts,
            };
            await journal.WriteStepAsync(next, build).ConfigureAwait(false);
            HasProgressed |= isNew;
            begun = next;
        }
        finally
        {
            writing.Release();
        }
    }

    /// <summary>
    /// Runs the function with its time limit. Once this has returned, the attempt can save no more progress.
    /// </summary>
    /// <param name="function">The application's code.</param>
    /// <param name="context">The execution context in which the workflow has called the step.</param>
    /// <param name="stop">Cancels the function's token, as the time limit does.</param>
    public async Task<T> RunAsync<T>(
        Func<CancellationToken, Task<T>> function,
        ExecutionContext? context,
        CancellationToken stop
    )
    {
        using CancellationTokenSource? over = Timeout is { } limit ? new(limit, Held.Store.Time) : null;
        using CancellationTokenSource? ending = over is null
            ? null
            : CancellationTokenSource.CreateLinkedTokenSource(stop, over.Token);
        CancellationToken token = ending?.Token ?? stop;

        // The function runs on another thread, because it may block.
        Task<T> running = Task.Run(() => CallAsync(function, context, token), CancellationToken.None);
        try
        {
            await ((Task)running)
                .WaitAsync(ShownAfter, Held.Store.Time, token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!running.IsCompleted)
            {
                await ShowAsync().ConfigureAwait(false);
                await AwaitOrAbandonAsync(running, token).ConfigureAwait(false);
            }

            return await running.ConfigureAwait(false);
        }
        catch (Exception exception) when (over?.IsCancellationRequested == true)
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

    /// <summary>
    /// Disposes of the attempt's scope of services. Call it after the step is recorded, because the writes in
    /// <see cref="Commit"/> may need those services.
    /// </summary>
    public ValueTask DisposeScopeAsync() => scope?.DisposeAsync() ?? default;

    /// <summary>
    /// Calls the function with this attempt as the current one. It is a separate async method, so that only the
    /// application's code sees that value.
    /// </summary>
    private async Task<T> CallAsync<T>(
        Func<CancellationToken, Task<T>> function,
        ExecutionContext? context,
        CancellationToken token
    )
    {
        // A cached replay may have made the call under an earlier claim, whose span has ended. The step then uses the
        // span of the current claim.
        Activity? claim = Activity.Current;
        if (context is not null)
        {
            ExecutionContext.Restore(context);
            Activity.Current = Activity.Current is { IsStopped: false } own ? own : claim;
        }

        Current.Value = this;
        return await function(token).ConfigureAwait(false);
    }

    private async Task ShowAsync()
    {
        // Write this entry only once, and not in each attempt. A write counts as progress, and would hide that this
        // step kills its workers (rule J4).
        if (!journal.Shows(begun))
        {
            await writing.WaitAsync(CancellationToken.None).ConfigureAwait(false);

            // We can ignore an error here, because the write of the attempt's end meets the same error, and handles it.
            await Held
                .Store.DroppedErrors.AwaitAsync(journal.WriteStepAsync(begun, null), "record the start of a step")
                .ConfigureAwait(false);
            writing.Release();
        }
    }

    /// <summary>
    /// Waits for the function to end. If it is still running a drain timeout after its token was cancelled, this throws
    /// and leaves it behind, so that it cannot hold its job for ever.
    /// </summary>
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
