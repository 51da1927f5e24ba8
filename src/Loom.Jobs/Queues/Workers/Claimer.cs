using static Loom.LowLevel.Conditions;

namespace Loom.Jobs;

/// <summary>
/// Turns jobs that the view proposes into claims, in one entry (J1). A claim whose response is lost needs no care here:
/// the view finds a job of this worker that no handler holds, and the worker gives it back (J3).
/// </summary>
internal sealed class Claimer(WorkerParts worker)
{
    /// <summary>With their own operations, so many stay well below the default limit of a transaction.</summary>
    public const int MostInEntry = 64;

    private readonly JobKeys keys = worker.Keys;
    private readonly byte[] ownKey = worker.Keys.WorkerKey(worker.Id);

    /// <summary>The claims that this worker has won. The other jobs are back in the view, also after an exception.</summary>
    public async ValueTask<List<HeldJob>> TryAsync(TakenJobs taken, CancellationToken token)
    {
        List<HeldJob> won = new(taken.Jobs.Count);
        IReadOnlyList<OperationResult> results = [];
        try
        {
            WorkerLease.Registration self = await worker.Lease.ForClaimAsync(token).ConfigureAwait(false);
            DateTimeOffset now = worker.Store.Time.GetUtcNow();
            List<JobRecord> begun = taken.Jobs.ConvertAll(one =>
                one.Job.Record.Begun(self.Name, worker.Id, one.Slot, now)
            );

            // The caller's token has no part in this, so that a stop waits for the claims and gives them back.
            TransactionResult result = await worker
                .Store.TransactAsync(Claims(taken, begun, self.Lease.Id, now), null, CancellationToken.None)
                .ConfigureAwait(false);
            if (
                result is { Succeeded: false, Results: [var own] }
                && JobReads.PairOf(own)?.Lease.Number != self.Lease.Id
            )
            {
                await self.Lease.LoseAsync("its key has gone").ConfigureAwait(false);
            }

            results =
                !result.Succeeded ? []
                : !result.WasConfirmedByRetry ? result.Results
                : await Task.WhenAll(taken.Jobs.Select(one => FindAsync(one.Job.Id, result))).ConfigureAwait(false);
            for (int i = 0; i < Math.Min(begun.Count, results.Count); i++)
            {
                if (results[i] is TransactionResult { Succeeded: true })
                {
                    (StoredJob ready, long revision) = (taken.Jobs[i].Job, result.Revision.Number);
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

    /// <summary>An entry that was sent twice has no results (P2). The job says whether that entry has claimed it.</summary>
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

    /// <summary>A child never begins once an ancestor is stopped, even if that stop has not reached it yet. It is stopped instead (J13).</summary>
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

    /// <summary>A pause, a new limit and each claim under a limit write a key of the control, and so refuse an older view (J8).</summary>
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
        )
        {
            History = taken.History,
        };
    }
}
