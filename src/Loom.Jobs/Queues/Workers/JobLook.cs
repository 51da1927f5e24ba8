using static Loom.LowLevel.Conditions;

namespace Loom.Jobs;

/// <summary>
/// Does for one job what no holder does: it wakes the job, releases it, ends it at its deadline, takes it from a dead
/// worker, or forgets it. Each write has the conditions under which it is right, so any worker may send it (J6).
/// </summary>
internal sealed class JobLook(WorkerParts worker)
{
    // A job with more old timers than one transaction takes gets a further look.
    private const int MostTimers = 8;

    private static readonly TimeSpan ClearsSuspicionAfter = TimeSpan.FromHours(1);

    private readonly JobKeys keys = worker.Keys;
    private readonly JobReads local = new(JobReads.RunnerOf(worker.Store, ReadConsistency.Local), worker.Keys);

    /// <summary>Ends when nothing is left to do. The response to a write comes when this replica has its cause too.</summary>
    /// <param name="id">The job's id.</param>
    /// <param name="timers">Its timers that are due. They may be of an earlier job with this id.</param>
    /// <param name="now">The date at which they were.</param>
    /// <param name="stop">Stops the waiting.</param>
    public async Task RunAsync(string id, ReadOnlyMemory<byte>[] timers, DateTimeOffset now, CancellationToken stop)
    {
        foreach (ReadOnlyMemory<byte>[] some in timers.Chunk(MostTimers).DefaultIfEmpty([]))
        {
            while (
                !await TryAsync(id, [keys.WakesOf(id), .. some.Select(key => KeyRange.Single(key))], now, stop)
                    .ConfigureAwait(false)
            ) { }
        }
    }

    /// <summary>
    /// Releases delayed jobs that enter an order, in the order of their timers. Each entry waits for the one before it.
    /// So no job passes an earlier one, whichever worker is faster (J7).
    /// </summary>
    public async Task EnterOrdersAsync(IEnumerable<string> ids, DateTimeOffset now, CancellationToken stop)
    {
        IEnumerable<Task<StoredJob?>> reads = ids.Select(async id =>
            (await local.JobAsync(id, [], stop).ConfigureAwait(false)).Job
        );
        await InTurnAsync(
                [
                    .. (await Task.WhenAll(reads).ConfigureAwait(false))
                        .OfType<StoredJob>()
                        .Where(job =>
                            job.Folder == keys.Parked
                            && job.Record.Turn == 0
                            && !job.Record.IsParked(now)
                            && job.Record.Settled(now).IsOpen
                        )
                        .Select(
                            (job, place) =>
                                new Transaction(
                                    [job.Unchanged],
                                    JobWrites.Move(keys, job.Id, job, job.Record with { Sequence = place }, now),
                                    []
                                )
                        ),
                ],
                stop
            )
            .ConfigureAwait(false);
    }

    private async Task InTurnAsync(Transaction[] writes, CancellationToken stop)
    {
        try
        {
            _ =
                writes.Length == 0
                    ? null
                    : await worker
                        .Store.TransactAsync(SharedEntries.Together(writes), null, stop)
                        .ConfigureAwait(false);
        }
        catch (LoomException refusal) when (writes.Length > 1 && SharedEntries.IsTooLarge(refusal))
        {
            await InTurnAsync(writes[..(writes.Length / 2)], stop).ConfigureAwait(false);
            await InTurnAsync(writes[(writes.Length / 2)..], stop).ConfigureAwait(false);
        }
    }

    /// <summary>The job is read with its wakes and timers, so it is at least as new as those that are deleted for it.</summary>
    private async Task<bool> TryAsync(string id, KeyRange[] causes, DateTimeOffset now, CancellationToken stop)
    {
        (StoredJob? job, OperationResult[] counts, _) = await local
            .JobAsync(id, [.. causes.Select(JobReads.Count)], stop)
            .ConfigureAwait(false);
        bool runs = job?.State == JobState.Running;
        bool isWoken = ((RangeResult)counts[0]).TotalCount > 0 && !runs;
        if (isWoken && job?.Record is { IsOpen: true, EndsAs: not null, HasSteps: true, WaitsFor: null })
        {
            // Before its wake key goes, so that another worker repeats this if it fails.
            await worker.Queue.StopChildrenAsync(id, job.Record, stop).ConfigureAwait(false);
        }

        List<Compare> conditions = [.. StoredJob.ConditionsOf(keys, id, job)];
        List<Operation> writes =
        [
            .. causes
                .Where((_, i) => i == 0 ? isWoken : ((RangeResult)counts[i]).TotalCount > 0)
                .Select(cause => new DeleteOperation(cause)),
        ];
        JobRecord? next = job is null ? null : worker.Kept(isWoken ? job.Record.Woken(now) : job.Record, now);
        if (runs && await IsAbandonedAsync(job!, stop).ConfigureAwait(false))
        {
            conditions.AddRange(
                job!.Record.WorkerId == worker.Id ? [] : [Missing(keys.WorkerKey(job.Record.WorkerId))]
            );
            writes.Add(Takeover(job, now));
        }
        else if (next?.ExpiresAt <= now && !next.IsOpen)
        {
            writes.AddRange(JobWrites.Move(keys, id, job, null, now));
        }
        else if (!ReferenceEquals(next, job?.Record) || (job?.Folder == keys.Parked && !next!.IsParked(now)))
        {
            writes.AddRange(JobWrites.Move(keys, id, job, next, now));
        }

        if (writes.Count == 0)
        {
            return true;
        }

        Transaction change = new(conditions, writes, []);
        TransactionResult result = await worker.Shared.RunAsync(change).WaitAsync(stop).ConfigureAwait(false);
        if (
            (result.Succeeded || result.WasConfirmedByRetry)
            && job is { Record.IsOpen: true }
            && (runs || next!.State == JobState.Dead)
        )
        {
            await TellIfDeadAsync(id, stop).ConfigureAwait(false);
        }

        return result.Succeeded;
    }

    private async Task<bool> IsAbandonedAsync(StoredJob job, CancellationToken stop) =>
        job.Record.WorkerId == worker.Id
            ? !worker.View.IsBusy(job.Id)
            : await worker
                .Store.GetAsync(keys.WorkerKey(job.Record.WorkerId), ReadConsistency.Local, stop)
                .ConfigureAwait(false)
                is null;

    /// <summary>
    /// Only the worker knew what it had written. It may write until this is applied, so the store chooses the branch.
    /// Progress resets the attempts, and a worker that is back had only lost its lease (J4).
    /// </summary>
    private NestedOperation Takeover(StoredJob job, DateTimeOffset now)
    {
        JobRecord record = job.Record;
        string[] dead =
        [
            .. (record.Suspects?.Split(' ') ?? []).Where(one =>
                JobKeys.WorkerOf(one) is { } id && !worker.View.Lives(id)
            ),
        ];
        List<Operation> Free(JobRecord running, bool hasProgressed)
        {
            // A job that has worked for so long did not kill the earlier workers at once, as one that crashes does.
            string[] suspects = hasProgressed && now - record.ClaimedAt > ClearsSuspicionAfter ? [] : dead;
            JobRecord free =
                record.WorkerId == worker.Id
                    ? running.GivenBack()
                    : running.Orphaned(
                        [.. suspects, $"{record.WorkerId:x}"],
                        hasProgressed,
                        worker.Options.RepeatedCrashDelay,
                        now
                    );
            return JobWrites.Move(keys, job.Id, job, worker.Kept(free, now), now);
        }

        JobRecord progressed = record with { HasProgress = true, Attempts = Math.Min(record.Attempts, 1) };
        Transaction withoutSteps = new(
            [ModRevision(keys.DataOf(record)[JobWrites.Progress]) < job.CreateRevision],
            Free(record, hasProgressed: false),
            Free(progressed, hasProgressed: true)
        );

        // The attempts of steps are their own, so this death uses none of the job's.
        JobRecord withSteps = progressed with { HasSteps = true, Attempts = record.WorkerId == worker.Id ? 1 : 0 };
        return new(
            new(
                [ModRevision(keys.StepsOf(record).All) < job.CreateRevision],
                [new NestedOperation(withoutSteps)],
                Free(withSteps, hasProgressed: true)
            )
        );
    }

    private async Task TellIfDeadAsync(string id, CancellationToken stop)
    {
        if (await worker.Store.GetAsync(keys.Dead[id], ReadConsistency.Local, stop).ConfigureAwait(false) is { } pair)
        {
            JobRecord dead = StoredJob.Of(keys, keys.Dead, id, pair).Record;
            await worker.Hooks.StartAsync(ending => worker.DiedAsync(id, dead, ending), stop).ConfigureAwait(false);
        }
    }
}
