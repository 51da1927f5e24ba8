using Loom.Store.Locks;
using static Loom.Store.Conditions;

namespace Loom.Store.Jobs;

/// <summary>Turns jobs that the view proposes into claims, in one entry (J1).</summary>
internal sealed class Claimer(WorkerParts worker)
{
    /// <summary>With their own operations, so many stay well below the default limit of a transaction.</summary>
    public const int MostInEntry = 64;

    private readonly ILoomStore store = worker.Store;
    private readonly JobKeys keys = worker.Keys;
    private Self? self;

    /// <summary>The claims that this worker has won. Other workers were first at the others, or those jobs have changed.</summary>
    public async ValueTask<JobClaim[]> TryAsync(TakenJobs taken, CancellationToken token)
    {
        List<(OpenJob Job, JobRecord Record)> begun = [];
        foreach (OpenJob job in taken.Jobs)
        {
            if (await PrepareAsync(job, token).ConfigureAwait(false) is { } record)
            {
                begun.Add((job, record));
            }
        }

        if (begun.Count == 0)
        {
            return [];
        }

        RenewedLease lease = await worker.Lease.ForClaimAsync(token).ConfigureAwait(false);
        try
        {
            return await ClaimAsync(begun, taken.LimitRevision, lease).ConfigureAwait(false);
        }
        catch (LoomException exception) when (exception.Code == LoomErrorCode.LeaseNotFound)
        {
            await lease.LoseAsync("its lease has ended").ConfigureAwait(false);
            worker.View.Offer(taken.Jobs);
            return [];
        }
        catch (LoomException exception) when (exception.Outcome == WriteOutcome.Unknown)
        {
            // J3: the claims may stand, and no handler would ever end them.
            await lease.LoseAsync("a claim got no response").ConfigureAwait(false);
            throw;
        }
    }

    private static JobRecord Died(JobRecord record) =>
        record.Failed($"The worker {record.Worker} stopped answering during the last attempt.");

    /// <summary>Null: the job does not begin now, because it may be what killed its last workers (J4).</summary>
    private async ValueTask<JobRecord?> PrepareAsync(OpenJob job, CancellationToken token)
    {
        bool isTakeover = job.Record.State == JobState.Running;
        JobRecord record = isTakeover ? job.Record.Orphaned(store.Time.GetUtcNow()) : job.Record;
        if (!record.HasAttemptsLeft || record.KillsWorkers)
        {
            await PutAsideAsync(job, isTakeover ? Died(record) : record, token).ConfigureAwait(false);
            return null;
        }

        record = isTakeover ? record.TakenOver() : record;
        if (isTakeover && record.RunsAlone)
        {
            // The pause lets a supervisor bring the dead server back, before the job can end another one.
            DateTimeOffset now = store.Time.GetUtcNow();
            JobRecord waiting = Died(record).WaitingUntil(now + worker.Options.TakeoverDelay);
            await store
                .TransactAsync(new(Free(job), JobWrites.Wait(keys, job.Id, waiting, now), []), null, token)
                .ConfigureAwait(false);
            return null;
        }

        return record;
    }

    /// <summary>The caller's token has no part in this: a claim without a caller would stand for ever (J3).</summary>
    private async ValueTask<JobClaim[]> ClaimAsync(
        List<(OpenJob Job, JobRecord Record)> jobs,
        long limitRevision,
        RenewedLease lease
    )
    {
        (string name, long epoch, _) = self =
            self is { } known && known.History == lease.History
                ? known
                : Self.Of(await store.GetInfoAsync().ConfigureAwait(false), worker.Options, lease.History);
        jobs = jobs.ConvertAll(one => (one.Job, one.Record.Begun(name)));

        // Tells this try's claims from every other, also from an earlier one of the same worker.
        byte[] mark = System.Text.Encoding.UTF8.GetBytes($"{name} {Random.Shared.NextInt64():x}");
        Transaction claims = new(
            [Missing(keys.Paused), ModRevision(keys.Limit) == limitRevision],
            [
                .. jobs.Select(one => Claim(one.Job, one.Record, mark, lease)),
                .. limitRevision == 0
                    ? []
                    : (Operation[])[new PutOperation(keys.Limit, default) { IgnoreValue = true }],
            ],
            []
        )
        {
            History = lease.History,
        };
        (TransactionResult result, bool inDoubt) = await IdempotentRetry
            .RunAsync(() => store.TransactAsync(claims), lease, CancellationToken.None)
            .ConfigureAwait(false);
        if (!result.Succeeded)
        {
            // The queue was paused, or another worker has claimed under its limit. The jobs may be unchanged.
            worker.View.Offer(jobs.Select(one => one.Job));
        }

        bool isUnclear = inDoubt || result is { Succeeded: true, Deduplicated: true };
        TransactionResult?[] own = isUnclear
            ? await Task.WhenAll(jobs.Select(one => FindOwnAsync(one.Job.Id, one.Record, mark, lease)))
                .ConfigureAwait(false)
            : [.. result.Results.OfType<TransactionResult>()];
        return
        [
            .. jobs.Zip(own)
                .Where(one => one.Second is { Succeeded: true })
                .Select(one => Hold(one.First.Job, one.First.Record, one.Second!.Results)),
        ];

        JobClaim Hold(OpenJob job, JobRecord record, IReadOnlyList<OperationResult> read)
        {
            (string id, JobRecord waited) = (job.Id, job.Record);
            Revision revision = isUnclear ? JobReads.PairOf(read[2])!.CreateRevision : result.Revision;
            return new JobClaim(
                new HeldJob(worker, id, record, lease, new FencingToken(epoch, revision, keys.Claim[id]))
                {
                    DueAt = waited.DueAt ?? (waited is { IsStep: false, Worker: null } ? waited.CreatedAt : null),
                },
                JobReads.PairOf(read[0])?.Value ?? default,
                JobReads.PairOf(read[1])?.Value ?? default
            );
        }
    }

    private NestedOperation Claim(OpenJob job, JobRecord begun, byte[] mark, RenewedLease lease) =>
        new(
            new Transaction(
                Free(job),
                [
                    keys.Payload.Get(job.Id),
                    keys.Progress.Get(job.Id),
                    new PutOperation(keys.Claim[job.Id], mark) { Lease = lease.Id },
                    keys.Open.Put(job.Id, begun.ToBytes()),
                ],
                []
            )
        );

    /// <summary>Null: the job's payload or progress is lost (S9), so it is dead now. The other claims of its entry stand.</summary>
    private async Task<TransactionResult?> FindOwnAsync(string id, JobRecord record, byte[] mark, RenewedLease lease)
    {
        Transaction read = new(
            [Value(keys.Claim[id]) == mark],
            [keys.Payload.Get(id), keys.Progress.Get(id), keys.Claim.Get(id)],
            []
        );
        try
        {
            try
            {
                return await RunAsync(read).ConfigureAwait(false);
            }
            catch (LoomException lost) when (lost.Code == LoomErrorCode.Corruption)
            {
                JobRecord dead = record.Failed(lost.Message).Ended(JobState.Dead, store.Time.GetUtcNow());
                Transaction putAside = new(read.Compares, JobWrites.PutAside(keys, id, dead), [])
                {
                    History = lease.History,
                };
                if ((await RunAsync(putAside).ConfigureAwait(false)).Succeeded)
                {
                    await worker
                        .Hooks.StartAsync(ending => worker.DiedAsync(id, dead, ending), CancellationToken.None)
                        .ConfigureAwait(false);
                }

                return null;
            }
        }
        catch (Exception exception) when (exception is LoomException or ObjectDisposedException)
        {
            throw IdempotentRetry.Unknown(exception);
        }

        async Task<TransactionResult> RunAsync(Transaction call) =>
            (
                await IdempotentRetry
                    .RunAsync(() => store.TransactAsync(call), lease, CancellationToken.None)
                    .ConfigureAwait(false)
            ).Response;
    }

    /// <summary>The worker of the last attempt died. The job may be what killed it, so it is not begun again.</summary>
    private async ValueTask PutAsideAsync(OpenJob job, JobRecord record, CancellationToken token)
    {
        JobRecord dead = record.Ended(JobState.Dead, store.Time.GetUtcNow());
        Operation[] writes = JobWrites.PutAside(keys, job.Id, dead);
        if ((await store.TransactAsync(new(Free(job), writes, []), null, token).ConfigureAwait(false)).Succeeded)
        {
            await worker
                .Hooks.StartAsync(ending => worker.DiedAsync(job.Id, dead, ending), token)
                .ConfigureAwait(false);
        }
    }

    private Compare[] Free(OpenJob job) =>
        [ModRevision(keys.Open[job.Id]) == job.ModRevision, Missing(keys.Claim[job.Id])];

    /// <summary>Read at the first claim of each history: a member without a state knows neither.</summary>
    private sealed record Self(string Name, long Epoch, Model.StoreHistory History)
    {
        public static Self Of(StoreInfo info, JobWorkerOptions options, Model.StoreHistory history) =>
            new(
                options.Name ?? (info.MemberName is { } name ? $"{name}@{info.Datacenter}" : Environment.MachineName),
                info.Epoch,
                history
            );
    }
}
