namespace Loom.Jobs;

// The calls with which an operator cancels or deletes jobs, and pauses or limits the whole queue.
public sealed partial class JobQueue
{
    /// <summary>
    /// Cancels a job, so that it is never completed. None of its descendants starts after this. A workflow gets a
    /// <see cref="JobCanceledException"/>, and its steps are undone. Any other handler has its token cancelled, and its
    /// job counts as running until it returns. Use <see cref="WaitForCompletionAsync"/> to wait for all that.
    /// </summary>
    /// <returns>False if the job is unknown, has ended, or is already being undone. Nothing has changed then.</returns>
    /// <remarks>
    /// A store that is full deletes a waiting job without steps instead, so that job cannot be retried.
    /// </remarks>
    public async Task<bool> CancelAsync(string id, CancellationToken cancellationToken = default)
    {
        try
        {
            return await ChangeAsync(id, CancelOf, cancellationToken).ConfigureAwait(false);
        }
        catch (LoomException refusal) when (refusal.Code == LoomErrorCode.NoSpace)
        {
            return await ChangeAsync(
                    id,
                    job => CancelOf(job) is null ? null : ForgetOf(job) ?? throw refusal,
                    cancellationToken
                )
                .ConfigureAwait(false);
        }
    }

    /// <summary>Implements <see cref="LoomTransactionJobExtensions.Cancel"/>.</summary>
    internal void Cancel(LoomTransaction transaction, string id)
    {
        RequireSameStore(transaction);
        JobKeys.CheckId(id, nameof(id));
        _ = PlanAsync(transaction, id, job => CancelOf(job) ?? []);
    }

    /// <summary>
    /// Deletes a job that has ended, with its steps, so that its id is free again. Nothing is undone.
    /// </summary>
    /// <returns>False if the job is unknown, waiting or running. Nothing has changed then.</returns>
    public Task<bool> RemoveAsync(string id, CancellationToken cancellationToken = default) =>
        ChangeAsync(id, job => job is { Record.IsOpen: false } ? ForgetOf(job) : null, cancellationToken);

    /// <summary>
    /// Cancels all jobs that matched the filter when the call started. This takes several transactions, so call it
    /// again after an error.
    /// </summary>
    /// <returns>The number of cancelled jobs. After a change of leader, more may have been cancelled.</returns>
    /// <remarks>
    /// It leaves out the jobs with <see cref="JobInfo.IsOutcomeUnknown"/>, because their undos could reverse an order
    /// that is paid. Cancel those one by one.
    /// </remarks>
    public Task<long> CancelAllAsync(JobFilter filter, CancellationToken cancellationToken = default) =>
        ChangeAllAsync(filter, job => job?.Record.IsInDoubt == true ? null : CancelOf(job), cancellationToken);

    /// <summary>
    /// Deletes all jobs that matched the filter when the call started, without undoing anything. This takes several
    /// transactions, so call it again after an error.
    /// </summary>
    /// <returns>The number of deleted jobs. After a change of leader, more may have been deleted.</returns>
    /// <remarks>
    /// It leaves waiting children and waiting jobs with finished steps: cancel those. It also leaves dead jobs whose
    /// steps still need their undo, and jobs with an unknown outcome. For done jobs, it also frees the ids that the
    /// queue only remembers.
    /// </remarks>
    /// <exception cref="ArgumentException">The filter has no state, or asks for running jobs.</exception>
    public async Task<long> PurgeAsync(JobFilter filter, CancellationToken cancellationToken = default)
    {
        if (WithState(filter).State == JobState.Running)
        {
            throw new ArgumentOutOfRangeException(
                nameof(filter),
                "Running jobs cannot be purged. Nothing was removed. Cancel them first."
            );
        }

        long purged = await ChangeAllAsync(filter, Purge, cancellationToken).ConfigureAwait(false);
        if (filter.State == JobState.Done)
        {
            purged += await ChangeAllAsync(filter, Purge, cancellationToken, [Keys.Remembered]).ConfigureAwait(false);
        }

        return purged;

        List<Operation>? Purge(StoredJob? job) =>
            job?.Record is { AwaitsUndo: true } or { IsInDoubt: true } ? null : ForgetOf(job);
    }

    /// <summary>
    /// Pauses the queue on all servers, so that no further handler starts. Running handlers continue, and jobs can
    /// still be enqueued. Schedules enqueue nothing, and catch up after the pause.
    /// </summary>
    public Task PauseAsync(CancellationToken cancellationToken = default) =>
        ControlAsync(QueueControl.Paused, [], cancellationToken);

    /// <summary>Lets the workers start jobs again after <see cref="PauseAsync"/>.</summary>
    public Task ResumeAsync(CancellationToken cancellationToken = default) =>
        ControlAsync(QueueControl.Paused, null, cancellationToken);

    /// <summary>
    /// Limits how many jobs of this queue run at once, over all servers. Jobs that are already running continue.
    /// </summary>
    /// <param name="limit">At least 1, or null to remove the limit. A new queue has no limit.</param>
    /// <param name="cancellationToken">Cancels the wait. A write that was already sent may still be applied.</param>
    public Task SetConcurrencyLimitAsync(int? limit, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(limit ?? 1, 1, nameof(limit));
        return ControlAsync(QueueControl.Limit, limit is { } max ? [max] : null, cancellationToken);
    }

    /// <summary>
    /// Limits how often handlers of this queue start, over all servers. A run after a wait or a failure counts too.
    /// </summary>
    /// <param name="rate">The limit, or null to remove it. A new queue has no limit.</param>
    /// <param name="cancellationToken">Cancels the wait. A write that was already sent may still be applied.</param>
    public Task SetRateLimitAsync(JobRateLimit? rate, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(rate?.Count ?? 1, 1, nameof(rate));
        JobOptions.CheckTimeout(rate?.Period, nameof(rate));
        return ControlAsync(
            QueueControl.Rate,
            rate is { } max ? [max.Count, max.Period.Ticks] : null,
            cancellationToken
        );
    }

    private static JobFilter WithState(JobFilter filter) =>
        filter?.State is null
            ? throw new ArgumentException("The filter needs a state. Nothing was changed.", nameof(filter))
            : filter;

    private async Task ControlAsync(string name, long[]? numbers, CancellationToken token)
    {
        Operation write = numbers is null
            ? Keys.Control.Delete(name)
            : Keys.Control.Put(name, QueueControl.ToBytes(numbers));
        await run(new([], [write], []), token).ConfigureAwait(false);
    }

    /// <summary>
    /// Returns the writes that cancel a job, or null if there is nothing to cancel. They also drop a job that waits to
    /// replace this one. A dead job whose steps were not undone is revived, so that they are undone now.
    /// </summary>
    private List<Operation>? CancelOf(StoredJob? job)
    {
        JobRecord? open = job?.Record switch
        {
            { IsOpen: true } record when record.EndsAs is null || record.IsInDoubt || !record.Next.IsEmpty => record,
            { AwaitsUndo: true, EndsAs: null, ParentData: null } aside => aside.Revived(time.GetUtcNow()),
            _ => null,
        };
        return open is null ? null : MoveOf(job!, open.CancelledByCaller() with { Next = default });
    }

    /// <summary>
    /// Returns the writes that delete a job. It returns null if the job is unknown or running, or is waiting and has
    /// steps or a parent.
    /// </summary>
    private List<Operation>? ForgetOf(StoredJob? job) =>
        job?.Record is { IsOpen: false } or { State: JobState.Waiting, HasSteps: false, ParentData: null }
            ? JobWrites.Move(Keys, job.Id, job, null, time.GetUtcNow())
            : null;

    private async Task<long> ChangeAllAsync(
        JobFilter filter,
        Func<StoredJob?, List<Operation>?> change,
        CancellationToken token,
        JobKeys.Folder[]? folders = null
    )
    {
        ArgumentNullException.ThrowIfNull(filter);
        long changed = 0;
        await foreach (
            StoredJob[] some in Reads
                .JobsAsync(folders ?? Keys.FoldersOf(filter.State), filter, after: null, token)
                .Chunk(SharedEntries.MostInEntry)
                .ConfigureAwait(false)
        )
        {
            changed += (await Task.WhenAll(some.Select(OneAsync)).WaitAsync(token).ConfigureAwait(false)).Count(one =>
                one
            );
        }

        return changed;

        // A job that has changed since it was listed may still match the filter, so it is read again.
        async Task<bool> OneAsync(StoredJob job) =>
            change(await ParentLink.CheckedAsync(run, Keys, job, token).ConfigureAwait(false)) is { } writes
            && (
                (await Shared.RunAsync(new([job.Unchanged], writes, [])).ConfigureAwait(false)).Succeeded
                || await ChangeAsync(
                        job.Id,
                        now => now?.Record.Nonce == job.Record.Nonce && filter.Matches(now.Record) ? change(now) : null,
                        token
                    )
                    .ConfigureAwait(false)
            );
    }
}
