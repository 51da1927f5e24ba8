using Loom.Core.Model;
using Loom.Core.Records;
using Loom.Core.Runtime;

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

        if (Outcome is not null)
        {
            Worker.LogIfInNeed(Id, written.Record!, Record);
        }

        if (Outcome is not null && written.Record is { State: JobState.Done, HasMailbox: true })
        {
            await Store.DroppedErrors.AwaitAsync(LogUnreadSignalsAsync(), "count unread signals").ConfigureAwait(false);
        }

        if (Outcome is not null && written.Record is { ExpiresAt: null } done && Worker.Ids.Outlasts(done))
        {
            Worker.Ids.NoteAdded();
        }

        return written.Result!;
    }

    /// <summary>
    /// Returns the job to its queue, unless this worker's claim on it has already ended. It parks a job that must not run
    /// again. If that write fails, <see cref="JobLook"/> does the same later (rule J3).
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        try
        {
            if (phase == Phase.Held && !isGone)
            {
                RunEnd end = HasBegunOnce ? RunEnd.HandlerInterrupted() : RunEnd.GivenBack;
                await EndAsync(end, Nothing, CancellationToken.None).ConfigureAwait(false);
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
            Worker.View.Leave(Id, endedAt);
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

        // The job as it waits after this worker has lost it, once a read has shown that.
        StoredJob? lost = null;
        for (bool wasInDoubt = false; ; )
        {
            StoredJob known = lost ?? stored;
            DateTimeOffset now = Store.Time.GetUtcNow();
            JobRecord next = Next(known, end, now);
            LeaseId retention = LeaseId.None;
            LeaseId idRetention = LeaseId.None;
            try
            {
                retention = next is { State: JobState.Done, ExpiresAt: null }
                    ? await RetentionLeaseAsync(Keys.Done, Worker.Options.DoneRetention, lostLeases, token)
                        .ConfigureAwait(false)
                    : LeaseId.None;
                List<Operation> writes = JobWrites.Move(Keys, Id, known, next, now, retention.Number);
                writes.AddRange(end.Writes?.Invoke(next) ?? []);
                if (retention != LeaseId.None && Worker.Ids.Outlasts(next))
                {
                    idRetention = await RetentionLeaseAsync(
                            Keys.Remembered,
                            Worker.Options.IdRetention,
                            lostLeases,
                            token
                        )
                        .ConfigureAwait(false);
                    writes.Add(Keys.Remembered.Put(Id, next.OnlyId().ToBytes()) with { Lease = idRetention });
                }

                // The caller's writes may enqueue jobs. The condition on the claim shows the replica that a worker
                // sends them, so they may use the reserved part of the quota (rule J5).
                Compare[] guards =
                    own.Success.Count == 0 || lost is not null ? [known.Unchanged] : [Stands, known.Unchanged];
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
                if (result is null)
                {
                    (result, lost) = await FindOwnAsync(end, wasInDoubt, token).ConfigureAwait(false);
                }

                if (result is not null)
                {
                    return (result, next);
                }

                if (signalGuard is not null && !inDoubt && (lost ?? stored).ModRevision == known.ModRevision)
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
                if (idRetention != LeaseId.None)
                {
                    SharedLeases.Forget(Store, idRetention);
                }
            }
        }
    }

    /// <summary>
    /// Returns a shared lease that deletes a record of a completed job after this time. The grant is retried
    /// after transient errors, as the completion itself is.
    /// </summary>
    private ValueTask<LeaseId> RetentionLeaseAsync(
        JobKeys.Folder folder,
        TimeSpan time,
        int lostLeases,
        CancellationToken token
    ) =>
        Retries.RunAsync(
            () =>
                SharedLeases
                    .For(Store, lostLeases)
                    .TakeAsync(Store, folder.Text(""), time, LeaseTraits.Reserved, token),
            (error, _) => PauseBeforeRetry(error),
            token
        );

    /// <summary>
    /// Returns the job's record with the outcome <paramref name="end"/> applied to the newest known record. If the job
    /// was stopped while this worker held it, a completion usually throws, and any other outcome returns it to the queue.
    /// </summary>
    private JobRecord Next(StoredJob known, RunEnd end, DateTimeOffset now)
    {
        JobRecord newest = known.Record;
        if (newest.EndsAs != Record.EndsAs)
        {
            (newest, end) = AfterStop(newest, end);
        }

        // If the job was lost, its takeover has returned the attempt, and may have parked or delayed the job.
        JobRecord next = end.Change(
            newest.WithoutDoubt() with
            {
                Attempts = Record.Attempts,
                DueAt = null,
                LostVersion = WroteSteps ? 0 : known.Record.LostVersion,
                Claim = stored.CreateRevision,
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

    /// <summary>Returns the record and the outcome to store for a job that was stopped while this worker held it.</summary>
    /// <remarks>
    /// A handler that may run only once has acted or not, whatever the stop says. So unless a caller has cancelled the
    /// job, its outcome stands (rule J17).
    /// </remarks>
    private (JobRecord Job, RunEnd End) AfterStop(JobRecord stopped, RunEnd end)
    {
        bool isPostponed = end.Outcome == RunEnd.Postpones;
        if (HasBegunOnce && !isPostponed && !stopped.IsCancelledByCaller)
        {
            return (stopped.Unstopped(), end);
        }

        if (end.IsCompletion)
        {
            throw Refusal("was cancelled, or has passed its deadline");
        }

        return (stopped, HasBegunOnce && !end.IsResult ? RunEnd.HandlerInterrupted() : RunEnd.GivenBack);
    }

    /// <summary>
    /// Reads the job after the write that ends this worker's claim may have been refused, to find out whether an
    /// earlier try of that write was applied. The job's record names the claim that has ended it.
    /// </summary>
    /// <returns>
    /// A successful result if an earlier try was applied. Otherwise the caller must try again: under its claim, or on
    /// the job in <c>Lost</c> if it was taken from this worker and no other has claimed it since (rule J17).
    /// </returns>
    private async ValueTask<(TransactionResult? Result, StoredJob? Lost)> FindOwnAsync(
        RunEnd end,
        bool inDoubt,
        CancellationToken token
    )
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
            TransactionResult applied = new()
            {
                Revision = new(job.ModRevision),
                Succeeded = true,
                WasConfirmedByRetry = true,
            };
            return (applied, null);
        }

        // The job was deleted or replaced meanwhile, so nothing tells whether our write was applied.
        if (inDoubt && job?.Record.Nonce != Record.Nonce)
        {
            throw IdempotentRetry.Unknown(null);
        }

        bool isUnclaimed = IsSameRun(job) && job.State == JobState.Waiting && job.Record.WorkerId == Worker.Id;
        if (end.IsResult && isUnclaimed && job!.Record.EndsAs == Record.EndsAs)
        {
            return (null, job);
        }

        RequireStanding();
        return (null, null);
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
