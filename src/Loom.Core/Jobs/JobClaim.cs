using System.ComponentModel;
using System.Runtime.CompilerServices;
using Loom.Store.Jobs;
using Loom.Store.Records;

namespace Loom;

/// <summary>A job that this worker holds. The claim lasts as long as the worker lives, however long the job runs.</summary>
/// <remarks>
/// Every write here carries the claim's fence, which the store checks. After the claim has ended, each one throws
/// <see cref="FenceLostException"/> and is not applied. So a job is completed once, although it may be begun several
/// times. Effects outside of the store can happen twice: give them <see cref="IdempotencyKey"/>.
/// </remarks>
public sealed partial class JobClaim
{
    private ReadOnlyMemory<byte> result;

    internal JobClaim(HeldJob held, CancellationToken stop) =>
        (Held, Run, Payload) = (held, new HandlerRun(held, stop), held.Record.Payload);

    /// <summary>The job's id.</summary>
    public string Id => Held.Id;

    /// <summary>The job as it was claimed. <see cref="JobInfo.Attempts"/> includes this attempt.</summary>
    public JobInfo Info => Held.Record.ToInfo(Held.Keys.Queue, Id);

    /// <summary>What was enqueued.</summary>
    public ReadOnlyMemory<byte> Payload { get; private set; }

    /// <summary>What this attempt or an earlier one reported last. Empty: begin at the start.</summary>
    public ReadOnlyMemory<byte> Progress { get; private set; }

    /// <summary>
    /// 32 hex digits, by which another system knows a call that is repeated. The job, each step and each undo have their
    /// own, the same in all attempts. A job that begins anew after an undo gets new ones.
    /// </summary>
    public string IdempotencyKey => StepWork.IdempotencyKeyOf(Run);

    /// <summary>The fence. A later attempt has a greater one.</summary>
    public FencingToken Token => Held.Fence;

    /// <summary>Writes other keys under the fence.</summary>
    public FencedStore Fenced => Held.Fenced;

    internal HeldJob Held { get; }

    internal HandlerRun Run { get; }

    /// <summary>The handler tried to complete or fail the job, with or without success.</summary>
    internal bool TriedToEnd { get; private set; }

    /// <summary>If the handler throws this on, it has a mistake, which no further attempt mends.</summary>
    internal NotSupportedException? RefusedResult { get; private set; }

    /// <summary>The job's payload.</summary>
    /// <exception cref="LoomException">
    /// UnreadableRecord: the job is of another kind, or the type cannot hold the whole payload. If the handler throws this
    /// on, the worker leaves the job to other workers, and no attempt is used.
    /// </exception>
    public T GetPayload<T>()
    {
        JobKindAttribute.Require<T>(Id, Held.Record.Kind);
        return JobValues.Read<T>("The payload", Payload, Held.Store.JsonOptions);
    }

    /// <summary>The job's last progress. The default of the type if none was saved. Errors are those of <see cref="GetPayload"/>.</summary>
    public T? GetProgress<T>() => JobValues.Read<T>("The progress", Progress, Held.Store.JsonOptions);

    /// <summary>Saves progress, for the next attempt. The claim does not need this to last.</summary>
    /// <exception cref="FenceLostException">The claim has ended; not applied.</exception>
    public async ValueTask HeartbeatAsync<T>(T progress, CancellationToken cancellationToken = default) =>
        await SaveAsync(progress, null, cancellationToken).ConfigureAwait(false);

    /// <summary>Makes a token in place of the progress an error of the compiler.</summary>
    [Obsolete("Pass the progress before the token. A claim lasts without heartbeats.", error: true)]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ValueTask HeartbeatAsync(CancellationToken cancellationToken) => HeartbeatAsync(Progress, cancellationToken);

    /// <summary>Saves progress together with your writes, so that a takeover neither repeats nor skips them.</summary>
    /// <param name="progress">For the next attempt. It is saved only if the transaction's conditions hold.</param>
    /// <param name="build">Reads and writes. It may be async and may run several times, as in <c>CommitAsync</c>.</param>
    /// <param name="cancellationToken">Stops the waiting, not the write.</param>
    /// <exception cref="FenceLostException">The claim has ended; not applied.</exception>
    public ValueTask<TransactionResult> HeartbeatAsync<T>(
        T progress,
        Action<LoomTransaction> build,
        CancellationToken cancellationToken = default
    ) => SaveAsync(progress, build ?? throw new ArgumentNullException(nameof(build)), cancellationToken);

    /// <inheritdoc cref="HeartbeatAsync{T}(T, Action{LoomTransaction}, CancellationToken)"/>
    [OverloadResolutionPriority(1)]
    public ValueTask<TransactionResult> HeartbeatAsync<T>(
        T progress,
        Func<LoomTransaction, Task> build,
        CancellationToken cancellationToken = default
    ) => SaveAsync(progress, build ?? throw new ArgumentNullException(nameof(build)), cancellationToken);

    /// <inheritdoc cref="HeartbeatAsync{T}(T, Action{LoomTransaction}, CancellationToken)"/>
    public ValueTask<TransactionResult> HeartbeatAsync<T>(
        T progress,
        Func<LoomTransaction, ValueTask> build,
        CancellationToken cancellationToken = default
    ) => SaveAsync(progress, build ?? throw new ArgumentNullException(nameof(build)), cancellationToken);

    /// <summary>Completes the job, after its steps and children. A try without a response is repeated while the worker's lease lives.</summary>
    /// <exception cref="FenceLostException">The claim has ended, or the job was cancelled; not applied.</exception>
    public async ValueTask CompleteAsync(CancellationToken cancellationToken = default) =>
        await EndAsync(Completion, null, isCompletion: true, cancellationToken).ConfigureAwait(false);

    /// <summary>Completes the job and writes its results in one transaction, which is applied at most once.</summary>
    /// <param name="build">
    /// Reads and writes. It may be async and may run several times, as in <c>CommitAsync</c>. The job takes one
    /// condition and up to ten operations of the transaction's limit.
    /// </param>
    /// <param name="cancellationToken">Stops the waiting, not the write.</param>
    /// <returns>If the conditions did not hold, it has not succeeded, and the worker still holds the job.</returns>
    /// <exception cref="FenceLostException">The claim has ended, or the job was cancelled; not applied.</exception>
    public ValueTask<TransactionResult> CompleteAsync(
        Action<LoomTransaction> build,
        CancellationToken cancellationToken = default
    ) => CompleteWithAsync(build, cancellationToken);

    /// <inheritdoc cref="CompleteAsync(Action{LoomTransaction}, CancellationToken)"/>
    [OverloadResolutionPriority(1)]
    public ValueTask<TransactionResult> CompleteAsync(
        Func<LoomTransaction, Task> build,
        CancellationToken cancellationToken = default
    ) => CompleteWithAsync(build, cancellationToken);

    /// <inheritdoc cref="CompleteAsync(Action{LoomTransaction}, CancellationToken)"/>
    public ValueTask<TransactionResult> CompleteAsync(
        Func<LoomTransaction, ValueTask> build,
        CancellationToken cancellationToken = default
    ) => CompleteWithAsync(build, cancellationToken);

    /// <summary>
    /// Ends this attempt as failed. The job waits for its next attempt, or has failed for good if it has none left. In a
    /// step or an undo, this throws, and so ends the attempt of that step.
    /// </summary>
    /// <param name="error">Why; its first 2,000 characters are kept.</param>
    /// <param name="retry">False: there is no further attempt.</param>
    /// <param name="cancellationToken">Stops the waiting, not the write.</param>
    /// <exception cref="FenceLostException">The claim has ended; not applied.</exception>
    public async ValueTask FailAsync(string error, bool retry = true, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(error);
        _ = StepWork.AttemptOf(Run) is null
            ? await EndAsync(
                    () => retry ? Failure(error, null) : RunEnd.Failed(error, null),
                    null,
                    false,
                    cancellationToken
                )
                .ConfigureAwait(false)
            : throw new FailedByStepException(error, retry);
    }

    /// <summary>Ends this attempt without counting it. The job runs again after the delay, from its last progress.</summary>
    /// <param name="delay">From zero to 100 years.</param>
    /// <param name="cancellationToken">Stops the waiting, not the write.</param>
    /// <exception cref="FenceLostException">The claim has ended; not applied.</exception>
    public async ValueTask PostponeAsync(TimeSpan delay, CancellationToken cancellationToken = default)
    {
        JobOptions.CheckWait(delay);
        await EndAsync(() => RunEnd.Postponed(delay), null, isCompletion: false, cancellationToken)
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Sets what the completion stores as the job's result. Its parent reads it, and so do callers that await the job.
    /// Nothing is written before the completion, and an attempt that fails leaves no result.
    /// </summary>
    /// <exception cref="InvalidOperationException">The job has ended, or the caller is a step, which a later run leaves out.</exception>
    /// <exception cref="NotSupportedException">The value would not be read back.</exception>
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

    internal RunEnd Completion() => RunEnd.Completed(result, Run.HasUndo, Held.Worker.Options.KeepDone);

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

    private ValueTask<TransactionResult> CompleteWithAsync(Delegate build, CancellationToken token) =>
        EndAsync(Completion, build ?? throw new ArgumentNullException(nameof(build)), isCompletion: true, token);

    private ValueTask<TransactionResult> EndAsync(
        Func<RunEnd> end,
        Delegate? build,
        bool isCompletion,
        CancellationToken token
    )
    {
        StepWork.RequireOutside(Run);

        // Also if the build throws: a handler that swallows that must not complete its job without its results.
        TriedToEnd = true;
        return Run.WriteAsync(
            () => CommitAsync(build, (own, ct) => Held.EndAsync(end(), own, ct), token),
            isCompletion
        );
    }

    private ValueTask<TransactionResult> CommitAsync(
        Delegate? build,
        Func<Transaction, CancellationToken, ValueTask<TransactionResult>> send,
        CancellationToken token
    ) => build is null ? send(HeldJob.Nothing, token) : new CommitLoop(Held.Store, send).RunAsync(build, token);

    private ValueTask<TransactionResult> SaveAsync<T>(T progress, Delegate? build, CancellationToken token)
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
            if (!saved.Succeeded)
            {
                return saved;
            }

            Progress = bytes;
            Held.Progressed?.Invoke();
            return saved with { Results = [.. saved.Results.Take(own.Success.Count)] };
        }
    }
}
