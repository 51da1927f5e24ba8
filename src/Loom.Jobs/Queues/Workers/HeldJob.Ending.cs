using Loom.Core.Locks;
using Loom.Core.Model;
using Loom.Core.Records;

namespace Loom.Jobs;

// The write that ends a claim, which is applied exactly once even after a cancel or a lost response (rule J2).
internal sealed partial class HeldJob
{
    /// <summary>
    /// Ends this worker's claim on the job, and stores the outcome <paramref name="end"/> in one transaction with the
    /// caller's own writes.
    /// </summary>
    /// <returns>
    /// The result of the write. If something that the caller has read has changed, it has not succeeded, and the worker
    /// still holds the job.
    /// </returns>
    /// <exception cref="FenceLostException">
    /// The claim is gone, or the job was stopped and so cannot be completed.
    /// </exception>
    /// <exception cref="SignalArrivedException">
    /// A signal has arrived that the workflow must see before it completes.
    /// </exception>
    public async ValueTask<TransactionResult> EndAsync(RunEnd end, Transaction own, CancellationToken token)
    {
        lock (gate)
        {
            if (phase != Phase.Held)
            {
                throw new InvalidOperationException(
                    $"The job {Id} was already completed, failed, postponed or given back. Nothing was written."
                );
            }

            phase = Phase.Ending;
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
                Outcome = hasEnded ? end.Outcome : null;
                endedAt = hasEnded ? written.Result!.Revision.Number : 0;
                phase = phase == Phase.Ending && !hasEnded ? Phase.Held : Phase.Ended;
                CancelIfLost();
            }
        }

        if (Outcome is not null && written.Record is { State: JobState.Dead, ParentData: null } dead)
        {
            Outcome = "dead";
            await Worker.DiedAsync(Id, dead, token).ConfigureAwait(false);
        }

        if (Outcome is not null && written.Record is { State: JobState.Done, HasMailbox: true })
        {
            await Store.DroppedErrors.AwaitAsync(LogUnreadSignalsAsync(), "count unread signals").ConfigureAwait(false);
        }

        return written.Result!;
    }

    /// <summary>
    /// Returns the job to its queue, unless this worker's claim on it has already ended. If that write fails,
    /// <see cref="JobLook"/> returns the job later (rule J3).
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        try
        {
            if (phase == Phase.Held && !isGone)
            {
                await EndAsync(RunEnd.GivenBack, Nothing, CancellationToken.None).ConfigureAwait(false);
            }
        }
        catch (InvalidOperationException)
        {
            // The handler has ended the job just now, or the store is closed.
        }
        catch (LoomException exception)
        {
            Store.DroppedErrors.Note(exception, "return a job to its queue");
        }

        phase = Phase.Ended;
        if (!Interlocked.Exchange(ref isDisposed, true))
        {
            leaseLost.Unregister();
            Worker.View.Leave(Id, lease.History.HasEnded ? 0 : endedAt);
        }
    }

    /// <summary>
    /// Writes the outcome of the job's run, which ends this worker's claim. It starts over with the newest record each
    /// time that another process has changed the job.
    /// </summary>
    private async ValueTask<(TransactionResult, JobRecord)> WriteAsync(
        RunEnd end,
        Transaction own,
        CancellationToken token
    )
    {
        int lostLeases = 0;
        for (bool wasInDoubt = false; ; )
        {
            StoredJob known = stored;
            DateTimeOffset now = Store.Time.GetUtcNow();
            JobRecord next = Next(known, end, now);
            LeaseId retention = LeaseId.None;
            try
            {
                retention = next is { State: JobState.Done, ExpiresAt: null }
                    ? await RetentionLeaseAsync(lostLeases, token).ConfigureAwait(false)
                    : LeaseId.None;
                List<Operation> writes = JobWrites.Move(Keys, Id, known, next, now, retention.Number);
                writes.AddRange(end.Writes?.Invoke(next) ?? []);

                // The caller's writes may enqueue jobs. The condition on the claim shows the replica that a worker
                // sends them, so they may use the reserved part of the quota (rule J5).
                Compare[] guards = own.Success.Count == 0 ? [known.Unchanged] : [Stands, known.Unchanged];
                Compare? signalGuard = known.Record.HasMailbox ? end.SignalGuard?.Invoke(known.Record) : null;
                (TransactionResult? result, bool inDoubt) = await SendAsync(
                        signalGuard is null ? guards : [.. guards, signalGuard],
                        writes,
                        own,
                        BacklogRole.Worker,
                        token
                    )
                    .ConfigureAwait(false);
                wasInDoubt |= inDoubt;
                if ((result ?? await FindOwnAsync(wasInDoubt, token).ConfigureAwait(false)) is { } found)
                {
                    return (found, next);
                }

                if (signalGuard is not null && !inDoubt && stored.ModRevision == known.ModRevision)
                {
                    throw new SignalArrivedException();
                }
            }
            catch (LoomException refusal)
                when (refusal.Code == LoomErrorCode.LeaseNotFound
                    && retention != LeaseId.None
                    && ++lostLeases < SharedLeases.MaxTries
                )
            {
                SharedLeases.Forget(Store, retention);
            }
        }
    }

    /// <summary>
    /// Returns a shared lease that deletes the record of a completed job after its retention. The grant is retried
    /// after transient errors, as the completion itself is.
    /// </summary>
    private ValueTask<LeaseId> RetentionLeaseAsync(int lostLeases, CancellationToken token) =>
        Retries.RunAsync(
            () =>
                SharedLeases
                    .For(Store, lostLeases)
                    .TakeAsync(Store, Keys.Done.Text(""), Worker.Options.DoneRetention, LeaseTraits.Reserved, token),
            (error, _) => PauseBeforeRetry(error),
            token
        );

    /// <summary>
    /// Returns the job's record with the outcome <paramref name="end"/> applied to the newest known record. If the job
    /// was stopped while this worker held it, a completion throws, and any other outcome returns the job to the queue.
    /// </summary>
    private JobRecord Next(StoredJob known, RunEnd end, DateTimeOffset now)
    {
        if (known.Record.EndsAs != Record.EndsAs)
        {
            end = end.IsCompletion ? throw Refusal("was cancelled, or has passed its deadline") : RunEnd.GivenBack;
        }

        JobRecord next = end.Change(
            known.Record with
            {
                LostVersion = WroteSteps ? 0 : known.Record.LostVersion,
                Claim = known.CreateRevision,
                HasSteps = known.Record.HasSteps || WroteSteps,
                HasProgress = known.Record.HasProgress || WroteProgress,
                Suspects = WroteSteps || WroteProgress ? null : known.Record.Suspects,
            },
            now
        );

        // The sender that opens a mailbox needs an unchanged record. It might never find one in a workflow that keeps
        // coming back, so such a workflow opens its mailbox itself.
        if (end.Outcome == RunEnd.Continues || (end.Outcome == RunEnd.Waits && Waited.WaitsFor is not null))
        {
            next = next.WithMailbox();
        }

        // The record may have changed since the workflow read its journal, for example by a signal. The job must then
        // run again at once, and not wait (rule J11).
        return Worker.Kept(known.ModRevision > end.Seen ? next.Woken(now) : next, now);
    }

    /// <summary>
    /// Reads the job after the write that ends this worker's claim may have been refused, to find out whether an
    /// earlier try of that write was applied. The job's record names the claim that has ended it.
    /// </summary>
    /// <returns>
    /// A successful result if an earlier try was applied, or null if the claim still exists and the caller must try
    /// again.
    /// </returns>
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

        // The job was deleted or replaced meanwhile, so nothing tells whether our write was applied.
        if (inDoubt && job?.Record.Nonce != Record.Nonce)
        {
            throw IdempotentRetry.Unknown(null);
        }

        RequireStanding();
        return null;
    }

    /// <summary>
    /// Logs how many signals a completed job has not read. Senders do not hold a completion back, so that number is known
    /// only afterwards.
    /// </summary>
    private async Task LogUnreadSignalsAsync()
    {
        RangeQuery count = new(Keys.SignalsOf(Record).All) { CountOnly = true, Revision = new(endedAt - 1) };
        RangeResult unread = await Store.RangeAsync(count, ReadConsistency.AtLeast(new(endedAt))).ConfigureAwait(false);
        if (unread.TotalCount > 0)
        {
            Worker.Log.SignalsUnread(Id, Keys.Queue, (int)unread.TotalCount);
        }
    }
}
