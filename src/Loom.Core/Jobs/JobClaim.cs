using System.ComponentModel;
using System.Runtime.CompilerServices;
using Loom.Store.Jobs;
using Loom.Store.Records;

namespace Loom.Store;

/// <summary>
/// A job that this worker holds. The claim lasts as long as the worker renews its lease, however long the job runs.
/// Disposing of a claim that has not ended gives the job back, and the attempt does not count.
/// </summary>
/// <remarks>
/// Every write here carries the claim's fence, which the store checks. After the claim has ended, each one throws
/// <see cref="FenceLostException"/> and is not applied. So a job is completed once, although it may be begun several
/// times. Effects outside of the store can happen twice: give them the job's id or <see cref="Token"/>.
/// </remarks>
public sealed partial class JobClaim : IAsyncDisposable
{
    private static readonly Transaction Nothing = new([], [], []);

    internal JobClaim(HeldJob held, ReadOnlyMemory<byte> payload, ReadOnlyMemory<byte> progress)
    {
        Held = held;
        Payload = payload;
        Progress = progress;
    }

    /// <summary>The job's id.</summary>
    public string Id => Held.Id;

    /// <summary>The job as it was claimed. <see cref="JobInfo.Attempts"/> includes this attempt.</summary>
    public JobInfo Info => Held.Record.ToInfo(Held.Keys.Queue, Id, JobState.Running);

    /// <summary>What was enqueued.</summary>
    public ReadOnlyMemory<byte> Payload { get; }

    /// <summary>What this attempt or an earlier one reported last. Empty: begin at the start.</summary>
    public ReadOnlyMemory<byte> Progress { get; private set; }

    /// <summary>Cancelled when the job was cancelled or taken over, or the worker cannot renew its lease.</summary>
    public CancellationToken Lost => Held.Lost;

    /// <summary>The fence. A later attempt has a greater one.</summary>
    public FencingToken Token => Held.Fenced.Token;

    /// <summary>Writes other keys under the fence.</summary>
    public FencedStore Fenced => Held.Fenced;

    internal HeldJob Held { get; }

    /// <summary>Saves progress. The next attempt finds it in <see cref="Progress"/>. The claim does not need this to last.</summary>
    /// <exception cref="FenceLostException">The claim has ended; not applied.</exception>
    public async ValueTask HeartbeatAsync(
        ReadOnlyMemory<byte> progress,
        CancellationToken cancellationToken = default
    ) => await SaveAsync(progress, Nothing, cancellationToken).ConfigureAwait(false);

    /// <summary>Makes a token in place of the progress an error of the compiler.</summary>
    [Obsolete("Pass the progress before the token. A claim lasts without heartbeats.", error: true)]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ValueTask HeartbeatAsync(CancellationToken cancellationToken) => HeartbeatAsync(Progress, cancellationToken);

    /// <summary>Saves progress together with the writes of that step, so that a takeover neither repeats nor skips them.</summary>
    /// <param name="progress">For the next attempt. It is saved only if the transaction's conditions hold.</param>
    /// <param name="build">The step's reads and writes. It may be async and may run several times, as in <c>CommitAsync</c>.</param>
    /// <param name="cancellationToken">Stops the waiting, not the write.</param>
    /// <exception cref="FenceLostException">The claim has ended; not applied.</exception>
    public ValueTask<TransactionResult> HeartbeatAsync(
        ReadOnlyMemory<byte> progress,
        Action<TransactionBuilder> build,
        CancellationToken cancellationToken = default
    ) => CommitStepAsync(progress, build, cancellationToken);

    /// <inheritdoc cref="HeartbeatAsync(ReadOnlyMemory{byte}, Action{TransactionBuilder}, CancellationToken)"/>
    [OverloadResolutionPriority(1)]
    public ValueTask<TransactionResult> HeartbeatAsync(
        ReadOnlyMemory<byte> progress,
        Func<TransactionBuilder, Task> build,
        CancellationToken cancellationToken = default
    ) => CommitStepAsync(progress, build, cancellationToken);

    /// <inheritdoc cref="HeartbeatAsync(ReadOnlyMemory{byte}, Action{TransactionBuilder}, CancellationToken)"/>
    public ValueTask<TransactionResult> HeartbeatAsync(
        ReadOnlyMemory<byte> progress,
        Func<TransactionBuilder, ValueTask> build,
        CancellationToken cancellationToken = default
    ) => CommitStepAsync(progress, build, cancellationToken);

    /// <summary>Completes the job. A try without a response is repeated while the worker's lease lives.</summary>
    /// <exception cref="FenceLostException">The claim has ended; not applied.</exception>
    public async ValueTask CompleteAsync(CancellationToken cancellationToken = default) =>
        await Held.CompleteAsync(Nothing, cancellationToken).ConfigureAwait(false);

    /// <summary>Completes the job and writes its results in one transaction, which is applied at most once.</summary>
    /// <param name="build">
    /// Reads and writes. It may be async and may run several times, as in <c>CommitAsync</c>. The job takes one
    /// condition and up to ten operations of the transaction's limit.
    /// </param>
    /// <param name="cancellationToken">Stops the waiting, not the write.</param>
    /// <returns>If the conditions did not hold, it has not succeeded, and the worker still holds the job.</returns>
    /// <exception cref="FenceLostException">The claim has ended; not applied.</exception>
    public ValueTask<TransactionResult> CompleteAsync(
        Action<TransactionBuilder> build,
        CancellationToken cancellationToken = default
    ) => CommitEndAsync(build, cancellationToken);

    /// <inheritdoc cref="CompleteAsync(Action{TransactionBuilder}, CancellationToken)"/>
    [OverloadResolutionPriority(1)]
    public ValueTask<TransactionResult> CompleteAsync(
        Func<TransactionBuilder, Task> build,
        CancellationToken cancellationToken = default
    ) => CommitEndAsync(build, cancellationToken);

    /// <inheritdoc cref="CompleteAsync(Action{TransactionBuilder}, CancellationToken)"/>
    public ValueTask<TransactionResult> CompleteAsync(
        Func<TransactionBuilder, ValueTask> build,
        CancellationToken cancellationToken = default
    ) => CommitEndAsync(build, cancellationToken);

    /// <summary>Ends this attempt as failed. The job waits for its next attempt, or is put aside if it has none left.</summary>
    /// <param name="error">Why; its first 2,000 characters are kept.</param>
    /// <param name="retry">False: put the job aside now.</param>
    /// <param name="cancellationToken">Stops the waiting, not the write.</param>
    /// <exception cref="FenceLostException">The claim has ended; not applied.</exception>
    public ValueTask FailAsync(string error, bool retry = true, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(error);
        return Held.FailAsync(error, cause: null, retry, cancellationToken);
    }

    /// <summary>Ends this attempt without counting it. The job runs again after the delay, from its last progress.</summary>
    /// <param name="delay">From zero to 100 years.</param>
    /// <param name="cancellationToken">Stops the waiting, not the write.</param>
    /// <exception cref="FenceLostException">The claim has ended; not applied.</exception>
    public ValueTask PostponeAsync(TimeSpan delay, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(delay, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(delay, JobRecord.LongestWait);
        return Held.WaitAsync(Held.Record.GivenBack() with { Deaths = 0 }, delay, cancellationToken);
    }

    /// <summary>
    /// Sets what the completion stores as the job's result. Later steps read it, and so do callers that await the job.
    /// Nothing is written before the completion, and an attempt that fails leaves no result.
    /// </summary>
    /// <exception cref="InvalidOperationException">The job has ended.</exception>
    public void SetResult(ReadOnlyMemory<byte> result)
    {
        RequireOpen();
        Held.Result = result.ToArray();
    }

    /// <summary>
    /// Sets the steps that the completion adds. The steps that wait for this job then wait for those too. A job that is
    /// no step becomes their graph. Nothing is written before the completion.
    /// </summary>
    /// <param name="steps">They wait only for each other. Their ids are this job's, then <c>/:</c>, then their names.</param>
    /// <param name="anyKind">True: also kinds that only other servers handle. Default: a host refuses those, as in an enqueue.</param>
    /// <exception cref="ArgumentException">The steps wait in a cycle or for an unknown one, or the host has no handler for one.</exception>
    /// <exception cref="InvalidOperationException">The job has ended, has added steps already, or may not add these.</exception>
    public void AddSteps(JobGraph steps, bool anyKind = false)
    {
        ArgumentNullException.ThrowIfNull(steps);
        steps.RequireJsonOptions(Held.Store.JsonOptions);
        RequireOpen();
        string? wrong =
            Held.Steps is not null ? "has added steps already. Put all into one graph"
            : Held.Record.RunsOnFailure ? "runs after its graph has failed, so it cannot add steps. Enqueue another job"
            : Held.Record.IsStep && steps.HasFailureStep ? "is a step, and only the whole graph has a step for failures"
            : null;
        if (wrong is not null)
        {
            throw new InvalidOperationException($"The job {Id} {wrong}. Nothing was added.");
        }

        foreach (string? kind in anyKind ? [] : steps.Kinds)
        {
            Held.Queue.RequireKnown(kind, "call AddSteps(steps, anyKind: true)");
        }

        Held.Steps = steps.IsEmpty ? null : steps.ToWrites(Held.Keys, Id, Held.Record, Held.Store.Time.GetUtcNow());
    }

    /// <summary>The result of another step. Empty: it has set none.</summary>
    /// <param name="step">The name of a step that was added together with this one. For a step of that one: <c>name/:other</c>.</param>
    /// <param name="cancellationToken">Stops the reading.</param>
    /// <returns>Null: this is the step for failures, and that step is not done.</returns>
    /// <exception cref="InvalidOperationException">That step is not done, because this one does not wait for it.</exception>
    /// <exception cref="ArgumentException">This job is no step, or its graph has no such step.</exception>
    public async ValueTask<ReadOnlyMemory<byte>?> GetResultAsync(
        string step,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(step);
        JobDetails? other = Held.Record.IsStep
            ? await new LoomJobs(Held.Store, Held.Keys.Queue)
                .GetAsync(JobKeys.SiblingOf(Id, step), cancellationToken)
                .ConfigureAwait(false)
            : null;
        return other is null
                ? throw new ArgumentException($"The job {Id} has no step '{step}' beside it.", nameof(step))
            : other.Info.State == JobState.Done ? other.Result
            : Held.Record.RunsOnFailure ? default(ReadOnlyMemory<byte>?)
            : throw new InvalidOperationException(
                $"The step '{step}' is not done, so it has no result yet. Name it among the steps that {Id} waits for."
            );
    }

    /// <summary>Gives the job back unless it has ended. Never throws; without a quorum it waits for the lease's end.</summary>
    public ValueTask DisposeAsync() => Held.DisposeAsync();

    private void RequireOpen()
    {
        if (Held.HasEnded)
        {
            throw new InvalidOperationException(
                $"The job {Id} has ended. Call this before its completion. Nothing was written."
            );
        }
    }

    private ValueTask<TransactionResult> CommitStepAsync(
        ReadOnlyMemory<byte> progress,
        Delegate build,
        CancellationToken ct
    ) => new CommitLoop(Held.Store, (own, token) => SaveAsync(progress, own, token)).RunAsync(build, ct);

    private ValueTask<TransactionResult> CommitEndAsync(Delegate build, CancellationToken ct)
    {
        // Also if the build throws: a handler that swallows that must not complete its job without its results.
        Held.TriedToEnd = true;
        return new CommitLoop(Held.Store, Held.CompleteAsync).RunAsync(build, ct);
    }

    private async ValueTask<TransactionResult> SaveAsync(
        ReadOnlyMemory<byte> progress,
        Transaction own,
        CancellationToken token
    )
    {
        byte[] kept = progress.ToArray();
        Transaction whole = own with { Success = [.. own.Success, new PutOperation(Held.Keys.Progress[Id], kept)] };
        TransactionResult result = await Fenced.TransactAsync(whole, null, token).ConfigureAwait(false);
        if (!result.Succeeded)
        {
            return result;
        }

        Progress = kept;
        return result with { Results = [.. result.Results.Take(own.Success.Count)] };
    }
}
