using static Loom.LowLevel.Conditions;

namespace Loom.Jobs;

/// <summary>
/// Makes the changes to a job that no handler makes. It wakes the job, moves it to the ready jobs when it is due, stops
/// it at its deadline, takes it from a dead worker, or deletes it after its retention.
/// </summary>
/// <remarks>
/// <para>No single process is responsible for these changes, because its death would leave jobs waiting for ever.
/// Instead every worker reacts to the same timers, wake keys and deaths of workers. It reads the job from its replica,
/// works out what must follow, and writes that (rule J6). This is safe for two reasons:</para>
/// <list type="bullet">
/// <item>Each write has the condition that the job is unchanged, and a takeover also that the dead worker's key is
/// missing. So it does not matter how many workers send the write, or how stale their read is.</item>
/// <item>A timer or a wake key is deleted in the transaction that acts on it. So a worker that dies in between loses
/// nothing.</item>
/// </list>
/// </remarks>
internal sealed class JobLook(WorkerParts worker)
{
    // How many timers of one job a transaction deletes. A job with more old timers is checked several times.
    private const int MaxTimers = 8;

    /// <summary>
    /// If a job has run this long and made progress, earlier deaths of its workers no longer count against it
    /// (rule J4).
    /// </summary>
    private static readonly TimeSpan ClearsSuspicionAfter = TimeSpan.FromHours(1);

    private readonly JobKeys keys = worker.Keys;
    private readonly JobReads local = new(JobReads.RunnerOf(worker.Store, ReadConsistency.Local), worker.Keys);

    /// <summary>
    /// Checks one job, and writes the change that is due, such as waking it, stopping it at its deadline or taking it
    /// from a dead worker. If the job has changed meanwhile, it reads the job again. That read sees the change, because
    /// a write returns only when this replica has applied everything before it.
    /// </summary>
    /// <param name="id">The job's id.</param>
    /// <param name="timers">
    /// The keys of the job's timers that are due. They may be left over from an earlier job with this id.
    /// </param>
    /// <param name="now">The date at which the timers were found to be due.</param>
    /// <param name="stop">Cancels the wait.</param>
    public async Task RunAsync(string id, ReadOnlyMemory<byte>[] timers, DateTimeOffset now, CancellationToken stop)
    {
        foreach (ReadOnlyMemory<byte>[] some in timers.Chunk(MaxTimers).DefaultIfEmpty([]))
        {
            while (
                !await TryAsync(id, [keys.WakesOf(id), .. some.Select(key => KeyRange.Single(key))], now, stop)
                    .ConfigureAwait(false)
            ) { }
        }
    }

    /// <summary>
    /// Moves delayed jobs that have an order key to the ready jobs, in the order of their timers. Each transaction
    /// waits for the one before it, so no job overtakes an earlier one, whichever worker is faster (rule J7).
    /// </summary>
    public async Task EnterOrdersAsync(IEnumerable<string> ids, DateTimeOffset now, CancellationToken stop)
    {
        IEnumerable<Task<StoredJob?>> reads = ids.Select(async id =>
        {
            (StoredJob? job, _, _) = await local.JobAsync(id, [], stop).ConfigureAwait(false);
            return await worker.CheckedAsync(job, stop).ConfigureAwait(false);
        });
        await InTurnAsync(
                [
                    .. (await Task.WhenAll(reads).ConfigureAwait(false))
                        .OfType<StoredJob>()
                        .Where(job =>
                            job.Folder == keys.Later
                            && job.Record.Turn == 0
                            && !job.Record.IsDueLater(now)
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

    /// <summary>
    /// Sends the transactions as one. If that is too large, it sends the two halves one after the other.
    /// </summary>
    private async Task InTurnAsync(Transaction[] writes, CancellationToken stop)
    {
        if (writes.Length == 0)
        {
            return;
        }

        try
        {
            await worker.Store.TransactAsync(SharedEntries.Together(writes), null, stop).ConfigureAwait(false);
        }
        catch (LoomException refusal) when (writes.Length > 1 && SharedEntries.IsTooLarge(refusal))
        {
            await InTurnAsync(writes[..(writes.Length / 2)], stop).ConfigureAwait(false);
            await InTurnAsync(writes[(writes.Length / 2)..], stop).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Reads a job once, and writes the change that its due timers, a request to wake it or the death of its worker
    /// call for. Returns false if that write has failed, so that the caller must try again.
    /// </summary>
    /// <remarks>
    /// <paramref name="causes"/> has the range of the job's wake keys first, and then its timers. They are read at the
    /// same revision as the job, so the job is at least as new as the keys that are deleted for it.
    /// </remarks>
    private async Task<bool> TryAsync(string id, KeyRange[] causes, DateTimeOffset now, CancellationToken stop)
    {
        (StoredJob? job, OperationResult[] counts, _) = await local
            .JobAsync(id, [.. causes.Select(JobReads.Count)], stop)
            .ConfigureAwait(false);
        job = await worker.CheckedAsync(job, stop).ConfigureAwait(false);
        bool runs = job?.State == JobState.Running;
        bool isWoken = ((RangeResult)counts[0]).TotalCount > 0 && !runs;
        if (isWoken && job?.Record is { IsOpen: true, EndsAs: not null, HasSteps: true, WaitsFor: null })
        {
            // Stop the children before the wake key is deleted, so that another worker repeats this if we fail.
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
        if (job?.Folder == keys.Later && next!.CheckChildrenAt <= now)
        {
            next = await new StrandedChildren(worker.Queue, id, next, now).CheckAsync(stop).ConfigureAwait(false);
        }

        if (runs && await IsAbandonedAsync(job!, stop).ConfigureAwait(false))
        {
            if (job!.Record.WorkerId != worker.Id)
            {
                conditions.Add(Missing(keys.WorkerKey(job.Record.WorkerId)));
            }

            writes.Add(Takeover(job, now));
        }
        else if (next?.ExpiresAt <= now && !next.IsOpen)
        {
            return await worker.Ids.ExpireAsync(job!, writes, now, stop).ConfigureAwait(false);
        }
        else if (!ReferenceEquals(next, job?.Record) || (job?.Folder == keys.Later && !next!.IsDueLater(now)))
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
            await TellIfInDoubtAsync(job, stop).ConfigureAwait(false);
        }

        return result.Succeeded;
    }

    /// <summary>
    /// Returns whether a job counts as running although no handler runs it: its worker's key is gone, or it names this
    /// worker, which does not hold it (rule J3).
    /// </summary>
    private async Task<bool> IsAbandonedAsync(StoredJob job, CancellationToken stop) =>
        job.Record.WorkerId == worker.Id
            ? !worker.View.IsBusy(job.Id)
            : await worker
                .Store.GetAsync(keys.WorkerKey(job.Record.WorkerId), ReadConsistency.Local, stop)
                .ConfigureAwait(false)
                is null;

    /// <summary>
    /// Returns the operation that takes a running job from its worker, and returns it to the queue or marks it as dead.
    /// </summary>
    /// <remarks>
    /// The new record depends on whether the job has recorded steps or a progress under that claim, because progress
    /// resets its attempts. Only the old worker knew that, and it may keep writing until this operation is applied. So
    /// the operation has a branch for each case, and the store chooses. An earlier worker that is alive again had only
    /// lost its lease, so it no longer counts against the job (rule J4).
    /// </remarks>
    private NestedOperation Takeover(StoredJob job, DateTimeOffset now)
    {
        JobRecord record = job.Record;
        string[] dead =
        [
            .. (record.Suspects?.Split(' ') ?? []).Where(one =>
                JobKeys.WorkerOf(one) is { } id && !worker.View.Lives(id)
            ),
        ];
        JobRecord GivenBack(JobRecord running) =>
            worker.View.HasBegunOnce(job) ? running.HandlerInterrupted(JobRecord.OnlyAttemptLost) : running.GivenBack();

        bool hadNeighbours = record.IsSuspect && worker.View.HadNeighbours(job);
        List<Operation> Free(JobRecord running, bool hasProgressed)
        {
            // A job that has worked for so long does not crash its process at once, so it did not kill the earlier
            // workers.
            string[] suspects = hasProgressed && now - record.ClaimedAt > ClearsSuspicionAfter ? [] : dead;
            if (hasProgressed || running.LostVersion == 0)
            {
                running = running with { LostVersion = running.ClaimedVersion };
            }

            JobRecord free =
                record.WorkerId == worker.Id
                    ? GivenBack(running)
                    : running.Orphaned(
                        [.. suspects, $"{record.WorkerId:x}"],
                        hasProgressed,
                        worker.Options.RepeatedCrashDelay,
                        now,
                        hadNeighbours
                    );
            return JobWrites.Move(keys, job.Id, job, worker.Kept(free, now), now);
        }

        JobRecord progressed = record with { HasProgress = true, Attempts = Math.Min(record.Attempts, 1) };
        Transaction withoutSteps = new(
            [ModRevision(keys.DataOf(record)[JobWrites.Progress]) < job.CreateRevision],
            Free(record, hasProgressed: false),
            Free(progressed, hasProgressed: true)
        );

        // Each step has its own attempts, so this death uses none of the job's.
        JobRecord withSteps = progressed with { HasSteps = true, Attempts = record.WorkerId == worker.Id ? 1 : 0 };
        return new(
            new(
                [ModRevision(keys.StepsOf(record).All) < job.CreateRevision],
                [new NestedOperation(withoutSteps)],
                Free(withSteps, hasProgressed: true)
            )
        );
    }

    private async Task TellIfInDoubtAsync(StoredJob before, CancellationToken stop)
    {
        if (
            await worker.Store.GetAsync(keys.Parked[before.Id], ReadConsistency.Local, stop).ConfigureAwait(false) is
            { } pair
        )
        {
            worker.LogIfInNeed(before.Id, StoredJob.Of(keys, keys.Parked, before.Id, pair).Record, before.Record);
        }
    }

    /// <summary>Logs a job and starts the <c>OnDead</c> hook for it, if the job is dead now.</summary>
    private async Task TellIfDeadAsync(string id, CancellationToken stop)
    {
        if (await worker.Store.GetAsync(keys.Dead[id], ReadConsistency.Local, stop).ConfigureAwait(false) is { } pair)
        {
            JobRecord dead = StoredJob.Of(keys, keys.Dead, id, pair).Record;
            await worker.Hooks.StartAsync(ending => worker.DiedAsync(id, dead, ending), stop).ConfigureAwait(false);
        }
    }
}
