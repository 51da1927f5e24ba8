using System.ComponentModel;
using System.Runtime.CompilerServices;
using Loom.Store.Records;

namespace Loom.Jobs;

/// <summary>
/// The job that a handler is running. Use it to take durable steps, wait, save progress and end the job.
/// </summary>
/// <remarks>
/// The worker keeps the job as long as the worker is alive, however long the job runs. If another worker has taken the
/// job over, each write of this class throws <see cref="FenceLostException"/> and is not applied. So a job is completed
/// once, although it may start several times. Effects outside of the store can happen twice: give the other system
/// <see cref="IdempotencyKey"/>.
/// </remarks>
public sealed partial class JobContext
{
    private ReadOnlyMemory<byte> result;

    internal JobContext(HeldJob held, CancellationToken stop)
    {
        Held = held;
        Run = new HandlerRun(held, stop);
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
    /// A key of 32 hex digits by which another system can recognize a repeated call. The job, each step and each undo
    /// have their own key, which is the same in all attempts. A job that starts from the beginning after an undo gets
    /// new keys.
    /// </summary>
    public string IdempotencyKey => StepWork.IdempotencyKeyOf(Run);

    /// <summary>
    /// Identifies this worker's hold on the job. Each later run has a greater token, so another system can use it to
    /// refuse a worker that has lost the job.
    /// </summary>
    public FencingToken FencingToken => Held.Fence;

    /// <summary>A view of the store whose writes are applied only while this worker has the job.</summary>
    public FencedStore Fenced => Held.Fenced;

    internal HeldJob Held { get; }

    internal HandlerRun Run { get; }

    /// <summary>The handler tried to complete or fail the job, with or without success.</summary>
    internal bool TriedToEnd { get; private set; }

    /// <summary>If the handler throws this on, it has a mistake, which no further attempt mends.</summary>
    internal NotSupportedException? RefusedResult { get; private set; }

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
    /// Saves progress, from which a later attempt can continue with <see cref="GetProgress"/>. A worker keeps its job
    /// without heartbeats too.
    /// </summary>
    /// <exception cref="FenceLostException">This worker no longer has the job. Nothing was applied.</exception>
    public Task HeartbeatAsync<T>(T progress, CancellationToken cancellationToken = default) =>
        SaveAsync(progress, null, cancellationToken);

    /// <summary>Makes a token in place of the progress an error of the compiler.</summary>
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
    /// <remarks>The function's result is ignored. If it is a task of a kind that the other overloads do not await, the call is refused.</remarks>
    public Task HeartbeatAsync<T, TIgnored>(
        T progress,
        Func<LoomTransaction, TIgnored> build,
        CancellationToken cancellationToken = default
    ) => SaveAsync(progress, WithoutResult(build), cancellationToken);

    /// <summary>
    /// Marks the job as done, after its steps and children have ended. A handler that returns does this by itself.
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
    /// nothing is written and the job is not completed. The job takes two conditions and up to ten operations of the
    /// transaction's limit.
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
    /// <remarks>The function's result is ignored. If it is a task of a kind that the other overloads do not await, the call is refused.</remarks>
    public Task CompleteAsync<TIgnored>(
        Func<LoomTransaction, TIgnored> build,
        CancellationToken cancellationToken = default
    ) => CompleteWithAsync(WithoutResult(build), cancellationToken);

    /// <summary>
    /// Ends this attempt as failed. The job is retried later, or fails for good if it has no attempts left. Inside a
    /// step or an undo, this method throws, which fails the attempt of that step.
    /// </summary>
    /// <param name="error">The reason. Its first 2,000 characters are stored.</param>
    /// <param name="retry">False to fail for good, without further attempts.</param>
    /// <param name="cancellationToken">Cancels the wait. A write that was already sent may still be applied.</param>
    /// <exception cref="FenceLostException">This worker no longer has the job. Nothing was applied.</exception>
    public async Task FailAsync(string error, bool retry = true, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(error);
        if (StepWork.AttemptOf(Run) is not null)
        {
            throw new FailedByStepException(error, retry);
        }

        await EndAsync(
                () => retry ? Failure(error, null) : RunEnd.Failed(error, null),
                null,
                isCompletion: false,
                cancellationToken
            )
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Ends this attempt without counting it. The job runs again after the delay, and keeps its progress.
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
    /// <exception cref="InvalidOperationException">
    /// The job has ended, or the call is inside a step, which a replay would skip.
    /// </exception>
    /// <exception cref="NotSupportedException">The value could not be read back from JSON.</exception>
    public void SetResult<T>(T result)
    {
        StepWork.RequireOutside(Run);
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

    internal RunEnd Completion() => RunEnd.Completed(result, Run.HasUndo, Held.Worker.Options.DoneRetention);

    /// <summary>Runs that undo count their failures on from the job's attempts, and may have as many again.</summary>
    internal RunEnd Failure(string error, Exception? cause) =>
        Held.Record.EndsAs is null ? RunEnd.Failed(error, Held.Worker.RetryAt(Info with { Error = error }, cause))
        : Held.Record.Attempts / 2 >= Held.Record.MaxAttempts ? RunEnd.PutAside(error, hasUndo: true)
        : new("failed", (job, now) =>
            job.GivenBack() with
            {
                Attempts = job.Attempts + 1,
                DueAt = now + QueueUpkeep.AfterRefusal,
            }
        );

    /// <summary>Reads what is not in the record.</summary>
    internal async ValueTask LoadAsync()
    {
        if (Held.Record is { HasPayload: false, HasProgress: false })
        {
            return;
        }

        JobKeys.Family data = Held.Keys.DataOf(Held.Record);
        await Held.RepeatAsync(async () =>
            {
                (_, OperationResult[] read, _) = await Held
                    .Reads.JobAsync(Id, [data.Get(JobWrites.Payload), data.Get(JobWrites.Progress)], Held.Token)
                    .ConfigureAwait(false);
                Payload = Held.Record.HasPayload
                    ? (JobReads.PairOf(read[0]) ?? throw StepRecord.Lost(JobWrites.Payload)).Value
                    : Payload;
                Progress = JobReads.PairOf(read[1])?.Value ?? default;
            })
            .ConfigureAwait(false);
    }

    /// <summary>A lambda that returns a value also converts to an action, which would drop an unfinished task in silence.</summary>
    private static Action<LoomTransaction> WithoutResult<TIgnored>(Func<LoomTransaction, TIgnored> build)
    {
        ArgumentNullException.ThrowIfNull(build);
        return transaction => Unawaited.RequireFinished(build(transaction));
    }

    private Task CompleteWithAsync(Delegate build, CancellationToken token) =>
        EndAsync(Completion, build ?? throw new ArgumentNullException(nameof(build)), isCompletion: true, token);

    private Task EndAsync(Func<RunEnd> end, Delegate? build, bool isCompletion, CancellationToken token)
    {
        StepWork.RequireOutside(Run);

        // Also if the build throws: a handler that swallows that must not complete its job without its results.
        TriedToEnd = true;
        return Run.WriteAsync(
            () => CommitAsync(build, (own, ct) => Held.EndAsync(end(), own, ct), token),
            isCompletion
        );
    }

    private async Task CommitAsync(
        Delegate? build,
        Func<Transaction, CancellationToken, ValueTask<TransactionResult>> send,
        CancellationToken token
    )
    {
        if (build is null)
        {
            await send(HeldJob.Nothing, token).ConfigureAwait(false);
        }
        else
        {
            CommitLoop loop = new(Held.Store, send) { PauseBeforeRegrant = Held.PauseBeforeRetry };
            await loop.RunAsync(build, token).ConfigureAwait(false);
        }
    }

    private Task SaveAsync<T>(T progress, Delegate? build, CancellationToken token)
    {
        byte[] bytes = StoreJson.Of<T>(Held.Store.JsonOptions).Write(progress);
        PutOperation put = Held.Keys.DataOf(Held.Record).Put(JobWrites.Progress, bytes);
        return Run.WriteAsync(() => CommitAsync(build, SendAsync, token), isCompletion: null);

        async ValueTask<TransactionResult> SendAsync(Transaction own, CancellationToken ct)
        {
            Held.WroteProgress = true;
            TransactionResult saved = await Fenced
                .TransactAsync(own with { Success = [.. own.Success, put] }, null, ct)
                .ConfigureAwait(false);

            // It fails if a key that the function has read has changed. The function then runs again.
            if (saved.Succeeded)
            {
                Progress = bytes;
                Held.Progressed?.Invoke();
            }

            return saved;
        }
    }
}
