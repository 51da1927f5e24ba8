using Loom.Store.Locks;
using Loom.Store.Records;

namespace Loom.Store.Jobs;

/// <summary>A claim from its beginning to its end. Each way to end it is one fenced transaction that deletes it (J2).</summary>
internal sealed class HeldJob : IAsyncDisposable
{
    private readonly WorkerParts worker;
    private readonly RenewedLease lease;
    private readonly Fence fence;
    private readonly Lock gate = new();

    // Never disposed of: it has no timer, and a late word that the claim has ended must find it.
    private readonly CancellationTokenSource lost = new();
    private readonly CancellationTokenRegistration leaseLost;
    private Phase phase;
    private bool isGone;

    public HeldJob(WorkerParts worker, string id, JobRecord record, RenewedLease lease, FencingToken token)
    {
        this.worker = worker;
        this.lease = lease;
        Id = id;
        Record = record;
        fence = new Fence(token);
        Fenced = new FencedStore(worker.Store, token, lease.History, NoteGone);
        leaseLost = lease.Lost.UnsafeRegister(static held => ((HeldJob)held!).NoteGone(), this);
        worker.View.Hold(id, token.Revision.Number, NoteGone);
    }

    private enum Phase
    {
        Held,
        Ending,
        Ended,
    }

    public string Id { get; }

    public ILoomStore Store => worker.Store;

    public LoomJobs Queue => worker.Queue;

    public JobKeys Keys => worker.Keys;

    public JobRecord Record { get; }

    /// <summary>Since when the job could have run. Null: unknown, as for a step without a delay or after a takeover.</summary>
    public DateTimeOffset? DueAt { get; init; }

    /// <summary>How the holder has ended the claim, in the words of the metrics. Null: it has not.</summary>
    public string? Outcome { get; private set; }

    public FencedStore Fenced { get; }

    public CancellationToken Lost => lost.Token;

    public bool HasEnded => phase == Phase.Ended;

    /// <summary>The holder tried to complete or fail the job, with or without success.</summary>
    public bool TriedToEnd { get; set; }

    public ValueTask<TransactionResult> CompleteAsync(Transaction own, CancellationToken token) =>
        EndAsync("done", () => FinishAsync(own, token));

    /// <summary>What the completion stores for the steps after this job, and for callers that await it.</summary>
    public ReadOnlyMemory<byte> Result { get; set; }

    /// <summary>The writes of the steps that the completion adds; null: none.</summary>
    public Operation? Steps { get; set; }

    public async ValueTask FailAsync(string error, Exception? cause, bool retry, CancellationToken token)
    {
        DateTimeOffset now = worker.Store.Time.GetUtcNow();
        JobRecord failed = Record.AttemptFailed(error, now);
        if (
            retry
            && Record.HasAttemptsLeft
            && worker.RetryDelayOf(failed.ToInfo(Keys.Queue, Id, JobState.Running), cause) is { } delay
        )
        {
            await WaitAsync(failed, delay, token).ConfigureAwait(false);
            return;
        }

        JobRecord dead = failed.Ended(JobState.Dead, now);
        await EndAsync("dead", () => LeaveAsync(JobWrites.PutAside(Keys, Id, dead), token)).ConfigureAwait(false);
        await worker.DiedAsync(Id, dead, token).ConfigureAwait(false);
    }

    /// <summary>Ends the claim, and the job waits.</summary>
    public async ValueTask WaitAsync(JobRecord record, TimeSpan delay, CancellationToken token)
    {
        DateTimeOffset now = worker.Store.Time.GetUtcNow();
        Operation[] writes = JobWrites.Wait(Keys, Id, record.WaitingUntil(now + delay), now);
        await EndAsync(record.Attempts < Record.Attempts ? "postponed" : "failed", () => LeaveAsync(writes, token))
            .ConfigureAwait(false);
    }

    /// <summary>J3: whatever fails here, the claim does not outlive its holder under a lease that is renewed.</summary>
    public async ValueTask DisposeAsync()
    {
        bool stands;
        lock (gate)
        {
            stands = phase != Phase.Ended && !isGone;
            phase = Phase.Ended;
        }

        // A store without space refuses the put, and takes the delete. The attempt counts then.
        if (
            stands
            && !await TryLeaveAsync(JobWrites.Wait(Keys, Id, Record.GivenBack(), Store.Time.GetUtcNow()))
                .ConfigureAwait(false)
            && !await TryLeaveAsync([Keys.Claim.Delete(Id)]).ConfigureAwait(false)
        )
        {
            await lease.LoseAsync("a claim could not be given back").ConfigureAwait(false);
        }

        worker.View.Drop(Id, fence.Token.Revision.Number);
        leaseLost.Unregister();
        _ = lost.CancelAsync();
    }

    private async ValueTask<TransactionResult> EndAsync(string outcome, Func<ValueTask<TransactionResult>> write)
    {
        lock (gate)
        {
            if (phase != Phase.Held)
            {
                throw new InvalidOperationException(
                    $"The claim of the job {Id} was already completed, failed, postponed or given back. Nothing was written."
                );
            }

            (phase, TriedToEnd) = (Phase.Ending, true);
        }

        TransactionResult? result = null;
        try
        {
            return result = await write().ConfigureAwait(false);
        }
        catch (FenceLostException)
        {
            NoteGone();
            throw;
        }
        finally
        {
            lock (gate)
            {
                Outcome = result is { Succeeded: true } ? outcome : null;
                phase = phase == Phase.Ending && result is not { Succeeded: true } ? Phase.Held : Phase.Ended;
                TellIfGone();
            }
        }
    }

    /// <summary>A second try is refused by the fence if the first was applied. The job's record tells which it was.</summary>
    private async ValueTask<TransactionResult> FinishAsync(Transaction own, CancellationToken token)
    {
        // A failure branch that writes leaves the claim standing, so a second try could apply it twice.
        (TransactionResult? result, bool inDoubt) = Fence.Writes(own.Failure)
            ? (await TryFinishAsync(own, token).ConfigureAwait(false), false)
            : await IdempotentRetry.RunAsync(() => TryFinishAsync(own, token), lease, token).ConfigureAwait(false);
        if (result is null)
        {
            return inDoubt ? await FindOwnAsync(token).ConfigureAwait(false) : throw FenceErrors.FenceLost(fence.Token);
        }

        return result.Succeeded ? result with { Results = [.. result.Results.Take(own.Success.Count)] } : result;
    }

    private async ValueTask<TransactionResult> FindOwnAsync(CancellationToken token)
    {
        StoredJob? job;
        long revision;
        try
        {
            JobReads reads = new((read, ct) => worker.Store.TransactAsync(read, null, ct), Keys);
            (job, _, Revision at) = await Retries
                .RunAsync(() => reads.JobAsync(Id, [], token), token)
                .ConfigureAwait(false);
            revision = job is { IsOpen: false } ? job.Unchanged.Number : at.Number;
        }
        catch (Exception exception) when (exception is LoomException or ObjectDisposedException)
        {
            throw IdempotentRetry.Unknown(exception);
        }

        // The record of this job may be gone, and its key used again.
        return job is null || job.Record.CreatedAt != Record.CreatedAt ? throw IdempotentRetry.Unknown(null)
            : job.Record.Claim == fence.Token.Revision.Number
                ? new()
                {
                    Revision = new Revision(revision),
                    Succeeded = true,
                    Deduplicated = true,
                }
            : throw FenceErrors.FenceLost(fence.Token);
    }

    private async ValueTask<TransactionResult> LeaveAsync(Operation[] writes, CancellationToken token)
    {
        Transaction leave = Guarded(writes);
        (TransactionResult result, bool inDoubt) = await IdempotentRetry
            .RunAsync(() => worker.Store.TransactAsync(leave, null, token), lease, token)
            .ConfigureAwait(false);
        return result.Succeeded ? result
            : inDoubt ? throw IdempotentRetry.Unknown(null)
            : throw FenceErrors.FenceLost(fence.Token);
    }

    private async ValueTask<bool> TryLeaveAsync(Operation[] writes)
    {
        try
        {
            await LeaveAsync(writes, lease.Lost).ConfigureAwait(false);
            return true;
        }
        catch (FenceLostException)
        {
            return true;
        }
        catch (Exception exception)
            when (exception is LoomException or OperationCanceledException or ObjectDisposedException)
        {
            return false;
        }
    }

    /// <summary>Null: the fence has refused it.</summary>
    private async ValueTask<TransactionResult?> TryFinishAsync(Transaction caller, CancellationToken token)
    {
        DateTimeOffset now = Store.Time.GetUtcNow();
        JobRecord own = Record with { Claim = fence.Token.Revision.Number, Deaths = 0 };
        JobRecord done = own.Ended(JobState.Done, now);
        try
        {
            if (Record.IsStep || Steps is not null)
            {
                Operation[] writes = Record.IsStep
                    ? JobWrites.FinishStep(Keys, Id, done, Result)
                    : [.. JobWrites.BecomeGraph(Keys, Id, own, Result, now), .. JobWrites.ClearSteps(Keys, Id)];
                return await SendAsync(caller, Steps is null ? writes : [.. writes, Steps], token)
                    .ConfigureAwait(false);
            }

            return await SharedLeases
                .WriteAsync(
                    Store,
                    Keys.Ended.Text(""),
                    worker.Options.KeepDone,
                    keeper => SendAsync(caller, JobWrites.Finish(Keys, Id, done, Result, keeper), token),
                    token
                )
                .ConfigureAwait(false);
        }
        catch (FenceLostException)
        {
            return null;
        }
    }

    /// <summary>A completion without the caller's own writes meets no other, so it can share an entry.</summary>
    private async ValueTask<TransactionResult> SendAsync(
        Transaction caller,
        Operation[] writes,
        CancellationToken token
    )
    {
        if (caller is not { Compares: [], Success: [], Failure: [] } || token.CanBeCanceled)
        {
            return await Fenced
                .TransactAsync(caller with { Success = [.. caller.Success, .. writes] }, null, token)
                .ConfigureAwait(false);
        }

        TransactionResult result = await worker.Completions.RunAsync(Guarded(writes)).ConfigureAwait(false);
        return result.Succeeded ? result : throw FenceErrors.FenceLost(fence.Token);
    }

    private Transaction Guarded(Operation[] writes) => new([fence.Stands], writes, []) { History = lease.History };

    private void NoteGone()
    {
        lock (gate)
        {
            isGone = true;
            TellIfGone();
        }
    }

    /// <summary>
    /// Not while the holder ends the job: its own write deletes the claim, and must not cancel its own call. The holder's
    /// callbacks run on another thread.
    /// </summary>
    private void TellIfGone()
    {
        if (isGone && phase == Phase.Held)
        {
            _ = lost.CancelAsync();
        }
    }
}
