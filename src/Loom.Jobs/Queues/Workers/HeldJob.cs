using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.ExceptionServices;
using Loom.Core.Locks;
using Loom.Core.Model;

namespace Loom.Jobs;

/// <summary>One worker's claim on one job, from the write that wins the job to the write that ends the claim.</summary>
/// <remarks>
/// <para>While a handler runs, the job can change under it. A caller may cancel the job or send it a signal, and
/// another worker may take it over after a pause of this one. The response to a write may also be lost. Yet the job
/// must end exactly once.</para>
/// <para>So a way to end the claim is not a fixed record, but a function of the newest record (<see cref="RunEnd"/>).
/// Its result is written under the condition that the record is unchanged. If that fails, the job is read again and the
/// function runs again. These invariants follow:</para>
/// <list type="bullet">
/// <item>The write that ends the claim also moves the job's key out of the running jobs. So a second try is refused,
/// and so is each later write under this claim (rule J2).</item>
/// <item>A job that was stopped during the claim is never completed. It goes back to the queue to be undone
/// (rule J2).</item>
/// <item>The new record names the claim that has ended it. So after a lost response, this worker can tell its own write
/// from another's (rule J2).</item>
/// <item>The worker does not claim the job again until this object is disposed of. So the job never runs twice at once
/// in one worker (rule J3).</item>
/// </list>
/// </remarks>
internal sealed partial class HeldJob : IAsyncDisposable
{
    /// <summary>The empty transaction, for a caller that has no reads or writes of its own.</summary>
    public static readonly Transaction Nothing = new([], [], []);

    private static readonly TimeSpan MinReadTime = TimeSpan.FromSeconds(30);

    private readonly RenewedLease lease;
    private readonly long epoch;
    private readonly Lock gate = new();

    // These sources are never disposed of, because the news that the claim has ended may arrive late and still cancels
    // them.
    private readonly CancellationTokenSource cancelled = new();
    private readonly CancellationTokenSource givenUp = new();
    private readonly CancellationTokenRegistration leaseLost;
    private volatile StoredJob stored;
    private Phase phase;

    /// <summary>
    /// Whether the worker's claim on the job is known to have ended. If only <see cref="IsLost"/> is true, the worker
    /// has lost its lease, but the store may still accept a write under the claim.
    /// </summary>
    private bool isGone;

    private bool isDisposed;
    private long changedAt;
    private long endedAt;

    /// <summary>Starts to track a job that this worker has just claimed in the store.</summary>
    /// <param name="worker">The worker that holds the claim.</param>
    /// <param name="self">The worker's lease at the time of the claim.</param>
    /// <param name="job">The job as the claim has written it.</param>
    /// <param name="waited">The job's record before the claim.</param>
    public HeldJob(WorkerParts worker, WorkerLease.Registration self, StoredJob job, JobRecord waited)
    {
        Worker = worker;
        lease = self.Lease;
        epoch = self.Epoch;
        stored = job;
        Record = job.Record;
        changedAt = job.ModRevision;
        Waited = waited;
        leaseLost = lease.Lost.UnsafeRegister(static held => ((HeldJob)held!).NoteLost(isGone: false), this);
        worker.View.Hold(this);
    }

    private enum Phase
    {
        Held,
        Ending,
        Ended,
    }

    public WorkerParts Worker { get; }

    public string Id => stored.Id;

    public ILoomStore Store => Worker.Store;

    public JobKeys Keys => Worker.Keys;

    /// <summary>
    /// The job's record as the worker wrote it when it claimed the job. <see cref="Newest"/> has later changes too.
    /// </summary>
    public JobRecord Record { get; }

    /// <summary>The job's record before the claim, which says what the job has waited for.</summary>
    public JobRecord Waited { get; }

    /// <summary>
    /// How this worker's run of the job has ended, such as <c>done</c> or <c>failed</c>, as the value of the metrics'
    /// tag <c>outcome</c>. It is null until then.
    /// </summary>
    public string? Outcome { get; private set; }

    public FencingToken Fence => field ??= new(epoch, new Revision(stored.CreateRevision), stored.Key);

    /// <summary>
    /// A condition for a transaction, which holds only while this worker's claim on the job has not ended.
    /// </summary>
    public Compare Stands => field ??= Conditions.CreateRevision(stored.Key) == stored.CreateRevision;

    public FencedStore Fenced => field ??= new(Store, Fence, isEpochChecked: true, () => NoteLost(isGone: true));

    /// <summary>
    /// The token that the handler gets. It is cancelled when the job is stopped or lost, runs out of time, or its
    /// worker stops.
    /// </summary>
    public CancellationToken Token => cancelled.Token;

    /// <summary>
    /// The token for work that may run at most once. Unlike <see cref="Token"/>, it is not cancelled when the job is only
    /// lost. No other worker repeats that work, so its result is still wanted (rule J17).
    /// </summary>
    public CancellationToken AtMostOnceToken => givenUp.Token;

    /// <summary>Whether the handler of a plain job that may run at most once has begun under this claim.</summary>
    public bool HasBegunOnce { get; set; }

    /// <summary>
    /// Whether work has begun that no other worker may repeat. Its writes are then retried through an outage that costs
    /// the worker its lease, until <see cref="WorkerStop"/> is cancelled.
    /// </summary>
    public bool AwaitsLateResult { get; set; }

    /// <summary>Cancelled when the worker begins to stop.</summary>
    public CancellationToken WorkerStop { get; set; }

    /// <summary>
    /// Whether this worker has lost its lease or the claim, so that another worker may have the job by now.
    /// </summary>
    public bool IsLost { get; private set; }

    /// <summary>Whether the job was cancelled, or has passed its deadline, since it was claimed.</summary>
    public bool IsStopped => stored.Record.EndsAs != Record.EndsAs;

    /// <inheritdoc cref="isGone"/>
    public bool IsGone => Volatile.Read(ref isGone);

    public bool HasEnded => phase == Phase.Ended;

    /// <summary>The last revision at which the job, its journal or its mailbox is known to have changed.</summary>
    public long ChangedAt => Volatile.Read(ref changedAt);

    /// <summary>
    /// A callback for when the job or its recorded steps have changed in the store. It must not block. Only a workflow
    /// sets it. While it is null, a stop of the job cancels <see cref="Token"/> at once.
    /// </summary>
    public Action? Changed { get; set; }

    /// <summary>The worker's count of running jobs, or null if the worker has no runner.</summary>
    public WorkerLoad? Load { get; set; }

    // Whether this claim may have written to the journal, or saved a progress. Each flag is set before the write,
    // because its response may be lost.
    public bool WroteSteps { get; set; }

    public bool WroteProgress { get; set; }

    /// <summary>
    /// Whether the job has finished a step, a wait or a child, or saved a new progress, since this worker claimed it.
    /// An attempt that fails after that counts as the first.
    /// </summary>
    public bool HasProgressed { get; set; }

    /// <summary>The job's record with the changes that other processes have made since the claim.</summary>
    public JobRecord Newest => stored.Record;

    /// <summary>
    /// The keys that a child of this job gets as its <see cref="JobRecord.StopKeys"/>, so that it does not start while
    /// this job or an ancestor is being stopped. A child in a clean-up gets none.
    /// </summary>
    public string StopKeysOfChildren => $"{Record.StopKeys}\n{Keys.StopKeyOf(Record)}".TrimStart('\n');

    /// <summary>
    /// A reader of the job's queue that is fresh enough to see this worker's claim on the job, and each change of the
    /// job that this worker has learned of.
    /// </summary>
    public JobReads Reads => new(JobReads.RunnerOf(Store, ReadConsistency.AtLeast(new(ChangedAt))), Keys);

    public string IdempotencyKeyOf(string part) => Convert.ToHexStringLower(Record.HashOf(Id, part), 0, 16);

    /// <summary>
    /// Updates this worker's copy of the job it holds to the state at a revision. If the job was stopped or the claim
    /// on it is gone, it cancels the handler's token. An older revision is ignored. <paramref name="job"/> may be null
    /// if the job is neither ready nor running.
    /// </summary>
    public void See(StoredJob? job, long revision)
    {
        lock (gate)
        {
            if (revision <= stored.CreateRevision || revision < changedAt)
            {
                return;
            }

            // The claim has checked the job's parent, so a record that names another one is not this job (rule J15).
            if (
                job?.State != JobState.Running
                || job.CreateRevision != stored.CreateRevision
                || !ParentLink.IsSame(job.Record, Record)
            )
            {
                NoteLost(isGone: true);
                if (
                    phase == Phase.Held
                    && (!IsSameRun(job) || job.Record.IsCancelledByCaller != Record.IsCancelledByCaller)
                )
                {
                    _ = givenUp.CancelAsync();
                }

                return;
            }

            bool stops = job.Record.EndsAs != stored.Record.EndsAs;
            stored = job;
            changedAt = revision;

            // A workflow cancels its steps one by one, because those of a clean-up must finish. A handler that may
            // run only once gets time to finish, or its outcome would be unknown.
            if (stops && Changed is null)
            {
                Cancel(HasBegunOnce && !job.Record.IsCancelledByCaller ? Worker.Options.DrainTimeout : TimeSpan.Zero);
            }
        }

        Changed?.Invoke();
    }

    /// <summary>
    /// Returns whether a job is still the open one that this worker had claimed, even if another worker holds it now. It is not if it
    /// has ended, has started anew, was ended by force or names another parent.
    /// </summary>
    public bool IsSameRun([NotNullWhen(true)] StoredJob? job) =>
        job?.Record is { IsOpen: true } now
        && (now.Nonce, now.Restarts, now.Termination) == (Record.Nonce, Record.Restarts, Record.Termination)
        && ParentLink.IsSame(now, Record);

    /// <summary>
    /// Cancels the handler's token after a delay, which may be zero. The token's callbacks run on another thread.
    /// </summary>
    public void Cancel(TimeSpan after)
    {
        if (after > TimeSpan.Zero)
        {
            cancelled.CancelAfter(after);
            givenUp.CancelAfter(after);
        }
        else
        {
            _ = cancelled.CancelAsync();
            _ = givenUp.CancelAsync();
        }
    }

    /// <summary>
    /// Drops the claim without a write, so that a test can simulate the death of the worker and a takeover.
    /// </summary>
    public void Drop() => NoteLost(isGone: true);

    /// <summary>
    /// Reads the held job and runs the reads in <paramref name="more"/>, linearizably, and updates this worker's copy
    /// of the job. Call it after a write was refused or its response was lost.
    /// </summary>
    public async ValueTask<(StoredJob? Job, OperationResult[] More)> ReadAsync(
        Operation[] more,
        CancellationToken token
    )
    {
        JobReads reads = new(JobReads.RunnerOf(Store, null), Keys);
        ((StoredJob? job, OperationResult[] results, Revision revision), _) = await IdempotentRetry
            .RunAsync(() => reads.JobAsync(Id, more, token), KeepsTrying, token)
            .ConfigureAwait(false);
        See(job, revision.Number);
        return (job, results);
    }

    /// <summary>Runs a read, and retries it after transient errors such as a change of leader.</summary>
    /// <remarks>
    /// A read can fail for ever while the lease lives, as when its response does not fit into the heap. The job would then
    /// count as running, and no one would be told. So the last error is thrown after <see cref="MaxReadTime"/>.
    /// </remarks>
    public async ValueTask RepeatAsync(Func<ValueTask> read)
    {
        long began = Stopwatch.GetTimestamp();
        bool MayTryAgain() => KeepsTrying() && Stopwatch.GetElapsedTime(began) < MaxReadTime;
        async ValueTask<bool> ReadAsync()
        {
            await read().ConfigureAwait(false);
            return true;
        }

        await IdempotentRetry.RunAsync(ReadAsync, MayTryAgain, Token).ConfigureAwait(false);
    }

    /// <summary>Throws if this worker's claim on the job is known to have ended. It does not ask the store.</summary>
    /// <exception cref="FenceLostException">The claim has ended.</exception>
    public void RequireStanding()
    {
        if (IsGone)
        {
            throw Refusal();
        }
    }

    /// <summary>
    /// Sends writes of the job and the caller's own transaction as one transaction. It retries if no response comes.
    /// </summary>
    /// <param name="guards">
    /// The conditions of the job's writes. They must hold only while the claim exists, and no longer once the writes
    /// are applied. That makes the retry safe.
    /// </param>
    /// <param name="writes">The writes of the job.</param>
    /// <param name="own">The caller's writes, with the conditions that protect what the caller has read.</param>
    /// <param name="role">How much of the quota the writes may fill.</param>
    /// <param name="token">Cancels the wait. A write that was already sent may still be applied.</param>
    /// <returns>
    /// The result, which has not succeeded if a condition of the caller has failed, and is null if a guard may have
    /// failed. <c>InDoubt</c> says whether an earlier try may have been applied.
    /// </returns>
    public async ValueTask<(TransactionResult? Result, bool InDoubt)> SendAsync(
        Compare[] guards,
        IReadOnlyList<Operation> writes,
        Transaction own,
        BacklogRole role,
        CancellationToken token
    )
    {
        token.ThrowIfCancellationRequested();
        bool isShared = own is { Compares: [], Success: [], Turn: null };

        // If the transaction fails, this branch checks the guards alone. So we can tell a failed guard from a change of
        // something that the caller has read.
        Operation[] otherwise = own.Compares.Count == 0 ? [] : [new NestedOperation(new(guards, [], []))];
        Transaction whole = isShared
            ? new(guards, writes, []) { BacklogRole = role }
            : new([.. guards, .. own.Compares], [.. own.Success, .. writes], otherwise)
            {
                Turn = own.Turn,
                BacklogRole = role,
            };
        ValueTask<TransactionResult> TryAsync() =>
            new(isShared ? Worker.Shared.RunAsync(whole).WaitAsync(token) : Store.TransactAsync(whole, null, token));
        try
        {
            (TransactionResult result, bool inDoubt) = await IdempotentRetry
                .RunAsync(TryAsync, KeepsTrying, token)
                .ConfigureAwait(false);
            bool guardsHeld = result.Succeeded || result.Results is [TransactionResult { Succeeded: true }];
            return guardsHeld ? (result, inDoubt) : (null, inDoubt || result.WasConfirmedByRetry);
        }
        catch (OutcomeUnknownException doubt)
            when (doubt.InnerException is LoomException { Code: LoomErrorCode.LeaseNotFound } refusal)
        {
            // The store checks a put's lease only after the guards have held, and they hold only once. So no earlier
            // try was applied, and the outcome is known. A try that is still in flight names the same lease, and will
            // be refused too.
            ExceptionDispatchInfo.Throw(refusal);
            throw;
        }
    }

    /// <summary>
    /// Returns the pause before an idempotent call is retried, or null if the error is permanent or the worker has
    /// given up.
    /// </summary>
    public TimeSpan? PauseBeforeRetry(LoomException error) =>
        error.MayRetryIfIdempotent && KeepsTrying() ? IdempotentRetry.Pause : null;

    public FenceLostException Refusal(string why = "has gone to another worker, or was given back") =>
        new($"The job {Id} {why}. Outcome of this write: not applied. Stop this work.", Fence);

    /// <summary>
    /// Returns whether a call is retried after a transient error. Without a quorum, the lease soon ends that.
    /// </summary>
    private Func<bool> KeepsTrying => field ??= () => lease.Lives || WaitsOutOutage;

    /// <summary>
    /// How long a read is retried. An outage that the worker sits out must not fail an attempt, so this is well above its
    /// silence timeout.
    /// </summary>
    private TimeSpan MaxReadTime => MinReadTime + Worker.Options.SilenceTimeout;

    private bool WaitsOutOutage =>
        AwaitsLateResult && !WorkerStop.IsCancellationRequested && !givenUp.IsCancellationRequested;

    private void NoteLost(bool isGone)
    {
        lock (gate)
        {
            IsLost = true;
            this.isGone |= isGone;
            CancelIfLost();
        }
    }

    /// <summary>
    /// Cancels the handler's token if the worker has lost its claim on the job, except while it is ending that claim
    /// itself. Its own write makes the claim disappear, and that must not cancel the call which waits for that write.
    /// </summary>
    private void CancelIfLost()
    {
        if (!IsLost || phase != Phase.Held)
        {
            return;
        }

        _ = cancelled.CancelAsync();

        // A store that has ended cannot take a late result either.
        if (Store.History.HasEnded)
        {
            _ = givenUp.CancelAsync();
        }
    }
}

/// <summary>
/// Thrown if a signal arrives between the return of a workflow and the completion of its job. The job goes back to the
/// queue, so that its next run can take the signal into account.
/// </summary>
internal sealed class SignalArrivedException : Exception;
