using System.Runtime.CompilerServices;
using Loom.Core.Records;

namespace Loom.Jobs;

// The calls that are recorded in the job's journal: steps, delays, waits for signals and children
// (docs/embed/job-steps.md).
public sealed partial class WorkflowContext
{
    /// <summary>
    /// Runs a function as a durable step, and stores its result. Loom replays the workflow from its first line after
    /// each wait, failure and takeover. In a replay, a finished step returns its stored result and does not run again.
    /// </summary>
    /// <param name="name">
    /// Identifies the step in a replay, also for a new version of the workflow. Each step of a job needs its own name.
    /// </param>
    /// <param name="run">
    /// The work. If it throws, it is retried with backoff. It also runs again if its worker dies before the result is
    /// stored, so give other systems <see cref="IdempotencyKey"/>.
    /// </param>
    /// <param name="undo">
    /// The compensation. It runs if the job later fails for good, passes its deadline or is cancelled. An undo that
    /// takes the result runs only for a step that has finished. One that takes none runs for each step that has
    /// started, even if it has failed or was interrupted.
    /// </param>
    /// <param name="options">
    /// The attempts and the timeout of the step.
    /// </param>
    /// <returns>
    /// The result as it was read back from the store. If the job leaves this worker first, the task never ends, so no
    /// <c>catch</c> or <c>finally</c> around it runs.
    /// </returns>
    /// <remarks>Both functions may return a Task or a ValueTask. Several steps may run in parallel.</remarks>
    /// <exception cref="StepFailedException">The last attempt has failed.</exception>
    /// <exception cref="JobCanceledException">The job was cancelled, or has passed its deadline.</exception>
    /// <example>
    /// <code>
    /// long id = await job.StepAsync("id", ct => store.NextIdAsync("machines", ct));
    /// string address = await job.StepAsync(
    ///     "create",
    ///     ct => cloud.CreateAsync(id, job.IdempotencyKey, ct),
    ///     undo: (created, ct) => cloud.DeleteAsync(created, ct));
    /// </code>
    /// </example>
    public Task<T> StepAsync<T>(
        string name,
        Func<CancellationToken, Task<T>> run,
        Func<T, CancellationToken, Task>? undo = null,
        StepOptions? options = null
    ) => AddStep(name, run, undo is null ? null : (value, token) => undo((T)value!, token), undo is not null, options);

    /// <inheritdoc cref="StepAsync{T}(string, Func{CancellationToken, Task{T}}, Func{T, CancellationToken, Task}, StepOptions)"/>
    public Task<T> StepAsync<T>(
        string name,
        Func<CancellationToken, Task<T>> run,
        Func<CancellationToken, Task> undo,
        StepOptions? options = null
    ) => AddStep(name, run, undo is null ? null : (_, token) => undo(token), undoNeedsResult: false, options);

    /// <summary>
    /// Runs a function without a result as a durable step. When Loom replays the workflow, a finished step does not run
    /// again.
    /// </summary>
    /// <inheritdoc cref="StepAsync{T}(string, Func{CancellationToken, Task{T}}, Func{T, CancellationToken, Task}, StepOptions)" path="/param|/remarks|/exception"/>
    public Task StepAsync(
        string name,
        Func<CancellationToken, Task> run,
        Func<CancellationToken, Task>? undo = null,
        StepOptions? options = null
    )
    {
        ArgumentNullException.ThrowIfNull(run);
        return AddStep<NoResult?>(
            name,
            async token =>
            {
                await run(token).ConfigureAwait(false);
                return null;
            },
            undo is null ? null : (_, token) => undo(token),
            undoNeedsResult: false,
            options
        );
    }

    /// <summary>
    /// Adds your own writes to the transaction that records the end of the current step or undo, so that they are
    /// applied exactly once. Call it inside the function of that step or undo.
    /// </summary>
    /// <param name="build">
    /// Reads and writes after the step's function has returned. It may be async, and it runs again after a conflict, as
    /// in <c>CommitAsync</c>. If it throws, the attempt of the step has failed.
    /// </param>
    /// <exception cref="InvalidOperationException">The call is not inside a step or an undo.</exception>
    [OverloadResolutionPriority(1)]
    public void CommitWithStep(Func<LoomTransaction, Task> build)
    {
        ArgumentNullException.ThrowIfNull(build);
        RequireAttempt(nameof(CommitWithStep)).Add(build);
    }

    /// <inheritdoc cref="CommitWithStep(Func{LoomTransaction, Task})"/>
    public void CommitWithStep(Func<LoomTransaction, ValueTask> build)
    {
        ArgumentNullException.ThrowIfNull(build);
        CommitWithStep(transaction => build(transaction).AsTask());
    }

    /// <inheritdoc cref="CommitWithStep(Func{LoomTransaction, Task})"/>
    public void CommitWithStep(Action<LoomTransaction> build) => CommitWithStep(AsAsync(build));

    /// <inheritdoc cref="CommitWithStep(Func{LoomTransaction, Task})"/>
    /// <remarks>
    /// The function's result is ignored. If it is a task of a kind that the other overloads do not await, the call is
    /// refused.
    /// </remarks>
    public void CommitWithStep<TIgnored>(Func<LoomTransaction, TIgnored> build) =>
        CommitWithStep(JobContext.WithoutResult(build));

    /// <summary>
    /// Enqueues a child job once, and waits durably until it is done. Any server may run the child. If this job is
    /// undone, an open child is cancelled, and the steps of a finished child are undone.
    /// </summary>
    /// <param name="name">
    /// Identifies the child in a replay. The id of the child is this job's id, then <c>/:</c>, then this name.
    /// </param>
    /// <param name="payload">The value that the child's handler gets. Its type gives the kind of the child.</param>
    /// <param name="options">
    /// As for an enqueue, but without an id. The child keeps the options and dates of the first run that reached this
    /// call. By default it has this job's priority and attempts, and in the same queue also its concurrency key.
    /// </param>
    /// <param name="queue">
    /// The queue of the child. The default is this job's queue, in which a host accepts only kinds that it handles. The
    /// workers of both queues need permissions for both, and for the queue of the topmost job.
    /// </param>
    /// <returns>
    /// The value that the child gave to <see cref="SetResult"/>. If it set none, that is null, which a type such as int
    /// cannot hold.
    /// </returns>
    /// <exception cref="StepFailedException">
    /// The child is dead or cancelled.
    /// </exception>
    public Task<TResult> CallChildAsync<TJob, TResult>(
        string name,
        TJob payload,
        JobOptions? options = null,
        string? queue = null
    )
    {
        if (queue is null)
        {
            Job.Held?.Worker.Queue.RequireKnown(
                JobKindAttribute.Or<TJob>(options?.Kind),
                "name the queue in CallChildAsync"
            );
        }

        queue ??= Job.Keys.Queue;
        JobKeys.CheckName(queue, nameof(queue));
        string id = Id + JobKeys.ChildSeparator + name;
        JobKeys.CheckId(id, nameof(name));
        string? orders = Job.Record.OrderKey is { } own
            ? $"{Job.Record.ParentOrders}\n{Job.Keys.Queue}/{own}"
            : Job.Record.ParentOrders;
        if (options?.Id is not null || orders?.Split('\n').Contains($"{queue}/{options?.OrderKey}") == true)
        {
            throw new ArgumentException(
                "A child takes no Id, and not the OrderKey of a job above it, behind which it would wait for ever. Nothing was written.",
                nameof(options)
            );
        }

        JobRecord record = JobKindAttribute.Add<TJob>(options).ToRecord(Job.Now, Job.Record) with
        {
            Nonce = BitConverter.ToInt64(Job.Record.HashOf(Id, id)),
            ParentQueue = Job.Keys.Queue,
            ParentOrders = orders,
            ParentData = Job.Keys.DataOf(Job.Record).Text(""),
        };
        if (record.ConcurrencyKey is null && queue == Job.Keys.Queue)
        {
            record = record with
            {
                ConcurrencyKey = Job.Record.ConcurrencyKey,
                ConcurrencyLimit = Job.Record.ConcurrencyLimit,
            };
        }

        return Add<TResult>(
            new(JobStepKind.Child, name)
            {
                Child = (queue, NewJob.Of(id, record, StoreJson.Of<TJob>(Job.Json).Write(payload))),
            }
        );
    }

    /// <summary>
    /// Enqueues a child job once, and waits durably until it is done. Use this overload if you need no result.
    /// </summary>
    /// <inheritdoc cref="CallChildAsync{TJob, TResult}" path="/param|/exception"/>
    public Task CallChildAsync<TJob>(string name, TJob payload, JobOptions? options = null, string? queue = null) =>
        CallChildAsync<TJob, NoResult?>(name, payload, options, queue);

    private Task<T> AddStep<T>(
        string name,
        Func<CancellationToken, Task<T>> run,
        Func<object?, CancellationToken, Task>? undo,
        bool undoNeedsResult,
        StepOptions? options,
        StepInput? input = null
    )
    {
        ArgumentNullException.ThrowIfNull(run);
        ArgumentOutOfRangeException.ThrowIfLessThan(options?.MaxAttempts ?? 1, 1, nameof(options));
        JobOptions.CheckTimeout(options?.Timeout);
        RequireStorableResult<T>(name);
        return Add<T>(
            new(JobStepKind.Step, name)
            {
                Options = options ?? StepOptions.Default,
                Input = input,
                Run = async token =>
                {
                    T value = await run(token).ConfigureAwait(false);
                    return () => JobValues.Write(value, Job.Json);
                },
                Undo = undo,
                UndoNeedsResult = undoNeedsResult,
            }
        );
    }

    /// <summary>
    /// Parks the job if no value of a step's result type can be stored, as with a union. If Loom noticed that only after
    /// the step, the fixed workflow would have to run the step a second time.
    /// </summary>
    private void RequireStorableResult<T>(string step)
    {
        if (typeof(T) == typeof(NoResult))
        {
            return;
        }

        try
        {
            _ = StoreJson.Of<T>(Job.Json);
        }
        catch (NotSupportedException refusal)
        {
            replay.Stop(WorkflowFaults.NotStored($"The result of the step '{step}'", JobValues.WhyNotStored(refusal)!));
        }
    }

    private Task<T> Add<T>(StepCall call)
    {
        JobKeys.CheckNewId(call.Name, "name");
        return replay.AddAsync<T>(call);
    }
}
