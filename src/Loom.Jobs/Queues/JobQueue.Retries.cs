using Loom.Core.Records;

namespace Loom.Jobs;

// The calls with which a person lets a stopped job go on, starts it anew, or says what became of its work.
public sealed partial class JobQueue
{
    private const int MaxNamedSteps = 20;

    /// <summary>
    /// Lets a waiting, parked, dead or cancelled job go on from where it has stopped, as soon as possible. A finished
    /// step never runs again. The work that has failed gets all its attempts again.
    /// </summary>
    /// <returns>False if the job is unknown, running or done. Nothing has changed then.</returns>
    /// <remarks>
    /// If an undo has failed, only that undo is repeated. For a job with <see cref="JobInfo.IsOutcomeUnknown"/>, a retry
    /// declares that the interrupted work was not done, and runs it again. Retrying a failed child retries its parent.
    /// See <see cref="JobOptions.Deadline"/> for what happens to a deadline.
    /// </remarks>
    /// <exception cref="LoomException">
    /// RetryRefused: finished steps were undone, or a clean-up has run since the job has stopped, so going on could
    /// ship an order that was refunded. Nothing has changed. <see cref="JobInfo.RetryRefusal"/> tells you in advance.
    /// </exception>
    public Task<bool> RetryAsync(string id, CancellationToken cancellationToken = default) =>
        RetryOneAsync(id, ignoresCleanUp: false, cancellationToken);

    /// <summary>
    /// Retries a job although its <c>catch</c> or <c>finally</c> blocks have taken steps. With this call you declare
    /// that those steps have reversed nothing that the job needs, as when they have only sent a mail. They do not run
    /// again.
    /// </summary>
    /// <returns>False if the job is unknown, running or done. Nothing has changed then.</returns>
    /// <exception cref="LoomException">RetryRefused: finished steps were undone. Nothing has changed.</exception>
    public Task<bool> RetryAfterCleanUpAsync(string id, CancellationToken cancellationToken = default) =>
        RetryOneAsync(id, ignoresCleanUp: true, cancellationToken);

    /// <summary>
    /// Retries all jobs that matched the filter when the call started. This takes several transactions, so call it
    /// again after an error.
    /// </summary>
    /// <returns>The number of retried jobs. After a change of leader, more may have been retried.</returns>
    /// <remarks>
    /// It leaves out the jobs that need a decision of their own: those with a <see cref="JobInfo.RetryRefusal"/> or
    /// <see cref="JobInfo.IsOutcomeUnknown"/>, and those whose undo was interrupted in its last attempt.
    /// </remarks>
    /// <exception cref="ArgumentException">The filter has no state.</exception>
    public Task<long> RetryAllAsync(JobFilter filter, CancellationToken cancellationToken = default) =>
        ChangeAllAsync(
            WithState(filter),
            job =>
                job?.Record is { RetryRefusal: null, IsInDoubt: false, IsUndoInDoubt: false }
                    ? RetryOf(job, ignoresCleanUp: false)
                    : null,
            cancellationToken
        );

    /// <summary>
    /// Starts a dead or cancelled job anew, with an empty journal and new idempotency keys. So each step runs again,
    /// and other systems take it for new work.
    /// </summary>
    /// <param name="id">The id of a job that is no child.</param>
    /// <param name="repeatsSteps">
    /// Whether to restart although some steps have run and were not undone, so that their effects happen twice. Leave
    /// it false at first: the exception then names those steps.
    /// </param>
    /// <param name="cancellationToken">Cancels the wait. A write that was already sent may still be applied.</param>
    /// <returns>False if the job is unknown, or is neither dead nor cancelled. Nothing has changed then.</returns>
    /// <exception cref="LoomException">
    /// RetryRefused: steps would be repeated, the job still owes an undo, or it is a child. Nothing has changed.
    /// </exception>
    public async Task<bool> RestartAsync(
        string id,
        bool repeatsSteps = false,
        CancellationToken cancellationToken = default
    )
    {
        if (await PlanRestartAsync(id, cancellationToken).ConfigureAwait(false) is not { } plan)
        {
            return false;
        }

        if (plan.Repeated.Count > 0 && !repeatsSteps)
        {
            throw new RetryRefusedException(Name, id, RetryObstacle.RepeatedSteps, plan.Describe(MaxNamedSteps));
        }

        return await RestartAsync(plan, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Declares that the interrupted work of a job with <see cref="JobInfo.IsOutcomeUnknown"/> was done, after you have
    /// checked that in the other system. A plain job is then completed, and a workflow goes on after that step.
    /// </summary>
    /// <returns>False if the job is unknown, or is not parked for an unknown outcome. Nothing has changed then.</returns>
    /// <remarks>
    /// The writes that the work would have committed with its end are not applied. If the step has a result, use the
    /// other overload, or a worker parks the job again and says so.
    /// </remarks>
    public Task<bool> ConfirmAsync(string id, CancellationToken cancellationToken = default) =>
        ConfirmJsonAsync(id, default, cancellationToken);

    /// <inheritdoc cref="ConfirmAsync(string, CancellationToken)" path="/summary|/returns"/>
    /// <param name="id">The job's id.</param>
    /// <param name="result">
    /// What the step would have returned, or the result of a plain job. If the step cannot read it, a worker parks the
    /// job again and says so.
    /// </param>
    /// <param name="cancellationToken">Cancels the wait. A write that was already sent may still be applied.</param>
    public Task<bool> ConfirmAsync<T>(string id, T result, CancellationToken cancellationToken = default) =>
        ConfirmJsonAsync(id, StoreJson.Of<T>(Store?.JsonOptions).Write(result), cancellationToken);

    /// <summary>
    /// Declares that you have dealt by hand with what a job has left half done. A failed undo (compensation) or clean-up
    /// counts as done, and the job continues after it. Otherwise the report of its unfinished steps is removed.
    /// </summary>
    /// <param name="id">The id of the job. For an undo or a step in a child, give the id of the topmost job.</param>
    /// <param name="cancellationToken">Cancels the wait. A write that was already sent may still be applied.</param>
    /// <returns>False if the job is unknown, is a child, or has nothing of the kind. Nothing has changed then.</returns>
    public Task<bool> SkipFailedUndoAsync(string id, CancellationToken cancellationToken = default)
    {
        return ChangeAsync(id, Skipped, cancellationToken);

        JobRecord? Skipped(JobRecord job) =>
            job switch
            {
                { ParentData: not null } or { Kind: null } => null,
                { State: JobState.Dead, UndoError: not null } => job.Revived(time.GetUtcNow()) with
                {
                    SkipsUndoBefore = job.Round + 1,
                },
                { Report: not null } => job with { Unfinished = null, UnfinishedEarlier = null },
                _ => null,
            };
    }

    internal Task<bool> ConfirmJsonAsync(string id, ReadOnlyMemory<byte> result, CancellationToken token) =>
        ChangeAsync(
            id,
            (JobRecord job) => job.IsInDoubt ? job.Decided(JobVerdict.Confirm) with { Result = result } : null,
            token
        );

    /// <summary>Reads what a restart of a job would repeat. Returns null if the job is not dead or cancelled.</summary>
    /// <exception cref="LoomException">RetryRefused: the job is a child, or still owes an undo.</exception>
    internal async Task<RestartPlan?> PlanRestartAsync(string id, CancellationToken token)
    {
        JobKeys.CheckId(id, nameof(id));
        StoredJob? job = await ReadJobAsync(id, token).ConfigureAwait(false);
        if (
            job is null
            || WithDeadline(job.Record) is not { State: JobState.Dead or JobState.Cancelled, Kind: not null } record
        )
        {
            return null;
        }

        if (record.ParentData is not null)
        {
            throw new RetryRefusedException(Name, id, RetryObstacle.IsChild, $"The job {id} is a child.");
        }

        if (record.AwaitsUndo)
        {
            string reason = $"The job {id} still owes an undo, which a restart would forget.";
            throw new RetryRefusedException(Name, id, RetryObstacle.OwesUndo, reason);
        }

        return await RestartPlan.ReadAsync(Reads, job, token).ConfigureAwait(false);
    }

    /// <summary>Restarts a job, unless it has run again since the plan was read.</summary>
    internal Task<bool> RestartAsync(RestartPlan plan, CancellationToken token)
    {
        JobRecord seen = plan.Job.Record;
        return ChangeAsync(plan.Job.Id, job => Restarted(WithDeadline(job)), token);

        JobRecord? Restarted(JobRecord job) =>
            !job.IsOpen && job.Nonce == seen.Nonce && job.Round == seen.Round
                ? job.WithoutDoubt().Retried(time.GetUtcNow(), ignoresCleanUp: false).Restarted()
                : null;
    }

    private async Task<bool> RetryOneAsync(string id, bool ignoresCleanUp, CancellationToken token)
    {
        string? parentQueue = null;
        bool isChanged = await ChangeAsync(id, Retry, token).ConfigureAwait(false);
        return parentQueue is null
            ? isChanged
            : await new JobQueue(run, parentQueue, time)
                .RetryOneAsync(JobKeys.ParentOf(id)!, ignoresCleanUp, token)
                .ConfigureAwait(false);

        List<Operation>? Retry(StoredJob? job)
        {
            parentQueue = job?.Folder == Keys.FailedChild ? job.Record.ParentQueue : null;
            return job?.Folder == Keys.FailedChild ? null : RetryOf(job, ignoresCleanUp);
        }
    }

    private List<Operation>? RetryOf(StoredJob? job, bool ignoresCleanUp)
    {
        if (job?.Record is not { Kind: not null, State: not (JobState.Running or JobState.Done) } record)
        {
            return null;
        }

        record = WithDeadline(record);
        if (record.IsInDoubt)
        {
            return MoveOf(job, record.Decided(JobVerdict.Repeat));
        }

        if (record.IsOpen)
        {
            return MoveOf(job, record with { DueAt = null, Round = record.Round + 1 });
        }

        if (record.RetryRefusal is { } reason && (record.IsUndone || !ignoresCleanUp))
        {
            RetryObstacle obstacle = record.IsUndone ? RetryObstacle.Undone : RetryObstacle.CleanUp;
            throw new RetryRefusedException(Name, job.Id, obstacle, $"The job {job.Id} cannot go on. {reason}");
        }

        return MoveOf(job, record.Retried(time.GetUtcNow(), ignoresCleanUp));
    }
}
