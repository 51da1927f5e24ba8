using System.ComponentModel;
using System.Runtime.CompilerServices;
using Loom.Core.Records;

namespace Loom.Jobs;

/// <summary>
/// The job that a handler is running. Use it to save progress and to end the job. For durable steps and waits, see
/// <see cref="IWorkflow{TJob}"/>.
/// </summary>
/// <remarks>
/// The worker keeps the job as long as the worker is alive, however long the job runs. If another worker has taken the
/// job over, each write of this class throws <see cref="FenceLostException"/> and is not applied. So a job is completed
/// once, although it may start several times unless its <see cref="JobOptions.MaxAttempts"/> is 1.
/// Effects outside of the store can then happen twice: give the other system <see cref="IdempotencyKey"/>.
/// </remarks>
public sealed partial class JobContext
{
    private ReadOnlyMemory<byte> result;

    internal JobContext(HeldJob held, CancellationToken stop)
    {
        Held = held;
        WorkerStop = stop;
        Payload = held.Record.Payload;
    }

    /// <summary>The job's id.</summary>
    public string Id => Held.Id;

    /// <summary>
    /// The state of the job when this run started. <see cref="JobInfo.Attempts"/> includes this attempt.
    /// </summary>
    public JobInfo Info => Held.Record.ToInfo(Held.Keys.Queue, Id);

    /// <summary>The enqueued payload as bytes. <see cref="GetPayload"/> deserializes it.</summary>
    public ReadOnlyMemory<byte> Payload { get; private set; }

    /// <summary>
    /// The progress that this or an earlier attempt saved last, as bytes. It is empty if none was saved.
    /// </summary>
    public ReadOnlyMemory<byte> Progress { get; private set; }

    /// <summary>
    /// A key of 32 hex digits by which another system can recognize a repeated call. It is the same in all attempts.
    /// </summary>
    public string IdempotencyKey => Held.IdempotencyKeyOf("");

    /// <summary>
    /// Identifies this worker's hold on the job. Each later run has a greater token, so another system can use it to
    /// refuse a worker that has lost the job.
    /// </summary>
    public FencingToken FencingToken => Held.Fence;

    /// <summary>A view of the store whose writes are applied only while this worker has the job.</summary>
    public FencedStore Fenced => Held.Fenced;

    internal HeldJob Held { get; }

    /// <summary>Cancelled when the worker starts to stop. No further step starts after that.</summary>
    internal CancellationToken WorkerStop { get; }

    /// <summary>The services of the worker's host, or null if it has none.</summary>
    internal IServiceProvider? Services { get; set; }

    /// <summary>The workflow that the handler has run, or null if it has run none.</summary>
    internal WorkflowRun? Workflow { get; private set; }

    /// <summary>Whether the handler has tried to complete, fail or postpone the job, with or without success.</summary>
    internal bool TriedToEnd { get; private set; }

    /// <summary>
    /// The exception with which <see cref="SetResult"/> has refused a value, or null. If the handler does not catch it,
    /// the job is dead at once, because no retry would help.
    /// </summary>
    internal NotSupportedException? RefusedResult { get; private set; }

    /// <summary>
    /// Runs this job as a workflow with durable steps. It is for a worker without a host: <c>AddJobHandler</c> calls it
    /// for each <see cref="IWorkflow{TJob}"/>. The handler should do nothing else, because it is called for each
    /// replay.
    /// </summary>
    /// <param name="workflow">As <see cref="IWorkflow{TJob}.RunAsync"/>.</param>
    /// <param name="version">As <see cref="JobVersionAttribute"/>.</param>
    /// <returns>A task that ends when the job leaves this worker, whether it is done or only waits.</returns>
    public Task RunWorkflowAsync(Func<WorkflowContext, Task> workflow, int version = 1)
    {
        ArgumentNullException.ThrowIfNull(workflow);
        ArgumentOutOfRangeException.ThrowIfLessThan(version, 1);
        if (Workflow is not null || Held.HasEnded)
        {
            throw new InvalidOperationException(
                $"The job {Id} has run its workflow or has ended. Nothing was written. Run it once."
            );
        }

        // A replay repeats no step, so a workflow itself may run any number of times.
        Held.HasBegunOnce = false;
        Workflow = new WorkflowRun(this, workflow, version);
        return Workflow.RunAsync();
    }

    /// <summary>Deserializes the payload of the job.</summary>
    /// <exception cref="LoomException">
    /// UnreadableRecord: the job is of another kind, or the type cannot hold the whole payload. If the handler does not
    /// catch this, the worker leaves the job to other workers without using an attempt.
    /// </exception>
    public T GetPayload<T>()
    {
        JobKindAttribute.Require<T>(Id, Held.Record.Kind);
        return JobValues.Read<T>("The payload", Payload, Held.Store.JsonOptions);
    }

    /// <summary>
    /// Deserializes the progress that this or an earlier attempt saved last with <c>HeartbeatAsync</c>.
    /// </summary>
    /// <returns>The progress, or the default of the type if none was saved.</returns>
    /// <exception cref="LoomException">UnreadableRecord: the type cannot hold the whole progress.</exception>
    public T? GetProgress<T>() => JobValues.Read<T>("The progress", Progress, Held.Store.JsonOptions);

    /// <summary>
    /// Saves progress, from which a later attempt can continue with <see cref="GetProgress"/>. An attempt that fails
    /// after a new progress counts as the first. A worker keeps its job without heartbeats too.
    /// </summary>
    /// <exception cref="FenceLostException">This worker no longer has the job. Nothing was applied.</exception>
    public Task HeartbeatAsync<T>(T progress, CancellationToken cancellationToken = default) =>
        SaveAsync(progress, null, cancellationToken);

    /// <summary>
    /// Do not call this. It exists so that passing only a cancellation token, which would be saved as the job's
    /// progress, does not compile.
    /// </summary>
    [Obsolete("Pass the progress before the token. A worker keeps its job without heartbeats.", error: true)]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task HeartbeatAsync(CancellationToken cancellationToken) => HeartbeatAsync(Progress, cancellationToken);

    /// <summary>
    /// Saves progress and your own writes in one transaction, so that a takeover neither repeats nor skips those
    /// writes.
    /// </summary>
    /// <param name="progress">What a later attempt gets from <see cref="GetProgress"/>.</param>
    /// <param name="build">
    /// Reads and writes. It may be async, and it runs again after a conflict, as in <c>CommitAsync</c>.
    /// </param>
    /// <param name="cancellationToken">Cancels the wait. A write that was already sent may still be applied.</param>
    /// <exception cref="FenceLostException">This worker no longer has the job. Nothing was applied.</exception>
    public Task HeartbeatAsync<T>(
        T progress,
        Action<LoomTransaction> build,
        CancellationToken cancellationToken = default
    ) => SaveAsync(progress, build ?? throw new ArgumentNullException(nameof(build)), cancellationToken);

    /// <inheritdoc cref="HeartbeatAsync{T}(T, Action{LoomTransaction}, CancellationToken)"/>
    [OverloadResolutionPriority(1)]
    public Task HeartbeatAsync<T>(
        T progress,
        Func<LoomTransaction, Task> build,
        CancellationToken cancellationToken = default
    ) => SaveAsync(progress, build ?? throw new ArgumentNullException(nameof(build)), cancellationToken);

    /// <inheritdoc cref="HeartbeatAsync{T}(T, Action{LoomTransaction}, CancellationToken)"/>
    public Task HeartbeatAsync<T>(
        T progress,
        Func<LoomTransaction, ValueTask> build,
        CancellationToken cancellationToken = default
    ) => SaveAsync(progress, build ?? throw new ArgumentNullException(nameof(build)), cancellationToken);

    /// <inheritdoc cref="HeartbeatAsync{T}(T, Action{LoomTransaction}, CancellationToken)"/>
    /// <remarks>
    /// The function's result is ignored. If it is a task of a kind that the other overloads do not await, the call is
    /// refused.
    /// </remarks>
    public Task HeartbeatAsync<T, TIgnored>(
        T progress,
        Func<LoomTransaction, TIgnored> build,
        CancellationToken cancellationToken = default
    ) => SaveAsync(progress, WithoutResult(build), cancellationToken);

    /// <summary>
    /// Marks the job as done. A handler that returns does this by itself.
    /// </summary>
    /// <exception cref="FenceLostException">
    /// This worker no longer has the job, or the job was cancelled. Nothing was applied.
    /// </exception>
    public Task CompleteAsync(CancellationToken cancellationToken = default) =>
        EndAsync(Completion, null, isCompletion: true, cancellationToken);

    /// <summary>
    /// Marks the job as done and commits your own writes in the same transaction, so that they are applied exactly
    /// once.
    /// </summary>
    /// <param name="build">
    /// Reads and writes. It may be async, and it runs again after a conflict, as in <c>CommitAsync</c>. If it throws,
    /// nothing is written and the job is not completed. It may enqueue a successor under this job's id, which then takes
    /// the place of the done job. The job takes two conditions and up to ten operations of the transaction's limit.
    /// </param>
    /// <param name="cancellationToken">Cancels the wait. A write that was already sent may still be applied.</param>
    /// <exception cref="FenceLostException">
    /// This worker no longer has the job, or the job was cancelled. Nothing was applied.
    /// </exception>
    public Task CompleteAsync(Action<LoomTransaction> build, CancellationToken cancellationToken = default) =>
        CompleteWithAsync(build, cancellationToken);

    /// <inheritdoc cref="CompleteAsync(Action{LoomTransaction}, CancellationToken)"/>
    [OverloadResolutionPriority(1)]
    public Task CompleteAsync(Func<LoomTransaction, Task> build, CancellationToken cancellationToken = default) =>
        CompleteWithAsync(build, cancellationToken);

    /// <inheritdoc cref="CompleteAsync(Action{LoomTransaction}, CancellationToken)"/>
    public Task CompleteAsync(Func<LoomTransaction, ValueTask> build, CancellationToken cancellationToken = default) =>
        CompleteWithAsync(build, cancellationToken);

    /// <inheritdoc cref="CompleteAsync(Action{LoomTransaction}, CancellationToken)"/>
    /// <remarks>
    /// The function's result is ignored. If it is a task of a kind that the other overloads do not await, the call is
    /// refused.
    /// </remarks>
    public Task CompleteAsync<TIgnored>(
        Func<LoomTransaction, TIgnored> build,
        CancellationToken cancellationToken = default
    ) => CompleteWithAsync(WithoutResult(build), cancellationToken);

    /// <summary>
    /// Ends this attempt as failed. The job is retried later, or fails for good if it has no attempts left.
    /// </summary>
    /// <param name="error">The reason. Its first 2,000 characters are stored.</param>
    /// <param name="retry">False to fail for good, without further attempts.</param>
    /// <param name="cancellationToken">Cancels the wait. A write that was already sent may still be applied.</param>
    /// <exception cref="FenceLostException">This worker no longer has the job. Nothing was applied.</exception>
    public async Task FailAsync(string error, bool retry = true, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(error);
        await EndAsync(
                () => retry ? Failure(error, null) : RunEnd.Failed(error, null),
                null,
                isCompletion: false,
                cancellationToken
            )
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Ends this attempt without a failure. The job runs again after the delay, with its progress and all its attempts.
    /// </summary>
    /// <param name="delay">How long the job waits, from zero to 100 years.</param>
    /// <param name="cancellationToken">Cancels the wait. A write that was already sent may still be applied.</param>
    /// <exception cref="FenceLostException">This worker no longer has the job. Nothing was applied.</exception>
    public async Task PostponeAsync(TimeSpan delay, CancellationToken cancellationToken = default)
    {
        JobOptions.CheckWait(delay);
        await EndAsync(() => RunEnd.Postponed(delay), null, isCompletion: false, cancellationToken)
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Sets the result of the job, which its parent and <see cref="JobDetails.GetResult"/> return. The result is stored
    /// only when the job is completed, so a failed attempt leaves none.
    /// </summary>
    /// <exception cref="InvalidOperationException">The job has ended, or is a workflow.</exception>
    /// <exception cref="NotSupportedException">The value could not be read back from JSON.</exception>
    public void SetResult<T>(T result)
    {
        RequireNoWorkflow(isCompletion: true);
        try
        {
            this.result = Held.HasEnded
                ? throw new InvalidOperationException(
                    $"The job {Id} has ended. Call this before its completion. Nothing was written."
                )
                : JobValues.Write(result, Held.Store.JsonOptions);
        }
        catch (NotSupportedException refusal)
        {
            RefusedResult = refusal;
            throw;
        }
    }

    internal RunEnd Completion() => Completion(result);

    internal RunEnd Completion(ReadOnlyMemory<byte> value) =>
        RunEnd.Completed(value, hasUndo: false, Held.Worker.Options.DoneRetention);

    /// <summary>
    /// Returns the outcome to store for a job whose attempt has failed, with the time of the next attempt if the job
    /// has one left.
    /// </summary>
    internal RunEnd Failure(string error, Exception? cause)
    {
        // A run that undoes the job is not an attempt, so its claim has not counted it.
        int attempts = Held.HasProgressed ? 1 : Held.Record.Attempts + (Held.Record.EndsAs is null ? 0 : 1);
        DateTimeOffset? retryAt = Held.Worker.RetryAt(
            Info with
            {
                Error = error,
                Attempts = attempts,
            },
            Held.Record,
            cause
        );

        // A workflow handles the failures of its steps itself, so this one comes from a middleware or from the store.
        // It says nothing about the steps, so none is undone.
        if (retryAt is null && (Held.Record.HasSteps || Held.WroteSteps))
        {
            return RunEnd.PutAside(error, hasUndo: true);
        }

        return new(RunEnd.Fails, (job, now) =>
            (job with { Attempts = attempts }).AttemptFailed(error, retryAt, now).CausedBy(cause)
        );
    }

    /// <summary>Reads the job's progress, and its payload if that is too large for the record.</summary>
    internal async ValueTask LoadAsync()
    {
        if (Held.Record is { HasPayload: false, HasProgress: false })
        {
            return;
        }

        JobKeys.Folder data = Held.Keys.DataOf(Held.Record);
        await Held.RepeatAsync(async () =>
            {
                (_, OperationResult[] read, _) = await Held
                    .Reads.JobAsync(Id, [data.Get(JobWrites.Payload), data.Get(JobWrites.Progress)], Held.Token)
                    .ConfigureAwait(false);
                if (Held.Record.HasPayload)
                {
                    Payload = (JobReads.PairOf(read[0]) ?? throw StepRecord.Lost(JobWrites.Payload)).Value;
                }

                Progress = JobReads.PairOf(read[1])?.Value ?? default;
            })
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Wraps a function with a result as an action, which throws if that result is an unfinished task. Without this,
    /// such a lambda would convert to an action by itself, and its task would be dropped silently.
    /// </summary>
    internal static Action<LoomTransaction> WithoutResult<TIgnored>(Func<LoomTransaction, TIgnored> build)
    {
        ArgumentNullException.ThrowIfNull(build);
        return transaction => Unawaited.RequireFinished(build(transaction));
    }

    private Task CompleteWithAsync(Delegate build, CancellationToken token) =>
        EndAsync(Completion, build ?? throw new ArgumentNullException(nameof(build)), isCompletion: true, token);

    private Task EndAsync(Func<RunEnd> end, Delegate? build, bool isCompletion, CancellationToken token)
    {
        RequireNoWorkflow(isCompletion);

        // Set this first, in case the caller's function throws. A handler that swallows that exception must not
        // complete its job without its writes.
        TriedToEnd = true;
        return CommitEndAsync(end, build, token);
    }

    /// <summary>
    /// Ends the claim, in one transaction with the writes of <paramref name="build"/> if that is not null.
    /// </summary>
    internal Task CommitEndAsync(Func<RunEnd> end, Delegate? build, CancellationToken token)
    {
        JobSuccessor? successor = null;
        return CommitAsync(
            build,
            (own, ct) => Held.EndAsync(successor?.AddTo(end()) ?? end(), own, ct),
            token,
            build is null ? null : () => successor = new JobSuccessor(Held)
        );
    }

    /// <summary>
    /// Throws if code tries to complete, fail or postpone a job that only its workflow may end. A middleware may fail
    /// or postpone a job whose workflow it has not run, but must not complete a job that is half done.
    /// </summary>
    private void RequireNoWorkflow(bool isCompletion)
    {
        if (Workflow is not null || (isCompletion && Held.Record.HasSteps))
        {
            throw new InvalidOperationException($"Only its workflow can end the job {Id}. Nothing was written.");
        }
    }

    internal async Task CommitAsync(
        Delegate? build,
        Func<Transaction, CancellationToken, ValueTask<TransactionResult>> send,
        CancellationToken token,
        Func<object>? newTag = null
    )
    {
        if (build is null)
        {
            await send(HeldJob.Nothing, token).ConfigureAwait(false);
        }
        else
        {
            CommitLoop loop = new(Held.Store, send) { PauseBeforeRegrant = Held.PauseBeforeRetry, NewTag = newTag };
            await loop.RunAsync(build, token).ConfigureAwait(false);
        }
    }

    private Task SaveAsync<T>(T progress, Delegate? build, CancellationToken token)
    {
        byte[] bytes = StoreJson.Of<T>(Held.Store.JsonOptions).Write(progress);
        PutOperation put = Held.Keys.DataOf(Held.Record).Put(JobWrites.Progress, bytes);
        return CommitAsync(build, SendAsync, token);

        async ValueTask<TransactionResult> SendAsync(Transaction own, CancellationToken ct)
        {
            Held.WroteProgress = true;
            TransactionResult saved = await Fenced
                .TransactAsync(own with { Success = [.. own.Success, put] }, null, ct)
                .ConfigureAwait(false);

            // The write fails if a key that the function has read has changed. The function then runs again.
            if (saved.Succeeded)
            {
                Held.HasProgressed |= !Progress.Span.SequenceEqual(bytes);
                Progress = bytes;
            }

            return saved;
        }
    }
}
