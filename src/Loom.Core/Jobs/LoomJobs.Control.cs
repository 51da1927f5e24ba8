using Loom.Store.Jobs;

namespace Loom;

// What an operator does to jobs, and to the whole queue.
public sealed partial class LoomJobs
{
    /// <summary>
    /// Makes a job due now. A dead or cancelled job gets all its attempts again, and goes on from its last step. If steps
    /// of it were undone, it begins anew. If an undo has failed, only the undo is repeated. To retry a child that has
    /// failed is to retry its parent.
    /// </summary>
    /// <returns>False, and nothing changed: the job is unknown, running or done.</returns>
    public async ValueTask<bool> RetryAsync(string id, CancellationToken cancellationToken = default)
    {
        string? parentQueue = null;
        bool isChanged = await ChangeAsync(id, Retry, cancellationToken).ConfigureAwait(false);
        return parentQueue is null
            ? isChanged
            : await new LoomJobs(run, parentQueue, time)
                .RetryAsync(JobKeys.ParentOf(id)!, cancellationToken)
                .ConfigureAwait(false);

        List<Operation>? Retry(StoredJob? job)
        {
            parentQueue = job?.Folder == Keys.FailedChild ? job.Record.ParentQueue : null;
            return job?.Folder == Keys.FailedChild ? null : RetryOf(job);
        }
    }

    /// <summary>Counts one failed undo as done, because you have done it by hand: that of the last step that is not undone. The other undos then run.</summary>
    /// <param name="id">The job's id. For an undo in a child, that of the topmost job.</param>
    /// <param name="cancellationToken">Stops the waiting, not the write.</param>
    /// <returns>False, and nothing changed: the job is unknown, is a child, or is not dead of a failed undo.</returns>
    public ValueTask<bool> SkipUndoAsync(string id, CancellationToken cancellationToken = default) =>
        ChangeAsync(
            id,
            (JobRecord job) =>
                job is { State: JobState.Dead, EndsAs: not null, ParentData: null, Kind: not null }
                    ? job.Revived(time.GetUtcNow()) with
                    {
                        SkipsUndoBefore = job.Round + 1,
                    }
                    : null,
            cancellationToken
        );

    /// <summary>
    /// Cancels a job: it will never be completed. Its open children are cancelled, and its finished steps are undone. A job
    /// that runs has its token cancelled, and stays running until its handler has returned. <see cref="WaitAsync"/> awaits all that.
    /// </summary>
    /// <remarks>A store that refuses all puts forgets a waiting job without steps, so that job cannot be retried.</remarks>
    /// <returns>False, and nothing changed: the job is unknown, has ended, or is being undone already.</returns>
    public async ValueTask<bool> CancelAsync(string id, CancellationToken cancellationToken = default)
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

    /// <summary>Adds a cancel to a transaction. It does nothing where <see cref="CancelAsync"/> would return false: read the job to know.</summary>
    public void Cancel(LoomTransaction transaction, string id)
    {
        ArgumentNullException.ThrowIfNull(transaction);
        JobKeys.CheckId(id, nameof(id));
        _ = PlanAsync(transaction, id, (job, _) => new(CancelOf(job) ?? []));
    }

    /// <summary>Forgets a job that has ended, with its steps. Nothing is undone. Its key can be enqueued again.</summary>
    /// <returns>False, and nothing changed: the job is unknown, waits or runs.</returns>
    public ValueTask<bool> RemoveAsync(string id, CancellationToken cancellationToken = default) =>
        ChangeAsync(id, job => job is { Record.IsOpen: false } ? ForgetOf(job) : null, cancellationToken);

    /// <summary>Cancels all jobs that matched when the call began. It writes in several transactions: after an error, call it again.</summary>
    /// <returns>How many it has cancelled. After a change of leader, it may be more.</returns>
    public ValueTask<long> CancelAllAsync(JobFilter filter, CancellationToken cancellationToken = default) =>
        ChangeAllAsync(filter, CancelOf, cancellationToken);

    /// <summary>Retries all jobs that matched when the call began, as <see cref="CancelAllAsync"/> cancels them.</summary>
    /// <exception cref="ArgumentException">The filter has no state.</exception>
    public ValueTask<long> RetryAllAsync(JobFilter filter, CancellationToken cancellationToken = default) =>
        ChangeAllAsync(WithState(filter), RetryOf, cancellationToken);

    /// <summary>
    /// Forgets all jobs that matched when the call began, as <see cref="CancelAllAsync"/> cancels them. Of the waiting jobs,
    /// it leaves children and jobs with finished steps: cancel those. It also leaves dead jobs whose steps await their undo.
    /// </summary>
    /// <exception cref="ArgumentException">The filter has no state, or that of running jobs.</exception>
    public ValueTask<long> PurgeAsync(JobFilter filter, CancellationToken cancellationToken = default) =>
        WithState(filter).State == JobState.Running
            ? throw new ArgumentOutOfRangeException(
                nameof(filter),
                "Running jobs cannot be purged. Nothing was removed. Cancel them first."
            )
            : ChangeAllAsync(filter, job => job?.Record.AwaitsUndo == true ? null : ForgetOf(job), cancellationToken);

    /// <summary>
    /// From now on the store refuses each claim, on all servers. Handlers that run go on, and new jobs are taken in.
    /// Schedules enqueue nothing, and catch up afterwards.
    /// </summary>
    public ValueTask PauseAsync(CancellationToken cancellationToken = default) =>
        ControlAsync(QueueControl.Paused, [], cancellationToken);

    /// <summary>Ends a pause.</summary>
    public ValueTask ResumeAsync(CancellationToken cancellationToken = default) =>
        ControlAsync(QueueControl.Paused, null, cancellationToken);

    /// <summary>Limits how many jobs of this queue run at once, over all servers. Jobs that run already go on.</summary>
    /// <param name="limit">At least 1. Null: no limit, which is the default.</param>
    /// <param name="cancellationToken">Stops the waiting, not the write.</param>
    public ValueTask SetLimitAsync(int? limit, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(limit ?? 1, 1, nameof(limit));
        return ControlAsync(QueueControl.Limit, limit is { } most ? [most] : null, cancellationToken);
    }

    /// <summary>Limits how often handlers of this queue begin, over all servers. A run after a wait or a failure counts too.</summary>
    /// <param name="rate">Null: no limit, which is the default.</param>
    /// <param name="cancellationToken">Stops the waiting, not the write.</param>
    public ValueTask SetRateAsync(JobRate? rate, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(rate?.Count ?? 1, 1, nameof(rate));
        JobOptions.CheckTimeout(rate?.Period, nameof(rate));
        return ControlAsync(
            QueueControl.Rate,
            rate is { } most ? [most.Count, most.Period.Ticks] : null,
            cancellationToken
        );
    }

    private static JobFilter WithState(JobFilter filter) =>
        filter?.State is null
            ? throw new ArgumentException("The filter needs a state. Nothing was changed.", nameof(filter))
            : filter;

    private async ValueTask ControlAsync(string name, long[]? numbers, CancellationToken token)
    {
        Operation write = numbers is null
            ? Keys.Control.Delete(name)
            : Keys.Control.Put(name, QueueControl.ToBytes(numbers));
        await run(new([], [write], []), token).ConfigureAwait(false);
    }

    private List<Operation>? RetryOf(StoredJob? job)
    {
        if (job?.Record is not { Kind: not null, State: not (JobState.Running or JobState.Done) } record)
        {
            return null;
        }

        (JobRecord next, Operation[] writes) = record.IsOpen
            ? (record with { DueAt = null, Round = record.Round + 1 }, [])
            : JobWrites.Revive(Keys, record, time.GetUtcNow());
        return [.. MoveOf(job, next)!, .. writes];
    }

    /// <summary>A job that waits to take this one's place goes too. A job that was put aside with its steps is undone now.</summary>
    private List<Operation>? CancelOf(StoredJob? job)
    {
        JobRecord? open = job?.Record switch
        {
            { IsOpen: true } record when record.EndsAs is null || !record.Next.IsEmpty => record,
            { AwaitsUndo: true, EndsAs: null, ParentData: null } aside => aside.Revived(time.GetUtcNow()),
            _ => null,
        };
        return open is null ? null : MoveOf(job!, open.Stopping(JobState.Cancelled) with { Next = default });
    }

    private List<Operation>? ForgetOf(StoredJob? job) =>
        job?.Record is { IsOpen: false } or { State: JobState.Waiting, HasSteps: false, ParentData: null }
            ? JobWrites.Move(Keys, job.Id, job, null, time.GetUtcNow())
            : null;

    private async ValueTask<long> ChangeAllAsync(
        JobFilter filter,
        Func<StoredJob?, List<Operation>?> change,
        CancellationToken token
    )
    {
        ArgumentNullException.ThrowIfNull(filter);
        long changed = 0;
        await foreach (
            StoredJob[] some in Reads
                .JobsAsync(filter, newestFirst: false, token)
                .Chunk(SharedEntries.MostInEntry)
                .ConfigureAwait(false)
        )
        {
            changed += (await Task.WhenAll(some.Select(OneAsync)).WaitAsync(token).ConfigureAwait(false)).Count(one =>
                one
            );
        }

        return changed;

        // A job that has changed meanwhile may still match.
        async Task<bool> OneAsync(StoredJob job) =>
            change(job) is { } writes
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
