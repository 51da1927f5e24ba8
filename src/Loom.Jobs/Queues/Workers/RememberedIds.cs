namespace Loom.Jobs;

/// <summary>
/// Keeps the ids that callers have chosen taken after their done jobs are deleted, within a bound (rule J19). It is
/// thread-safe, except that only one loop may call <see cref="TrimAsync"/>.
/// </summary>
/// <remarks>
/// A message may come again days later, but the results and journals of a week would fill the store. So a small record
/// under <see cref="JobKeys.Remembered"/> outlasts the job, and expires in the same way as the job does. For a plain
/// job, the completion puts it under a longer lease. For a job with a journal, the timer of its expiry puts it.
/// </remarks>
internal sealed class RememberedIds(WorkerParts worker)
{
    /// <summary>
    /// A queue may remember one id for this many bytes of the quota. An id takes about a fortieth of that.
    /// </summary>
    private const long QuotaBytesPerId = 8 << 10;

    /// <summary>How many ids a worker adds before it counts them again.</summary>
    private const int CheckInterval = 64;

    private const int MaxDeletesAtOnce = 1000;

    /// <summary>How many ids of signals stay with the id of their job.</summary>
    private const int SignalIdsKept = 10;

    private readonly JobKeys keys = worker.Keys;
    private readonly JobReads local = new(JobReads.RunnerOf(worker.Store, ReadConsistency.Local), worker.Keys);
    private long added;
    private bool needsCheck;
    private bool isTrimming;

    /// <summary>Whether <see cref="TrimAsync"/> has work to do.</summary>
    public bool NeedsCheck => Volatile.Read(ref needsCheck);

    /// <summary>Returns whether the id of a job must stay taken when the job is deleted after its retention.</summary>
    public bool Outlasts(JobRecord job) =>
        job is { State: JobState.Done, HasOwnId: true, IsOnlyId: false, Next.IsEmpty: true }
        && worker.Options.IdRetention > worker.Options.DoneRetention;

    /// <summary>Notes that this worker has stored an id, and now and then has its background loop count them.</summary>
    public void NoteAdded()
    {
        if (Interlocked.Increment(ref added) % CheckInterval == 1)
        {
            Volatile.Write(ref needsCheck, true);
            worker.View.UpkeepChanged.TryAdvance();
        }
    }

    /// <summary>
    /// Deletes a job whose retention has ended, except for its id if that must stay. A full store accepts no put, but
    /// must still get rid of its jobs (rule J5), so there the id goes too.
    /// </summary>
    /// <param name="job">The job, which has ended.</param>
    /// <param name="more">Further deletes for the same transaction.</param>
    /// <param name="now">The cluster's date.</param>
    /// <param name="token">Cancels the wait.</param>
    /// <returns>False if the job has changed, so that nothing was written.</returns>
    public async Task<bool> ExpireAsync(
        StoredJob job,
        List<Operation> more,
        DateTimeOffset now,
        CancellationToken token
    )
    {
        DateTimeOffset until = (job.Record.EndedAt ?? now) + worker.Options.IdRetention;
        if (Outlasts(job.Record) && until > now)
        {
            List<Operation> writes = await KeepOnlyIdAsync(job, until, now, token).ConfigureAwait(false);
            try
            {
                bool isWritten = await SendAsync(job, [.. more, .. writes], token).ConfigureAwait(false);
                NoteAdded();
                return isWritten;
            }
            catch (LoomException refusal) when (refusal.Code == LoomErrorCode.NoSpace)
            {
                worker.Log.IdNotRemembered(job.Id, keys.Queue);
            }
        }

        return await SendAsync(job, [.. more, .. DeletesOf(job, now)], token).ConfigureAwait(false);
    }

    /// <summary>
    /// Deletes some of the oldest ids if the queue has too many. The next calls go on
    /// until a tenth of the bound is free, so that a busy queue does not warn for each job.
    /// </summary>
    public async Task TrimAsync(DateTimeOffset now, CancellationToken token)
    {
        if (!Interlocked.Exchange(ref needsCheck, false))
        {
            return;
        }

        StoreInfo info = await worker.Store.GetInfoAsync(token).ConfigureAwait(false);
        long bound = info.QuotaBytes > 0 ? info.QuotaBytes / QuotaBytesPerId : long.MaxValue;
        RangeQuery all = new(keys.Remembered.All) { CountOnly = true };
        long count = (await local.PageAsync(all, [], token).ConfigureAwait(false)).TotalCount;
        bool wasTrimming = isTrimming;
        long target = bound - (bound / 10);
        isTrimming = count > (wasTrimming ? target : bound);
        if (!isTrimming)
        {
            return;
        }

        StoredJob[] oldest = await OldestAsync(Math.Min(count - target, MaxDeletesAtOnce), token).ConfigureAwait(false);
        if (!wasTrimming && oldest is [var first, ..])
        {
            worker.Log.IdsForgotten(keys.Queue, bound, first.Record.EndedAt);
        }

        await Task.WhenAll(oldest.Select(job => SendAsync(job, DeletesOf(job, now), token))).ConfigureAwait(false);
        if (oldest is not [])
        {
            Volatile.Write(ref needsCheck, true);
        }
    }

    /// <summary>Returns the writes that replace a done job and its data with the record of its id.</summary>
    private async ValueTask<List<Operation>> KeepOnlyIdAsync(
        StoredJob job,
        DateTimeOffset until,
        DateTimeOffset now,
        CancellationToken token
    )
    {
        // The next signal may start the job again, and must not do so if the job has had it before.
        ReadOnlyMemory<byte>[] signalIds = await LastSignalIdsAsync(job.Record, token).ConfigureAwait(false);
        JobRecord rest = job.Record.OnlyId() with { ExpiresAt = until };
        List<Operation> writes = JobWrites.Move(keys, job.Id, job, signalIds is [] ? rest : rest.WithMailbox(), now);
        KeyRange data = keys.DataOf(job.Record).All;
        if (signalIds is not [])
        {
            // JobTrees recognizes a tree that is too large for one write only by such a delete.
            writes.Add(new DeleteOperation(keys.ChildrenOf(job.Record).All));
        }

        foreach (ReadOnlyMemory<byte> kept in signalIds)
        {
            writes.Add(new DeleteOperation(data with { End = kept }));
            data = data with { Start = JobReads.After(kept) };
        }

        writes.Add(new DeleteOperation(data));
        return writes;
    }

    private List<Operation> DeletesOf(StoredJob job, DateTimeOffset now) =>
        JobWrites.Move(keys, job.Id, job, null, now);

    private async Task<bool> SendAsync(StoredJob job, List<Operation> writes, CancellationToken token)
    {
        Transaction change = new([job.Unchanged], writes, []);
        return (await worker.Shared.RunAsync(change).WaitAsync(token).ConfigureAwait(false)).Succeeded;
    }

    private async ValueTask<StoredJob[]> OldestAsync(long count, CancellationToken token)
    {
        RangeResult page = await SortedAsync(keys.Remembered, SortOrder.Ascend, count, token).ConfigureAwait(false);
        return
        [
            .. from pair in page.KeyValues
            let id = keys.Remembered.IdOf(pair.Key)
            where id is not null
            select StoredJob.Of(keys, keys.Remembered, id, pair),
        ];
    }

    /// <summary>Returns the keys of the ids of a job's last signals, and that of their counter, in key order.</summary>
    private async ValueTask<ReadOnlyMemory<byte>[]> LastSignalIdsAsync(JobRecord job, CancellationToken token)
    {
        if (!job.HasMailbox)
        {
            return [];
        }

        // The counter is written with each id, so it is among the newest keys.
        JobKeys.Folder ids = keys.SignalIdsOf(job);
        RangeResult page = await SortedAsync(ids, SortOrder.Descend, SignalIdsKept + 1, token).ConfigureAwait(false);
        ReadOnlyMemory<byte>[] found = [.. page.KeyValues.Select(pair => pair.Key)];
        Array.Sort(found, static (one, other) => one.Span.SequenceCompareTo(other.Span));
        return found;
    }

    private ValueTask<RangeResult> SortedAsync(
        JobKeys.Folder folder,
        SortOrder order,
        long limit,
        CancellationToken token
    ) =>
        local.PageAsync(
            new(folder.All)
            {
                SortTarget = SortTarget.Mod,
                SortOrder = order,
                Limit = limit,
            },
            [],
            token
        );
}
