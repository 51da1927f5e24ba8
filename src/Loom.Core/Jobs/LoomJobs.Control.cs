using System.Globalization;
using System.Text;
using Loom.Store.Jobs;

namespace Loom.Store;

// What an operator does to jobs, and to the whole queue.
public sealed partial class LoomJobs
{
    /// <summary>
    /// Makes a job due now. A dead or cancelled job gets all its attempts again, and goes on from its last progress. A
    /// graph goes on with the steps that are not done. To retry a step that has ended is to retry its graph.
    /// </summary>
    /// <returns>False, and nothing changed: the job is unknown, running or done, or a step that waits for others.</returns>
    public async ValueTask<bool> RetryAsync(string id, CancellationToken cancellationToken = default)
    {
        string? graph = null;
        bool isChanged = await ChangeAsync(id, Retry, cancellationToken).ConfigureAwait(false);
        return graph is null
            ? isChanged
            : await ChangeAsync(graph, job => job.IsOpen ? null : Retry(job), cancellationToken).ConfigureAwait(false);

        Operation[]? Retry(StoredJob job)
        {
            graph = job.Record.IsStep && HasFailed(job) ? JobKeys.GraphOf(job.Id) : null;
            bool waits = job.State == JobState.Waiting;
            return (job.Record.IsStep ? waits && !job.IsParked : waits || HasFailed(job)) ? MakeDue(job) : null;
        }
    }

    /// <summary>
    /// Cancels a job that waits or runs, or a graph with all its steps. The tokens of their workers are cancelled, and the
    /// store refuses their writes. A step that is cancelled alone makes its graph fail.
    /// </summary>
    /// <remarks>A store that refuses all puts keeps no record of the job, and the job cannot be retried.</remarks>
    /// <returns>False, and nothing changed: the job is unknown or has ended.</returns>
    public async ValueTask<bool> CancelAsync(string id, CancellationToken cancellationToken = default)
    {
        bool isGraph = false;
        try
        {
            bool isCancelled = await ChangeAsync(id, Cancel, cancellationToken).ConfigureAwait(false);
            if (isCancelled && isGraph)
            {
                await CancelStepsAsync(id, cancellationToken).ConfigureAwait(false);
            }

            return isCancelled;
        }
        catch (LoomException refusal) when (refusal.Code == LoomErrorCode.NoSpace)
        {
            // Without the record of one step, its graph would go on as if that step were done.
            return await ChangeAsync(
                    id,
                    job =>
                        !job.IsOpen ? null
                        : job.Record.IsStep ? throw refusal
                        : JobMoves.Forget(Keys, job),
                    cancellationToken
                )
                .ConfigureAwait(false);
        }

        Operation[]? Cancel(StoredJob job)
        {
            isGraph = job.Record.IsGraph;
            return !job.IsOpen ? null
                : isGraph
                    ? JobWrites.Park(
                        Keys,
                        id,
                        job.Record with
                        {
                            State = JobState.Cancelled,
                            DueAt = null,
                        },
                        time.GetUtcNow()
                    )
                : JobWrites.PutAside(Keys, id, job.Record.Ended(JobState.Cancelled, time.GetUtcNow()));
        }
    }

    /// <summary>Forgets a job that has ended, or a graph with its steps. Its key can be enqueued again.</summary>
    /// <returns>False, and nothing changed: the job is unknown, waits or runs, or is a step.</returns>
    public ValueTask<bool> RemoveAsync(string id, CancellationToken cancellationToken = default) =>
        ChangeAsync(id, job => job.IsOpen || job.Record.IsStep ? null : JobMoves.Forget(Keys, job), cancellationToken);

    /// <summary>
    /// Forgets all jobs and graphs that were in one state when the call began. Steps go only with their graph. It writes
    /// in several transactions: after an error, call it again.
    /// </summary>
    /// <param name="state">Any but <see cref="JobState.Running"/>. Jobs that run must be cancelled.</param>
    /// <param name="cancellationToken">Stops the purge where it is.</param>
    /// <returns>How many were removed. After a change of leader, it may have removed more than it says.</returns>
    public async ValueTask<long> PurgeAsync(JobState state, CancellationToken cancellationToken = default)
    {
        if (state == JobState.Running)
        {
            throw new ArgumentOutOfRangeException(
                nameof(state),
                "Running jobs cannot be purged. Nothing was removed. Cancel them first."
            );
        }

        return await ChangeAllAsync(state, job => JobMoves.Forget(Keys, job), cancellationToken).ConfigureAwait(false);
    }

    /// <summary>From now on the store refuses each claim, on all servers. Jobs that run go on, and new ones are taken in.</summary>
    public async ValueTask PauseAsync(CancellationToken cancellationToken = default) =>
        await run(new([], [new PutOperation(Keys.Paused, default)], []), cancellationToken).ConfigureAwait(false);

    /// <summary>Ends a pause.</summary>
    public async ValueTask ResumeAsync(CancellationToken cancellationToken = default) =>
        await run(new([], [new DeleteOperation(KeyRange.Single(Keys.Paused))], []), cancellationToken)
            .ConfigureAwait(false);

    /// <summary>Limits how many jobs of this queue run at once, over all servers. Jobs that run already go on.</summary>
    /// <param name="limit">At least 1. Null: no limit, which is the default.</param>
    /// <param name="cancellationToken">Stops the waiting, not the write.</param>
    public async ValueTask SetLimitAsync(int? limit, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(limit ?? 1, 1, nameof(limit));
        Operation write = limit is { } most
            ? new PutOperation(Keys.Limit, Encoding.ASCII.GetBytes(most.ToString(CultureInfo.InvariantCulture)))
            : new DeleteOperation(KeyRange.Single(Keys.Limit));
        await run(new([], [write], []), cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Counts the jobs by state, without reading them.</summary>
    public async ValueTask<JobQueueStatus> GetStatusAsync(CancellationToken cancellationToken = default)
    {
        JobKeys.Family[] families = [Keys.Open, Keys.Parked, Keys.Claim, Keys.Ended, Keys.Dead, Keys.Cancelled];
        Operation[] reads =
        [
            .. families.Select(one => JobReads.Count(one.All)),
            new RangeOperation(new RangeQuery(Keys.Control.All)),
        ];
        RangeResult[] read =
        [
            .. (await run(new([], reads, []), cancellationToken).ConfigureAwait(false)).Results.Cast<RangeResult>(),
        ];
        long Count(JobKeys.Family family) => read[Array.IndexOf(families, family)].Count;
        KeyValue? Control(byte[] key) => read[^1].Pairs.FirstOrDefault(pair => pair.Key.Span.SequenceEqual(key));
        return new JobQueueStatus
        {
            Waiting = Math.Max(0, Count(Keys.Open) + Count(Keys.Parked) - Count(Keys.Claim)),
            Running = Count(Keys.Claim),
            Done = Math.Max(0, Count(Keys.Ended) - Count(Keys.Dead) - Count(Keys.Cancelled)),
            Dead = Count(Keys.Dead),
            Cancelled = Count(Keys.Cancelled),
            IsPaused = Control(Keys.Paused) is not null,
            Limit = Control(Keys.Limit) is { } limit ? QueueMirror.LimitOf(limit) : null,
        };
    }

    /// <summary>Retries all jobs and graphs that were dead when the call began, in several transactions. Returns how many.</summary>
    internal ValueTask<long> RetryDeadAsync(CancellationToken token) => ChangeAllAsync(JobState.Dead, MakeDue, token);

    private static bool HasFailed(StoredJob job) => job.State is JobState.Dead or JobState.Cancelled;

    private Operation[] MakeDue(StoredJob job)
    {
        JobRecord record = (HasFailed(job) ? job.Record.Revived() : job.Record) with { DueAt = null };
        Operation[] placed = record.IsGraph
            ? JobWrites.Park(
                Keys,
                job.Id,
                record with
                {
                    State = JobState.Running,
                    Round = record.Round + (HasFailed(job) ? 1 : 0),
                    Error = null,
                },
                time.GetUtcNow()
            )
            : JobWrites.Release(Keys, job.Id, record);
        return [.. JobWrites.Revive(Keys, job.Id), .. placed];
    }

    /// <summary>Leaves out steps, and jobs that have changed since they were read.</summary>
    private async ValueTask<long> ChangeAllAsync(
        JobState state,
        Func<StoredJob, Operation[]> change,
        CancellationToken token
    )
    {
        long changed = 0;
        List<Transaction> some = [];
        await foreach (StoredJob job in Reads.JobsAsync(state, family => family.All, 0, token).ConfigureAwait(false))
        {
            some.AddRange(job.Record.IsStep ? [] : [JobMoves.When(job, change(job))]);
            if (some.Count == JobBatches.MostInEntry)
            {
                changed += await JobBatches.RunAsync(run, some, token).ConfigureAwait(false);
                some.Clear();
            }
        }

        return changed + await JobBatches.RunAsync(run, some, token).ConfigureAwait(false);
    }

    /// <summary>Workers do the same by the graph's timer, so a caller that dies here leaves nothing half done.</summary>
    private async Task CancelStepsAsync(string id, CancellationToken token)
    {
        while (
            await Reads.GraphAsync(id, token).ConfigureAwait(false)
                is ({ IsOpen: true, Record.State: JobState.Cancelled } graph, var steps)
        )
        {
            await JobBatches
                .RunAsync(run, new GraphMoves(Keys, graph, steps, time.GetUtcNow()).Next().Writes, token)
                .ConfigureAwait(false);
        }
    }

    private async ValueTask<bool> ChangeAsync(string id, Func<StoredJob, Operation[]?> change, CancellationToken token)
    {
        JobKeys.CheckId(id, nameof(id));
        for (int tries = 0; tries < MaxTries; tries++)
        {
            (StoredJob? job, _, _) = await Reads.JobAsync(id, [], token).ConfigureAwait(false);
            if (job is null || change(job) is not { } writes)
            {
                return false;
            }

            if ((await run(JobMoves.When(job, writes), token).ConfigureAwait(false)).Succeeded)
            {
                return true;
            }
        }

        throw KeepsChanging($"The job {id}");
    }
}
