using System.Runtime.CompilerServices;
using Loom.Store.Jobs;

namespace Loom;

// The calls that a job records (docs/embed/job-steps.md).
public sealed partial class JobClaim
{
    /// <summary>
    /// Runs a function once for this job, and stores its result. The handler runs again after each wait, failure and
    /// takeover. A finished step then gives its result, and does not run. Steps may run side by side.
    /// </summary>
    /// <param name="name">Finds the step again, also in a new version of the handler. Each call needs its own name.</param>
    /// <param name="run">
    /// If it throws, it is tried again. It also runs again if its worker dies before the result is stored, so give other
    /// systems <see cref="IdempotencyKey"/>.
    /// </param>
    /// <param name="undo">Gets the result, if the job later fails for good, passes its deadline or is cancelled.</param>
    /// <param name="options">Attempts, time limit, and whether the handler may go on after a failure.</param>
    /// <returns>
    /// The result as it was read back, once a majority of voters has flushed it. If the job leaves this worker before, the
    /// task never ends. So no <c>catch</c> and no <c>finally</c> runs then.
    /// </returns>
    /// <exception cref="StepFailedException">Only with <see cref="StepOptions.MayFail"/>: the last attempt has failed.</exception>
    public Task<T> StepAsync<T>(
        string name,
        Func<CancellationToken, Task<T>> run,
        Func<T, CancellationToken, Task>? undo = null,
        StepOptions? options = null
    )
    {
        ArgumentNullException.ThrowIfNull(run);
        ArgumentOutOfRangeException.ThrowIfLessThan(options?.MaxAttempts ?? 1, 1, nameof(options));
        JobOptions.CheckTimeout(options?.Timeout);
        return Add<T>(
            new(JobStepKind.Step, name)
            {
                Options = options ?? new(),
                Run = async token =>
                {
                    T value = await run(token).ConfigureAwait(false);
                    return () => JobValues.Write(value, Held.Store.JsonOptions);
                },
                Undo = undo is null ? null : (value, token) => undo((T)value!, token),
            }
        );
    }

    /// <summary>A step without a result.</summary>
    /// <inheritdoc cref="StepAsync{T}"/>
    public Task StepAsync(
        string name,
        Func<CancellationToken, Task> run,
        Func<CancellationToken, Task>? undo = null,
        StepOptions? options = null
    )
    {
        ArgumentNullException.ThrowIfNull(run);
        return StepAsync<NoResult?>(
            name,
            async token =>
            {
                await run(token).ConfigureAwait(false);
                return null;
            },
            undo is null ? null : (_, token) => undo(token),
            options
        );
    }

    /// <summary>
    /// In the function of a step or an undo: commits records in the transaction that records its end. So they are written
    /// exactly once. If that transaction throws, or a condition of it does not hold, the attempt has failed.
    /// </summary>
    /// <param name="build">It runs after the function has returned. It may be async and may run several times, as in <c>CommitAsync</c>.</param>
    /// <exception cref="InvalidOperationException">The caller is not in such a function.</exception>
    [OverloadResolutionPriority(1)]
    public void CommitWithStep(Func<LoomTransaction, Task> build)
    {
        ArgumentNullException.ThrowIfNull(build);
        (
            StepWork.AttemptOf(Run)
            ?? throw new InvalidOperationException(
                "CommitWithStep belongs into the function of a step or an undo. Nothing was written. Elsewhere, use CompleteAsync."
            )
        ).Add(build);
    }

    /// <inheritdoc cref="CommitWithStep(Func{LoomTransaction, Task})"/>
    public void CommitWithStep(Func<LoomTransaction, ValueTask> build)
    {
        ArgumentNullException.ThrowIfNull(build);
        CommitWithStep(transaction => build(transaction).AsTask());
    }

    /// <inheritdoc cref="CommitWithStep(Func{LoomTransaction, Task})"/>
    public void CommitWithStep(Action<LoomTransaction> build)
    {
        ArgumentNullException.ThrowIfNull(build);
        CommitWithStep(transaction =>
        {
            build(transaction);
            return Task.CompletedTask;
        });
    }

    /// <summary>Waits, by the cluster's date. A job that only waits leaves its worker, and keeps its place in its order.</summary>
    /// <param name="name">As for a step.</param>
    /// <param name="delay">Counts from the first run that has come here. At most 100 years. A negative one ends at once.</param>
    public Task SleepAsync(string name, TimeSpan delay)
    {
        JobOptions.CheckWait(delay = NotNegative(delay));
        return Add<NoResult?>(new(JobStepKind.Sleep, name) { Delay = delay });
    }

    /// <summary>Waits for the value of <see cref="LoomJobs.SignalAsync"/>. One that has come before the wait counts.</summary>
    /// <param name="name">The signal's name. Each wait needs its own, and no step may have it.</param>
    /// <param name="timeout">As the delay of <see cref="SleepAsync"/>, or <see cref="Timeout.InfiniteTimeSpan"/>.</param>
    /// <exception cref="StepFailedException">No signal has come in time. A later one is refused. A handler must not go on from a timeout without awaiting it.</exception>
    public Task<T> WaitForSignalAsync<T>(string name, TimeSpan timeout)
    {
        JobOptions.CheckWait(
            timeout = timeout == Timeout.InfiniteTimeSpan ? JobRecord.LongestWait : NotNegative(timeout)
        );
        return Add<T>(
            new(JobStepKind.Signal, name)
            {
                Delay = timeout,
                Options = new() { MayFail = true },
            }
        );
    }

    /// <summary>
    /// Enqueues a child job once, and waits until it is done. Any server may run it. If this job is undone, an open child
    /// is cancelled, and the steps of a finished one are undone. This job ends only after its children.
    /// </summary>
    /// <param name="name">As for a step. The child's id is this job's, then <c>/:</c>, then this name.</param>
    /// <param name="payload">Its type gives the kind.</param>
    /// <param name="options">As for an enqueue, without a key. Default: this job's priority and attempts, and in its queue its concurrency key.</param>
    /// <param name="queue">Default: this job's, in which a host takes only kinds that it handles. The workers of both queues need rights to both, and to that of the topmost job.</param>
    /// <param name="mayFail">As <see cref="StepOptions.MayFail"/>.</param>
    /// <returns>What the child has given to <see cref="SetResult"/>. Without that it is null, so a type such as int cannot be read.</returns>
    /// <exception cref="StepFailedException">Only with <paramref name="mayFail"/>: the child is dead or cancelled.</exception>
    public Task<TResult> CallAsync<TJob, TResult>(
        string name,
        TJob payload,
        JobOptions? options = null,
        string? queue = null,
        bool mayFail = false
    )
    {
        if (queue is null)
        {
            Held.Worker.Queue.RequireKnown(JobKindAttribute.Or<TJob>(options?.Kind), "name the queue in CallAsync");
        }

        JobKeys.CheckName(queue ??= Held.Keys.Queue, nameof(queue));
        string id = Id + JobKeys.ChildSeparator + name;
        JobKeys.CheckId(id, nameof(name));
        string? orders = Held.Record.OrderKey is { } own
            ? $"{Held.Record.ParentOrders}\n{Held.Keys.Queue}/{own}"
            : Held.Record.ParentOrders;
        if (options?.Key is not null || orders?.Split('\n').Contains($"{queue}/{options?.OrderKey}") == true)
        {
            throw new ArgumentException(
                "A child takes no Key, and not the OrderKey of a job above it, behind which it would wait for ever. Nothing was written.",
                nameof(options)
            );
        }

        JobRecord record = JobKindAttribute.Add<TJob>(options).ToRecord(Held.Store.Time.GetUtcNow(), Held.Record) with
        {
            Nonce = BitConverter.ToInt64(StepWork.HashOf(Held, id)),
            ParentQueue = Held.Keys.Queue,
            ParentOrders = orders,
            ParentData = Held.Keys.DataOf(Held.Record).Text(""),
        };
        if (record.ConcurrencyKey is null && queue == Held.Keys.Queue)
        {
            record = record with
            {
                ConcurrencyKey = Held.Record.ConcurrencyKey,
                ConcurrencyLimit = Held.Record.ConcurrencyLimit,
            };
        }

        return Add<TResult>(
            new(JobStepKind.Child, name)
            {
                Options = new() { MayFail = mayFail },
                Child = (queue, NewJob.Of(id, record, Held.Worker.Queue.ToBytes(payload))),
            }
        );
    }

    /// <summary>Calls a child whose result the handler does not need.</summary>
    /// <inheritdoc cref="CallAsync{TJob, TResult}"/>
    public Task CallAsync<TJob>(
        string name,
        TJob payload,
        JobOptions? options = null,
        string? queue = null,
        bool mayFail = false
    ) => CallAsync<TJob, NoResult?>(name, payload, options, queue, mayFail);

    /// <summary>A handler computes the time until a date again in each run, also after that date.</summary>
    private static TimeSpan NotNegative(TimeSpan wait) => wait < TimeSpan.Zero ? TimeSpan.Zero : wait;

    private Task<T> Add<T>(StepCall call)
    {
        JobKeys.CheckNewId(call.Name, "name");
        TaskCompletionSource<T> end = new();
        call.Read = bytes =>
            typeof(T) == typeof(NoResult)
                ? null
                : JobValues.ReadRequired<T>(
                    $"The value of the {StepRecord.SubjectOf(call.Kind, call.Name)}",
                    bytes,
                    Held.Store.JsonOptions
                );
        call.End = (value, failure) =>
            _ = failure is null ? end.TrySetResult(value is T typed ? typed : default!) : end.TrySetException(failure);
        Run.Add(call);
        return end.Task;
    }

    // Its only value is null.
    private sealed class NoResult;
}
