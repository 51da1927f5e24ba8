using Loom.Store.Locks;
using static Loom.Store.Conditions;

namespace Loom.Store.Jobs;

/// <summary>Turns a job that the view proposes into a claim (J1). Null: another worker was first, or the job changed.</summary>
internal sealed class Claimer(WorkerParts worker)
{
    private readonly ILoomStore store = worker.Store;
    private readonly JobKeys keys = worker.Keys;
    private Self? self;

    public async ValueTask<JobClaim?> TryAsync(OpenJob job, CancellationToken token)
    {
        bool isTakeover = job.Record.State == JobState.Running;
        JobRecord record = isTakeover ? job.Record.Orphaned() : job.Record;
        if (!record.HasAttemptsLeft || record.KillsWorkers)
        {
            await PutAsideAsync(job, isTakeover ? Died(record) : record, token).ConfigureAwait(false);
            return null;
        }

        record = isTakeover ? record.TakenOver() : record;
        if (isTakeover && record.RunsAlone)
        {
            // The pause lets a supervisor bring the dead server back, before the job can end another one.
            JobRecord waiting = Died(record).WaitingUntil(store.Time.GetUtcNow() + worker.Options.TakeoverDelay);
            await store
                .TransactAsync(new(Free(job), JobWrites.Wait(keys, job.Id, waiting), []), null, token)
                .ConfigureAwait(false);
            return null;
        }

        RenewedLease lease = await worker.Lease.ForClaimAsync(token).ConfigureAwait(false);
        try
        {
            return await ClaimAsync(job, record, lease).ConfigureAwait(false);
        }
        catch (LoomException exception) when (exception.Code == LoomErrorCode.LeaseNotFound)
        {
            await lease.LoseAsync("its lease has ended").ConfigureAwait(false);
            worker.View.Offer(job);
            return null;
        }
        catch (LoomException exception) when (exception.Outcome == Raft.WriteOutcome.Unknown)
        {
            // J3: the claim may stand, and no handler would ever end it.
            await lease.LoseAsync("a claim got no response").ConfigureAwait(false);
            throw;
        }
    }

    private static JobRecord Died(JobRecord record) =>
        record.Failed($"The worker {record.Worker} stopped answering during the last attempt.");

    /// <summary>The caller's token has no part in this: a claim without a caller would stand for ever (J3).</summary>
    private async ValueTask<JobClaim?> ClaimAsync(OpenJob job, JobRecord record, RenewedLease lease)
    {
        (string name, long epoch) = self ??= Self.Of(
            await store.Maintenance.StatusAsync().ConfigureAwait(false),
            worker.Options
        );
        JobRecord begun = record.Begun(name);
        byte[] claimKey = keys.Claim[job.Id];

        // Tells this try's claim from every other, also from an earlier one of the same worker.
        byte[] mark = System.Text.Encoding.UTF8.GetBytes($"{name} {Random.Shared.NextInt64():x}");
        Operation[] reads = [keys.Payload.Get(job.Id), keys.Progress.Get(job.Id)];
        Transaction claim = new(
            Free(job),
            [
                .. reads,
                new PutOperation(claimKey, mark) { Lease = lease.Id },
                new PutOperation(keys.Open[job.Id], begun.ToBytes()),
            ],
            []
        );
        (TransactionResult result, bool inDoubt) = await IdempotentRetry
            .RunAsync(() => store.TransactAsync(claim), lease, CancellationToken.None)
            .ConfigureAwait(false);
        long revision = result.Revision.Number;
        if (result.Succeeded ? result.Deduplicated : inDoubt)
        {
            result = await FindOwnAsync(new([Value(claimKey) == mark], [.. reads, keys.Claim.Get(job.Id)], []), lease)
                .ConfigureAwait(false);
            revision = result.Succeeded ? JobReads.PairOf(result.Results[2])!.CreateRevision.Number : 0;
        }

        return result.Succeeded
            ? new JobClaim(
                new HeldJob(worker, job.Id, begun, lease, new FencingToken(epoch, new Revision(revision), claimKey)),
                JobReads.PairOf(result.Results[0])?.Value ?? default,
                JobReads.PairOf(result.Results[1])?.Value ?? default
            )
            : null;
    }

    private async ValueTask<TransactionResult> FindOwnAsync(Transaction read, RenewedLease lease)
    {
        try
        {
            return (
                await IdempotentRetry
                    .RunAsync(() => store.TransactAsync(read), lease, CancellationToken.None)
                    .ConfigureAwait(false)
            ).Respond;
        }
        catch (Exception exception) when (exception is LoomException or ObjectDisposedException)
        {
            throw IdempotentRetry.Unknown(exception);
        }
    }

    /// <summary>The worker of the last attempt died. The job may be what killed it, so it is not begun again.</summary>
    private async ValueTask PutAsideAsync(OpenJob job, JobRecord record, CancellationToken token)
    {
        Operation[] writes = JobWrites.PutAside(keys, job.Id, record.Ended(JobState.Dead, store.Time.GetUtcNow()));
        if ((await store.TransactAsync(new(Free(job), writes, []), null, token).ConfigureAwait(false)).Succeeded)
        {
            worker.Log.JobIsDead(job.Id, keys.Queue, record.Attempts, record.Error);
        }
    }

    private Compare[] Free(OpenJob job) =>
        [ModRevision(keys.Open[job.Id]) == job.ModRevision, Missing(keys.Claim[job.Id])];

    /// <summary>Read at the first claim: a member without a state knows neither.</summary>
    private sealed record Self(string Name, long Epoch)
    {
        public static Self Of(LoomStatus status, JobWorkerOptions options)
        {
            Raft.Member? member = status.Configuration.Find(status.Raft.MemberId);
            return new Self(
                options.Name ?? (member is null ? Environment.MachineName : $"{member.Name}@{member.Datacenter}"),
                status.Epoch
            );
        }
    }
}
