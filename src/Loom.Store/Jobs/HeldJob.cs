using Loom.Store.Locks;
using Loom.Store.Typed;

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
        Fenced = new FencedStore(worker.Store, token, knowsEpoch: true, NoteGone);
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

    public JobKeys Keys => worker.Keys;

    public JobRecord Record { get; }

    public FencedStore Fenced { get; }

    public CancellationToken Lost => lost.Token;

    public bool HasEnded => phase == Phase.Ended;

    /// <summary>The holder tried to complete or fail the job, with or without success.</summary>
    public bool TriedToEnd { get; set; }

    public ValueTask<TransactionResult> CompleteAsync(Transaction own, CancellationToken token) =>
        EndAsync(() => FinishAsync(own, token));

    public async ValueTask FailAsync(string error, bool retry, CancellationToken token)
    {
        DateTimeOffset now = worker.Store.Time.GetUtcNow();
        JobRecord failed = Record.Failed(error) with { Deaths = 0 };
        bool again = retry && Record.HasAttemptsLeft;
        Operation[] writes = again
            ? JobWrites.Wait(Keys, Id, failed.WaitingUntil(now + worker.Options.DelayAfter(Record.Attempts)))
            : JobWrites.PutAside(Keys, Id, failed.Ended(JobState.Dead, now));
        await EndAsync(() => LeaveAsync(writes, token)).ConfigureAwait(false);
        if (!again)
        {
            worker.Log.JobIsDead(Id, Keys.Queue, Record.Attempts, failed.Error);
        }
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
            && !await TryLeaveAsync(JobWrites.Wait(Keys, Id, Record.GivenBack())).ConfigureAwait(false)
            && !await TryLeaveAsync([Keys.Claim.Delete(Id)]).ConfigureAwait(false)
        )
        {
            await lease.LoseAsync("a claim could not be given back").ConfigureAwait(false);
        }

        worker.View.Drop(Id, fence.Token.Revision.Number);
        leaseLost.Unregister();
        _ = lost.CancelAsync();
    }

    private async ValueTask<TransactionResult> EndAsync(Func<ValueTask<TransactionResult>> write)
    {
        lock (gate)
        {
            if (phase != Phase.Held)
            {
                throw new InvalidOperationException(
                    $"The claim of the job {Id} was already completed, failed or given back. Nothing was written."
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
            TransactionResult read = await Retries
                .RunAsync(
                    () => worker.Store.TransactAsync(new([], [Keys.Open.Get(Id), Keys.Ended.Get(Id)], []), null, token),
                    token
                )
                .ConfigureAwait(false);
            KeyValue? ended = JobReads.PairOf(read.Results[1]);
            job =
                ended is not null ? StoredJob.Ended(ended)
                : JobReads.PairOf(read.Results[0]) is { } open ? StoredJob.Open(open, isClaimed: false)
                : null;
            revision = ended?.ModRevision.Number ?? 0;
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
        Transaction leave = new([fence.Stands], writes, []);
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
    private async ValueTask<TransactionResult?> TryFinishAsync(Transaction own, CancellationToken token)
    {
        JobRecord done = Record.Ended(JobState.Done, Store.Time.GetUtcNow()) with
        {
            Claim = fence.Token.Revision.Number,
        };
        Transaction Whole(long keeper) =>
            own with
            {
                Success = [.. own.Success, .. JobWrites.Finish(Keys, Id, done, keeper)],
            };
        try
        {
            return await SharedLeases
                .WriteAsync(
                    Store,
                    Keys.Ended.Text(""),
                    worker.Options.KeepDone,
                    keeper => Fenced.TransactAsync(Whole(keeper), token),
                    token
                )
                .ConfigureAwait(false);
        }
        catch (FenceLostException)
        {
            return null;
        }
    }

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
