using static Loom.LowLevel.Conditions;

namespace Loom.Jobs;

/// <summary>
/// Claims jobs for one worker: it moves them from the ready to the running jobs, many in one transaction.
/// </summary>
/// <remarks>
/// <para>All workers of a queue see the same ready jobs and compete for them, and what each sees may be stale. No
/// leader hands jobs out. Instead a worker's <see cref="QueueView"/> only proposes jobs, and the store decides by the
/// conditions of the claim:</para>
/// <list type="bullet">
/// <item>The job is unchanged since the view saw it. So only one worker wins it (rule J1).</item>
/// <item>The queue's pause and limits are unchanged since the view counted the running jobs, and the job's slot of its
/// concurrency key is free. So the limits hold over all workers (rule J8).</item>
/// <item>The worker's own key still has the worker's lease. So other workers do not take the job over at once.</item>
/// <item>No ancestor of the job is stopped (rule J13).</item>
/// </list>
/// <para>A claim whose response is lost needs no handling here. The view later finds a running job that names this
/// worker and has no handler, and <see cref="JobLook"/> returns that job to the queue (rule J3).</para>
/// </remarks>
internal sealed class Claimer(WorkerParts worker)
{
    /// <summary>
    /// The maximum number of claims in one transaction. With their nested operations, so many stay well below the
    /// default limit of a transaction.
    /// </summary>
    public const int MostInEntry = 64;

    private readonly JobKeys keys = worker.Keys;
    private readonly byte[] ownKey = worker.Keys.WorkerKey(worker.Id);

    /// <summary>
    /// Tries to claim the chosen jobs in the store, and returns those that this worker has won. It hands all others
    /// back to the worker's <see cref="QueueView"/>, also if it throws.
    /// </summary>
    public async ValueTask<List<HeldJob>> TryAsync(TakenJobs taken, CancellationToken token)
    {
        List<HeldJob> won = new(taken.Jobs.Count);
        IReadOnlyList<OperationResult> results = [];
        try
        {
            WorkerLease.Registration self = await worker.Lease.ForClaimAsync(token).ConfigureAwait(false);
            self.Heartbeat?.NoteClaim();
            List<TakenJob> jobs = await CheckParentsAsync(taken.Jobs, token).ConfigureAwait(false);
            DateTimeOffset now = worker.Store.Time.GetUtcNow();
            List<JobRecord> begun = jobs.ConvertAll(one =>
                one.Job.Record.Begun(self.Name, worker.Id, one.Slot, now, VersionOf(one.Job))
            );

            // The caller's token does not cancel this write. A worker that stops must learn which jobs it has claimed,
            // so that it can return them to the queue.
            TransactionResult result = await worker
                .Store.TransactAsync(
                    Claims(taken with { Jobs = jobs }, begun, self.Lease.Id, now),
                    null,
                    CancellationToken.None
                )
                .ConfigureAwait(false);
            if (
                result is { Succeeded: false, Results: [var own] }
                && JobReads.PairOf(own)?.Lease.Number != self.Lease.Id
            )
            {
                await self.Lease.LoseAsync("its key has gone").ConfigureAwait(false);
            }

            if (result is { Succeeded: true, WasConfirmedByRetry: true })
            {
                results = await Task.WhenAll(taken.Jobs.Select(one => FindAsync(one.Job.Id, result)))
                    .ConfigureAwait(false);
            }
            else if (result.Succeeded)
            {
                results = result.Results;
            }

            for (int i = 0; i < Math.Min(begun.Count, results.Count); i++)
            {
                if (results[i] is TransactionResult { Succeeded: true })
                {
                    StoredJob ready = taken.Jobs[i].Job;
                    long revision = result.Revision.Number;
                    won.Add(
                        new HeldJob(
                            worker,
                            self,
                            new(ready.Id, begun[i], keys.Running, revision, revision),
                            ready.Record
                        )
                    );
                }
            }

            return won;
        }
        finally
        {
            for (int i = 0; i < taken.Jobs.Count; i++)
            {
                if (results.ElementAtOrDefault(i) is not TransactionResult { Succeeded: true })
                {
                    StoredJob job = taken.Jobs[i].Job;
                    worker.View.Return(
                        job,
                        mayBeUnchanged: results.Count == 0 || job.Record.ConcurrencyKey is not null
                    );
                }
            }
        }
    }

    private int VersionOf(StoredJob job) => worker.Options.WorkflowVersions?.GetValueOrDefault(job.Record.Kind!) ?? 0;

    /// <summary>Returns the jobs as they may be claimed. One with a forged parent is claimed only to end as dead.</summary>
    private async ValueTask<List<TakenJob>> CheckParentsAsync(List<TakenJob> jobs, CancellationToken token)
    {
        if (!jobs.Exists(one => ParentLink.LeavesQueue(keys, one.Job.Record)))
        {
            return jobs;
        }

        return [.. await Task.WhenAll(jobs.Select(CheckAsync)).ConfigureAwait(false)];

        async Task<TakenJob> CheckAsync(TakenJob one) =>
            one with
            {
                Job = (await worker.CheckedAsync(one.Job, token).ConfigureAwait(false))!,
            };
    }

    /// <summary>
    /// Reads a job to find out whether the given transaction has claimed it. That is needed after a transaction was
    /// sent twice, because the store does not keep the results of its parts (rule P2).
    /// </summary>
    private async Task<TransactionResult> FindAsync(string id, TransactionResult entry)
    {
        KeyValue? pair = await worker
            .Store.GetAsync(keys.Running[id], ReadConsistency.AtLeast(entry.Revision))
            .ConfigureAwait(false);
        return entry with
        {
            Succeeded = pair?.CreateRevision == entry.Revision && JobRecord.Read(pair.Value).WorkerId == worker.Id,
        };
    }

    /// <summary>
    /// Extends the transaction that claims a child job, so that it stops the child instead if an ancestor is stopped.
    /// So a child never starts after that stop, even if the stop has not reached it yet (rule J13).
    /// </summary>
    private Transaction UnlessStopped(Transaction claim, StoredJob child, DateTimeOffset now)
    {
        Compare[] noneIsStopped = [.. child.Record.StopKeys!.Split('\n').Select(key => Missing(key))];
        Transaction stop = new(
            [child.Unchanged],
            JobWrites.Move(keys, child.Id, child, child.Record.StoppedByParent(), now),
            []
        );
        return new(
            [.. claim.Compares, .. noneIsStopped],
            claim.Success,
            [new NestedOperation(new(noneIsStopped, [], [new NestedOperation(stop)]))]
        );
    }

    /// <summary>
    /// Builds the one transaction in which a worker claims all the chosen jobs. Each job has a nested transaction, and
    /// so is won or lost by itself.
    /// </summary>
    /// <remarks>
    /// The whole transaction fails if a key of <see cref="JobKeys.Control"/> is newer than the view. A pause, a new
    /// limit and each claim under a limit write such a key, so a worker never claims by an outdated count (rule J8). It
    /// also fails if the worker's key has lost its lease, and then reads that key so that the caller can tell.
    /// </remarks>
    private Transaction Claims(TakenJobs taken, List<JobRecord> begun, long lease, DateTimeOffset now)
    {
        List<Operation> claims = new(begun.Count + 1);
        foreach (((StoredJob job, _), JobRecord record) in taken.Jobs.Zip(begun))
        {
            Compare[] isFree = record.ConcurrencyKey is null
                ? [job.Unchanged]
                : [job.Unchanged, Missing(keys.SlotOf(record))];
            Transaction claim = new(isFree, JobWrites.Move(keys, job.Id, job, record, now), []);
            claims.Add(
                new NestedOperation(
                    job.Record is { StopKeys: not null, EndsAs: null } ? UnlessStopped(claim, job, now) : claim
                )
            );
        }

        if (taken.Control.IsLimited)
        {
            claims.Add(keys.Control.Put(QueueControl.Turn, taken.Control.TurnAfter(begun.Count, now)));
        }

        return new(
            [ModRevision(keys.Control.All) < taken.Revision + 1, Lease(ownKey) == lease],
            claims,
            [new RangeOperation(new(KeyRange.Single(ownKey)) { KeysOnly = true })]
        );
    }
}
