using System.Runtime.ExceptionServices;
using System.Security.Cryptography;
using Loom.Store.Locks;
using Loom.Store.Model;
using Loom.Store.Records;

namespace Loom.Jobs;

/// <summary>
/// A claim from its beginning to its end. Others may change the job's record meanwhile, as a cancel does. So each way to
/// end the claim is a function of the record, and one transaction under the condition that it is unchanged (J2).
/// </summary>
internal sealed class HeldJob : IAsyncDisposable
{
    public static readonly Transaction Nothing = new([], [], []);

    private readonly RenewedLease lease;
    private readonly long epoch;
    private readonly Lock gate = new();

    // Never disposed of: a late word that the claim has ended must find it.
    private readonly CancellationTokenSource cancelled = new();
    private readonly CancellationTokenRegistration leaseLost;
    private volatile StoredJob stored;
    private Phase phase;
    private bool isGone;
    private bool isDisposed;
    private long changedAt;
    private long endedAt;

    /// <param name="worker">The holder.</param>
    /// <param name="self">Its lease.</param>
    /// <param name="job">As the claim has written it.</param>
    /// <param name="waited">The record before that.</param>
    public HeldJob(WorkerParts worker, WorkerLease.Registration self, StoredJob job, JobRecord waited)
    {
        (Worker, lease, epoch, stored, Record) = (worker, self.Lease, self.Epoch, job, job.Record);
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

    /// <summary>As it was claimed.</summary>
    public JobRecord Record { get; }

    /// <summary>The record before the claim, which says what the job has waited for.</summary>
    public JobRecord Waited { get; }

    /// <summary>How the holder has ended the claim, in the words of the metrics. Null: it has not.</summary>
    public string? Outcome { get; private set; }

    public FencingToken Fence => field ??= new(epoch, new Revision(stored.CreateRevision), stored.Key);

    /// <summary>The condition that this claim has not ended.</summary>
    public Compare Stands => field ??= Conditions.CreateRevision(stored.Key) == stored.CreateRevision;

    public FencedStore Fenced => field ??= new(Store, Fence, lease.History, () => NoteLost(isGone: true));

    /// <summary>The handler's token.</summary>
    public CancellationToken Token => cancelled.Token;

    /// <summary>Another worker may have the job by now.</summary>
    public bool IsLost { get; private set; }

    /// <summary>The job was cancelled, or has passed its deadline, since this claim began.</summary>
    public bool IsStopped => stored.Record.EndsAs != Record.EndsAs;

    public bool HasEnded => phase == Phase.Ended;

    /// <summary>The last revision at which the job or its journal is known to have changed.</summary>
    public long ChangedAt => Volatile.Read(ref changedAt);

    /// <summary>Hears of such a change. It must not block. Null: a stop cancels the token at once.</summary>
    public Action? Changed { get; set; }

    /// <summary>Hears of progress, which shows that the job does not kill its worker at once (J4).</summary>
    public Action? Progressed { get; set; }

    // What this claim may have written. They are set before the write, because its response may be lost.
    public bool WroteSteps { get; set; }

    public bool WroteProgress { get; set; }

    /// <summary>Whether this claim has taken the job further. An attempt that fails after that counts as the first.</summary>
    public bool HasProgressed { get; set; }

    /// <summary>The record with the changes that others have made since the claim.</summary>
    public JobRecord Newest => stored.Record;

    public long SignalsSent => Newest.Signals;

    /// <summary>The <see cref="JobRecord.StopKeys"/> of a child that is called now. One that cleans up has none.</summary>
    public string? StopKeysOfChildren =>
        Record.EndsAs is null ? $"{Record.StopKeys}\n{Keys.StopKeyOf(Record)}".TrimStart('\n') : null;

    /// <summary>Reads that see the claim, and each change that the holder has heard of.</summary>
    public JobReads Reads => new(JobReads.RunnerOf(Store, ReadConsistency.AtLeast(new(ChangedAt))), Keys);

    /// <summary>A hash that is the same in each run of the job, also after a restore.</summary>
    public byte[] HashOf(string part) =>
        SHA256.HashData(KeyText.Bytes($"{Record.Nonce} {Record.Restarts} {Id}\t{part}"));

    public string IdempotencyKeyOf(string part) => Convert.ToHexStringLower(HashOf(part), 0, 16);

    /// <summary>The job as it is at a revision. Null: it is neither ready nor running.</summary>
    public void See(StoredJob? job, long revision)
    {
        lock (gate)
        {
            if (revision <= stored.CreateRevision || revision < changedAt)
            {
                return;
            }

            if (job?.State != JobState.Running || job.CreateRevision != stored.CreateRevision)
            {
                NoteLost(isGone: true);
                return;
            }

            bool stops = job.Record.EndsAs != stored.Record.EndsAs;
            (stored, changedAt) = (job, revision);

            // A workflow's run cancels its steps sooner where it can.
            if (stops)
            {
                Cancel(Changed is null ? TimeSpan.Zero : Worker.Options.DrainTimeout);
            }
        }

        Changed?.Invoke();
    }

    /// <summary>Cancels the handler's token. Its callbacks run on another thread.</summary>
    public void Cancel(TimeSpan after)
    {
        if (after > TimeSpan.Zero)
        {
            cancelled.CancelAfter(after);
        }
        else
        {
            _ = cancelled.CancelAsync();
        }
    }

    /// <summary>For a test: the worker forgets the job without a write, as if it had died and another one had come.</summary>
    public void Drop() => NoteLost(isGone: true);

    /// <summary>Reads the job, after a write was refused or its response was lost.</summary>
    public async ValueTask<(StoredJob? Job, OperationResult[] More)> ReadAsync(
        Operation[] more,
        CancellationToken token
    )
    {
        JobReads reads = new(JobReads.RunnerOf(Store, null), Keys);
        ((StoredJob? job, OperationResult[] results, Revision revision), _) = await IdempotentRetry
            .RunAsync(() => reads.JobAsync(Id, more, token), lease, token)
            .ConfigureAwait(false);
        See(job, revision.Number);
        return (job, results);
    }

    /// <summary>Repeats a read through a change of leader.</summary>
    public async ValueTask RepeatAsync(Func<ValueTask> read) =>
        await IdempotentRetry
            .RunAsync(
                async () =>
                {
                    await read().ConfigureAwait(false);
                    return true;
                },
                lease,
                Token
            )
            .ConfigureAwait(false);

    /// <exception cref="FenceLostException">The claim has ended.</exception>
    public void RequireStanding()
    {
        if (Volatile.Read(ref isGone))
        {
            throw Refusal("has gone to another worker, or was given back");
        }
    }

    /// <summary>Sends the caller's transaction together with writes of the job. A try without a response is repeated.</summary>
    /// <param name="guards">They hold only once, and only while the claim stands.</param>
    /// <param name="writes">The job's own.</param>
    /// <param name="own">The caller's writes. Its conditions protect what the caller has read.</param>
    /// <param name="token">Stops the waiting, not the write.</param>
    /// <returns>The caller's result, or null if a guard may have failed. And whether an earlier try may have been applied.</returns>
    public async ValueTask<(TransactionResult? Result, bool InDoubt)> SendAsync(
        Compare[] guards,
        IReadOnlyList<Operation> writes,
        Transaction own,
        CancellationToken token
    )
    {
        token.ThrowIfCancellationRequested();
        own.History?.ThrowIfEnded();
        bool isShared = own is { Compares: [], Success: [], Turn: null };

        // If the transaction fails, this tells a guard that has failed from a read of the caller that has changed.
        Operation[] otherwise = own.Compares.Count == 0 ? [] : [new NestedOperation(new(guards, [], []))];
        Transaction whole = isShared
            ? new(guards, writes, []) { History = lease.History }
            : new([.. guards, .. own.Compares], [.. own.Success, .. writes], otherwise)
            {
                History = lease.History,
                Turn = own.Turn,
            };
        ValueTask<TransactionResult> TryAsync() =>
            new(isShared ? Worker.Shared.RunAsync(whole).WaitAsync(token) : Store.TransactAsync(whole, null, token));
        try
        {
            (TransactionResult result, bool inDoubt) = await IdempotentRetry
                .RunAsync(TryAsync, lease, token)
                .ConfigureAwait(false);
            bool guardsHeld = result.Succeeded || result.Results is [TransactionResult { Succeeded: true }];
            return guardsHeld ? (result, inDoubt) : (null, inDoubt || result.WasConfirmedByRetry);
        }
        catch (OutcomeUnknownException doubt)
            when (doubt.InnerException is LoomException { Code: LoomErrorCode.LeaseNotFound } refusal)
        {
            // The store looks at a put's lease only after the guards have held, and they hold only once. So no earlier try
            // was applied. One that is still on its way names the same lease, and will be refused too.
            ExceptionDispatchInfo.Throw(refusal);
            throw;
        }
        catch (LoomException refusal)
            when (refusal is { Code: LoomErrorCode.NewEpoch, Outcome: WriteOutcome.NotApplied }
                && lease.History.HasEnded
            )
        {
            NoteLost(isGone: true);
            throw FenceErrors.OtherHistory(Fence, lease.History.Reason!);
        }
    }

    /// <summary>The pause before a call that is safe to repeat is retried, or null if the error lasts or the claim is lost.</summary>
    public TimeSpan? PauseBeforeRetry(LoomException error) =>
        error.MayRetryIfIdempotent && lease.Lives ? IdempotentRetry.Pause : null;

    /// <summary>Ends the claim, together with the caller's transaction. If a read of the caller has changed, the claim stands.</summary>
    public async ValueTask<TransactionResult> EndAsync(RunEnd end, Transaction own, CancellationToken token)
    {
        lock (gate)
        {
            phase =
                phase == Phase.Held
                    ? Phase.Ending
                    : throw new InvalidOperationException(
                        $"The job {Id} was already completed, failed, postponed or given back. Nothing was written."
                    );
        }

        (TransactionResult? Result, JobRecord? Record) written = default;
        try
        {
            written = await WriteAsync(end, own, token).ConfigureAwait(false);
        }
        finally
        {
            lock (gate)
            {
                bool hasEnded = written.Result is { Succeeded: true };
                (Outcome, endedAt) = hasEnded ? (end.Outcome, written.Result!.Revision.Number) : (null, 0);
                phase = phase == Phase.Ending && !hasEnded ? Phase.Held : Phase.Ended;
                CancelIfLost();
            }
        }

        if (Outcome is not null && written.Record is { State: JobState.Dead, ParentData: null } dead)
        {
            Outcome = "dead";
            await Worker.DiedAsync(Id, dead, token).ConfigureAwait(false);
        }

        return written.Result!;
    }

    /// <summary>Gives the job back unless the claim has ended. If that fails, the worker's upkeep does it (J3).</summary>
    public async ValueTask DisposeAsync()
    {
        try
        {
            if (phase == Phase.Held && !isGone)
            {
                await EndAsync(RunEnd.GivenBack, Nothing, CancellationToken.None).ConfigureAwait(false);
            }
        }
        catch (Exception exception) when (exception is LoomException or InvalidOperationException) { }

        phase = Phase.Ended;
        if (!Interlocked.Exchange(ref isDisposed, true))
        {
            leaseLost.Unregister();
            Worker.View.Leave(Id, lease.History.HasEnded ? 0 : endedAt);
        }
    }

    private async ValueTask<(TransactionResult, JobRecord)> WriteAsync(
        RunEnd end,
        Transaction own,
        CancellationToken token
    )
    {
        int lostKeepers = 0;
        for (bool wasInDoubt = false; ; )
        {
            (StoredJob known, DateTimeOffset now) = (stored, Store.Time.GetUtcNow());
            JobRecord next = Next(known, end, now);
            LeaseId keeper = LeaseId.None;
            try
            {
                keeper = next is { State: JobState.Done, ExpiresAt: null }
                    ? await KeeperAsync(lostKeepers, token).ConfigureAwait(false)
                    : LeaseId.None;
                List<Operation> writes = JobWrites.Move(Keys, Id, known, next, now, keeper.Number);
                writes.AddRange(end.Writes?.Invoke(next) ?? []);

                // The fence shows a replica that this is a worker's write, whose enqueues may use the reserve (J5).
                Compare[] guards = own.Success.Count == 0 ? [known.Unchanged] : [Stands, known.Unchanged];
                (TransactionResult? result, bool inDoubt) = await SendAsync(guards, writes, own, token)
                    .ConfigureAwait(false);
                wasInDoubt |= inDoubt;
                if ((result ?? await FindOwnAsync(wasInDoubt, token).ConfigureAwait(false)) is { } found)
                {
                    return (found, next);
                }
            }
            catch (LoomException refusal)
                when (refusal.Code == LoomErrorCode.LeaseNotFound
                    && keeper != LeaseId.None
                    && ++lostKeepers < SharedLeases.MaxTries
                )
            {
                SharedLeases.Forget(Store, keeper);
            }
        }
    }

    /// <summary>The lease for a job that is done. Its grant is repeated, as the completion itself is.</summary>
    private ValueTask<LeaseId> KeeperAsync(int lostKeepers, CancellationToken token) =>
        Retries.RunAsync(
            () =>
                SharedLeases
                    .For(Store, lostKeepers)
                    .TakeAsync(Store, Keys.Done.Text(""), Worker.Options.DoneRetention, LeaseTraits.Reserved, token),
            (error, _) => PauseBeforeRetry(error),
            token
        );

    private JobRecord Next(StoredJob known, RunEnd end, DateTimeOffset now)
    {
        if (known.Record.EndsAs != Record.EndsAs)
        {
            end = end.IsCompletion ? throw Refusal("was cancelled, or has passed its deadline") : RunEnd.GivenBack;
        }

        if (end.SignalsSeen < known.Record.Signals)
        {
            throw new SignalArrivedException();
        }

        JobRecord next = end.Change(
            known.Record with
            {
                Claim = known.CreateRevision,
                HasSteps = known.Record.HasSteps || WroteSteps,
                HasProgress = known.Record.HasProgress || WroteProgress,
                Suspects = WroteSteps || WroteProgress ? null : known.Record.Suspects,
            },
            now
        );

        // A signal has come that the handler has not seen (J11).
        return Worker.Kept(known.ModRevision > end.Seen ? next.Woken(now) : next, now);
    }

    /// <summary>Null: the claim stands. The record of a job names the claim that has ended by its own write.</summary>
    private async ValueTask<TransactionResult?> FindOwnAsync(bool inDoubt, CancellationToken token)
    {
        StoredJob? job;
        try
        {
            (job, _) = await ReadAsync([], token).ConfigureAwait(false);
        }
        catch (Exception exception) when (inDoubt && exception is LoomException or ObjectDisposedException)
        {
            throw IdempotentRetry.Unknown(exception);
        }

        if (inDoubt && job?.Record.Claim == stored.CreateRevision)
        {
            return new()
            {
                Revision = new(job.ModRevision),
                Succeeded = true,
                WasConfirmedByRetry = true,
            };
        }

        // The record of this job may be gone, and its key used again.
        if (inDoubt && job?.Record.Nonce != Record.Nonce)
        {
            throw IdempotentRetry.Unknown(null);
        }

        RequireStanding();
        return null;
    }

    private FenceLostException Refusal(string why) =>
        new($"The job {Id} {why}. Outcome of this write: not applied. Stop this work.", Fence);

    private void NoteLost(bool isGone)
    {
        lock (gate)
        {
            (IsLost, this.isGone) = (true, this.isGone || isGone);
            CancelIfLost();
        }
    }

    /// <summary>Not while the holder ends the job: its own write ends the claim, and must not cancel its own call.</summary>
    private void CancelIfLost()
    {
        if (IsLost && phase == Phase.Held)
        {
            Cancel(TimeSpan.Zero);
        }
    }
}

/// <summary>A signal has come while the workflow returned. The job is given back, and its next run decides with that signal.</summary>
internal sealed class SignalArrivedException : Exception;
